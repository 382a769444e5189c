//go:build !unix

package vfs

import "io/fs"

func blockBytes(fs.FileInfo) int64 { return 0 }
