// Package arm runs guests on ARM nodes, in an emulator, and in clusters with both architectures, with the
// provider against the lab. It contains only tests.
package arm
