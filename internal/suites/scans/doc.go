// Package scans tests that a run reads the list of guests, and the guests themselves, once for all who need them.
package scans
