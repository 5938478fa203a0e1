// Package overload runs the operations that take a guest down on a node whose calls are slow, time out or lose their responses.
package overload
