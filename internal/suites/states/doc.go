// Package states runs every operation on a VM and a container in every state of package gueststate, and judges the
// result by the lab.
package states
