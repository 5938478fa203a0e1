// Package manual tests what users read and copy: the README, the guides, the examples and the scripts.
package manual
