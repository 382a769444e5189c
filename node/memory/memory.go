package memory

import (
	"bytes"
	"cmp"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// Allowed returns how many bytes the control groups of this process allow, of version 1 or
// 2; math.MaxInt64 for no limit. That includes memory.high, above which the kernel throttles the
// process until it hardly runs. Root is the root of the file system.
func Allowed(root string) int64 {
	mounts, err := os.ReadFile(filepath.Join(root, "proc/self/mountinfo"))
	groups, err2 := os.ReadFile(filepath.Join(root, "proc/self/cgroup"))
	if cmp.Or(err, err2) != nil {
		return math.MaxInt64
	}
	allowed := int64(math.MaxInt64)
	for line := range strings.Lines(string(mounts)) {
		// 35 31 0:32 /root /mount/point rw ... - cgroup cgroup rw,memory
		first, second, ok := strings.Cut(line, " - ")
		left, right := strings.Fields(first), strings.Fields(second)
		if !ok || len(left) < 5 || len(right) < 3 {
			continue
		}
		var files []string
		var path string
		switch {
		case right[0] == "cgroup2":
			files, path = []string{"memory.max", "memory.high"}, groupPath(groups, "")
		case right[0] == "cgroup" && has(right[2], "memory"):
			files, path = []string{"memory.limit_in_bytes"}, groupPath(groups, "memory")
		default:
			continue
		}
		// Inside a container, the mount begins at the container's group, while the path
		// may be the one outside.
		path = filepath.Clean("/" + strings.TrimPrefix(path, strings.TrimSuffix(left[3], "/")))
		mount := filepath.Join(root, left[4])
		for {
			for _, file := range files {
				allowed = min(allowed, readLimit(filepath.Join(mount, path, file)))
			}
			if path == "/" {
				break
			}
			path = filepath.Dir(path)
		}
	}
	return allowed
}

// groupPath returns the path of the process's group for a controller of version 1, or for
// version 2 if the name is empty. Lines are 4:memory:/path or 0::/path.
func groupPath(groups []byte, controller string) string {
	for line := range bytes.Lines(groups) {
		parts := strings.SplitN(strings.TrimSpace(string(line)), ":", 3)
		if len(parts) == 3 && (parts[1] == controller || controller != "" && has(parts[1], controller)) {
			return parts[2]
		}
	}
	return "/"
}

func has(list, word string) bool { return strings.Contains(","+list+",", ","+word+",") }

// readLimit reads a number of bytes. "max" is no limit, nor is more than any machine has,
// by which version 1 says the same.
func readLimit(file string) int64 {
	text, err := os.ReadFile(file)
	if err != nil {
		return math.MaxInt64
	}
	n, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
	if err != nil || n <= 0 || n > 1<<50 {
		return math.MaxInt64
	}
	return n
}

// Machine returns the memory of the machine in bytes; math.MaxInt64 if it is not known.
// Root is the root of the file system.
func Machine(root string) int64 {
	text, _ := os.ReadFile(filepath.Join(root, "proc/meminfo"))
	for line := range strings.Lines(string(text)) {
		words := strings.Fields(line)
		if len(words) != 3 || words[0] != "MemTotal:" {
			continue
		}
		if n, err := strconv.ParseInt(words[1], 10, 64); err == nil && 0 < n && n < math.MaxInt64>>10 {
			return n << 10
		}
	}
	return math.MaxInt64
}
