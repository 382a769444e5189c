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
	return leastLimit(root, "memory.limit_in_bytes", "memory.max", "memory.high")
}

// Ceiling returns the bytes of memory and swap at which the kernel kills this process; 0 if that is not
// known. Root is the root of the file system.
func Ceiling(root string) int64 {
	ram := min(leastLimit(root, "memory.limit_in_bytes", "memory.max"), Machine(root))
	if ram == math.MaxInt64 {
		return 0
	}
	swap := min(leastLimit(root, "", "memory.swap.max"), meminfo(root, "SwapTotal:"))
	return min(ram+min(swap, math.MaxInt64-ram), leastLimit(root, "memory.memsw.limit_in_bytes"))
}

// leastLimit returns the smallest number in the files of this process's control groups and their parents, which
// have one name in version 1 and others in version 2. An empty name finds nothing.
func leastLimit(root, v1 string, v2 ...string) int64 {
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
			files, path = v2, groupPath(groups, "")
		case right[0] == "cgroup" && has(right[2], "memory"):
			files, path = []string{v1}, groupPath(groups, "memory")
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
	if err != nil || n < 0 || n == 0 && !strings.Contains(filepath.Base(file), "swap") || n > 1<<50 {
		return math.MaxInt64
	}
	return n
}

// Machine returns the memory of the machine in bytes; math.MaxInt64 if it is not known.
// Root is the root of the file system.
func Machine(root string) int64 { return cmp.Or(meminfo(root, "MemTotal:"), math.MaxInt64) }

// meminfo returns a size from /proc/meminfo in bytes; 0 if it is not known.
func meminfo(root, name string) int64 {
	text, _ := os.ReadFile(filepath.Join(root, "proc/meminfo"))
	for line := range strings.Lines(string(text)) {
		words := strings.Fields(line)
		if len(words) != 3 || words[0] != name {
			continue
		}
		if n, err := strconv.ParseInt(words[1], 10, 64); err == nil && 0 < n && n < math.MaxInt64>>10 {
			return n << 10
		}
	}
	return 0
}
