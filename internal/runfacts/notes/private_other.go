//go:build !unix

package notes

import "io/fs"

// isPrivate is always true: on Windows each user has a temporary directory, and a file's mode does
// not show who can write to it.
func isPrivate(fs.FileInfo) bool { return true }
