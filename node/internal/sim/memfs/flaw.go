package memfs

import "strings"

// A flaw is damage to one byte of a file. It lies over the contents, so it can be taken away again.
type flaw struct {
	offset int64
	mask   byte // of the bits that are flipped; 0 makes the byte unreadable
}

// apply changes what was read at an offset, and reports whether it can be read. It accepts nil.
func (f *flaw) apply(b []byte, off int64) (readable bool) {
	if f == nil || f.offset < off || f.offset >= off+int64(len(b)) {
		return true
	}
	b[f.offset-off] ^= f.mask
	return f.mask != 0
}

// Damage flips the bits of a mask in a byte of a file, or with mask 0 has all reads of that byte fail. The damage
// follows the file through renames and crashes until Mend. It reports whether the file has such a byte.
func (d *Disk) Damage(name string, offset int64, mask byte) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	n := d.names()[name]
	if n == nil || offset >= n.size {
		return false
	}
	n.flaw = &flaw{offset, mask}
	return true
}

// Mend undoes all Damage.
func (d *Disk) Mend() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, version := range d.journal {
		for _, n := range version {
			n.flaw = nil
		}
	}
}

// FailNextRead has one read fail: the next of this process from a file whose name has the suffix.
func (d *Disk) FailNextRead(suffix string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.failNext = suffix
}

func (d *Disk) takeFailure(name string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.failNext == "" || !strings.HasSuffix(name, d.failNext) {
		return false
	}
	d.failNext = ""
	return true
}
