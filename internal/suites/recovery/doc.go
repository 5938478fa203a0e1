// Package recovery tests the way back to an empty plan after a node was removed or a guest was
// restored, and the warnings about backups that end.
package recovery
