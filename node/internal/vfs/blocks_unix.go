//go:build unix

package vfs

import (
	"io/fs"
	"syscall"
)

func blockBytes(info fs.FileInfo) int64 {
	if stat, ok := info.Sys().(*syscall.Stat_t); ok {
		return int64(stat.Blocks) * 512
	}
	return 0
}
