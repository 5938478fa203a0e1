// Package sweep lets each write and each task of an operation on a guest fail, and tests that the next apply ends what
// was begun, or that a revert takes it back.
package sweep
