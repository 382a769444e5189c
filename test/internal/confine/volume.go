package confine

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// A Volume is an ext4 file system on a loop device. It is unmounted when the test ends.
type Volume struct {
	Dir string // where it is mounted
	t   testing.TB
}

// NewVolume creates and mounts a volume. Its image takes only the space that is written. A sync goes no further
// than the image's page cache, which is quicker, and enough for tests that kill processes.
func NewVolume(t testing.TB, mebibytes int) *Volume {
	t.Helper()
	const script = `truncate -s "$1" "$2"; mkfs.ext4 -q -F -m 0 "$2"; mount -o loop,noinit_itable,nobarrier "$2" "$3"`
	image, v := filepath.Join(t.TempDir(), "image"), &Volume{t.TempDir(), t}
	v.run("sh", "-ec", script, "sh", fmt.Sprint(mebibytes, "M"), image, v.Dir)
	t.Cleanup(func() { v.run("umount", v.Dir) })
	return v
}

// device returns the numbers of the loop device, as MAJOR:MINOR.
func (v *Volume) device() string { return v.run("mountpoint", "--fs-devno", v.Dir) }

func (v *Volume) run(name string, args ...string) string {
	v.t.Helper()
	out, err := exec.Command(name, args...).CombinedOutput()
	if err != nil {
		v.t.Fatalf("ext4 on a loop device, which needs root: %s: %v\n%s", name, err, out)
	}
	return strings.TrimSpace(string(out))
}
