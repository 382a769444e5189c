package sim

import (
	"fmt"
	"io/fs"
	"path"
	"slices"
	"time"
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

// damage spoils a byte of cold data; see memfs.Disk.Damage. The victim may need a fresh copy, so this counts as a
// change of the members. Damage that nobody has found is taken away at the end: it would otherwise add to a later
// fault, such as a lost disk.
func (f *fault) damage(what string, mask byte) {
	f.riskData(func() {
		if where, ok := f.spoil(mask); ok {
			f.lasts += coldDigestEvery * statusEvery
			f.hold(what+" at "+where, f.victim.MendDisk)
		}
	})
}

// damageAndNewDisk spoils a byte of the leader's cold data, and replaces the disk of a follower. The damage stays
// until the cluster is whole again.
func (f *fault) damageAndNewDisk() {
	leader := f.leader()
	if leader == nil {
		return
	}
	if i := slices.Index(f.others, leader); i >= 0 {
		f.victim, f.others[i] = leader, f.victim
	}
	f.riskData(func() {
		where, ok := f.spoil(pick[byte](f.rand, 0, 1, 0x80))
		if !ok {
			return
		}
		f.note("has a bad byte at %s, and %s gets an empty disk", where, f.others[0].Name)
		f.others[0].replaceDisk(between(f.rand, time.Millisecond, time.Second))
		for end := time.Now().Add(recoverWithin); f.whole(f.cluster.ctx) != nil; {
			if !sleep(f.cluster.ctx, statusEvery) || time.Now().After(end) {
				return // the run goes on to wait for the recovery
			}
		}
		f.victim.MendDisk()
		f.note("over: the bad byte")
	})
}

// riskData runs a fault that may damage the victim's data, if no other node's data is at risk.
func (f *fault) riskData(inject func()) {
	if !f.risking.TryLock() {
		return
	}
	defer f.risking.Unlock()
	f.changeMembers(func() {
		f.victim.spoiled.Store(true)
		inject()
		for n := f.victim.running(); n == nil || n.Status().Damaged; n = f.victim.running() {
			if !sleep(f.ctx, statusEvery) {
				return
			}
		}
		f.victim.spoiled.Store(false)
	})
}

// spoil damages a byte of the victim's cold data, if it has any. The byte is drawn by its place in the data, since the
// names of segments are not under the seed's control.
func (f *fault) spoil(mask byte) (where string, ok bool) {
	files := f.victim.segments()
	offset := int64(f.rand.Float64() * float64(totalSize(files)))
	i := slices.IndexFunc(files, func(file fs.FileInfo) bool {
		offset -= file.Size()
		return offset < 0
	})
	if i < 0 {
		return "", false
	}
	name, offset := path.Join(coldDir, files[i].Name()), offset+files[i].Size()
	return fmt.Sprintf("%s:%d", name, offset), f.victim.DamageFile(name, offset, mask)
}

func totalSize(files []fs.FileInfo) (bytes int64) {
	for _, file := range files {
		bytes += file.Size()
	}
	return bytes
}
