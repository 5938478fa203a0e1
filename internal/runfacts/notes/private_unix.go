//go:build unix

package notes

import (
	"io/fs"
	"os"
	"syscall"
)

// isPrivate reports whether a file is the user's, and nobody else can write to it.
func isPrivate(info fs.FileInfo) bool {
	stat, known := info.Sys().(*syscall.Stat_t)
	return known && int64(stat.Uid) == int64(os.Geteuid()) && info.Mode().Perm()&0o022 == 0
}
