package backup

import (
	"path/filepath"
	"strings"
)

// The name of the backup in which a node keeps committed entries that the cluster has lost.
const (
	DroppedPrefix = "dropped-"
	DroppedSuffix = ".backup"
)

// IsDropped reports whether a path has such a name.
func IsDropped(path string) bool {
	name := filepath.Base(path)
	return strings.HasPrefix(name, DroppedPrefix) && strings.HasSuffix(name, DroppedSuffix)
}
