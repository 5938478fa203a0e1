// Package seedconfig is shared by the resources that build seed images, which are ISO images with cloud-init data. It
// has their attributes, builds the image from them, and manages the image on a storage.
//
// # Changing what a seed contains
//
// Package seed writes the files, and a scenario in suites/seeds boots them. A plan compares digests of the inputs, so
// existing images stay when only the bytes change. A new input needs a label in digest.go. instance.go decides the
// instance ID. former.go has what is known about the previous image. compressed.go recognizes data that another version
// of the CLI has compressed.
//
// The plan warns if a change makes cloud-init run again, or would lose a login (next_boot.go).
package seedconfig
