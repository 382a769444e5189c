package sim

import (
	"fmt"
	"io/fs"
	"path"
	"slices"
)

const (
	coldDir       = "/data/cold"
	segmentSuffix = ".seg"
)

// segments returns the files of the member's cold data.
func (m *member) segments() (files []fs.FileInfo) {
	entries, _ := m.Files().ReadDir(coldDir) // it comes with the first segment
	for _, e := range entries {
		if info, err := e.Info(); err == nil && path.Ext(e.Name()) == segmentSuffix && info.Size() > 0 {
			files = append(files, info)
		}
	}
	return files
}

// readError fails one read of cold data. The victim may restart, and must keep its data.
func (f *fault) readError() {
	if len(f.victim.segments()) == 0 {
		return
	}
	f.victim.FailNextRead(segmentSuffix)
	f.hold("the next read of cold data fails", func() { f.victim.FailNextRead("") })
}

// damage spoils a byte of cold data; see memfs.Disk.Damage. The victim may give up its data, so this counts as a
// change of the members. Damage that nobody has found is taken away at the end: it would otherwise add to a later
// fault, such as a lost disk.
func (f *fault) damage(what string, mask byte) {
	// The byte is drawn by its place in the data, since the names of segments are not under the seed's control.
	place := f.rand.Float64()
	if !f.risking.TryLock() {
		return
	}
	defer f.risking.Unlock()
	f.changeMembers(func() {
		files := f.victim.segments()
		offset := int64(place * float64(totalSize(files)))
		i := slices.IndexFunc(files, func(file fs.FileInfo) bool {
			offset -= file.Size()
			return offset < 0
		})
		if i < 0 {
			return
		}
		name, offset := path.Join(coldDir, files[i].Name()), offset+files[i].Size()
		f.victim.setForfeit(true)
		if f.victim.DamageFile(name, offset, mask) {
			f.lasts += coldDigestEvery * statusEvery
			f.hold(fmt.Sprintf("%s at %s:%d", what, name, offset), f.victim.MendDisk)
		}
		for f.victim.running() == nil { // it may be setting its data aside
			if !sleep(f.ctx, statusEvery) {
				return
			}
		}
		f.victim.setForfeit(false)
	})
}

func totalSize(files []fs.FileInfo) (bytes int64) {
	for _, file := range files {
		bytes += file.Size()
	}
	return bytes
}
