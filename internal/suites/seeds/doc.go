// Package seeds tests what a cloud-init seed does in a guest, and what the plan says about it.
// TestBoot boots real cloud-init with the images that the provider uploads: run .ci/full boot.
// The other tests use the lab's guest.
package seeds
