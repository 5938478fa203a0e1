// Package course takes a VM and a container through their whole life on each type of
// storage, by the provider and against the lab. It has tests only.
package course
