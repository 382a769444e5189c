package store

import (
	"errors"
	"fmt"
	"syscall"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/node/internal/cold"
	"github.com/trivetdb/trivet/node/internal/vfs"
)

const coldName = "cold"

// openCold opens the cold data with the segments of the newest snapshot.
func (d *Dir) openCold(opts Options, manifest cold.Manifest, open func(cold.Options, cold.Manifest) (*cold.Store, error)) (err error) {
	d.cold, err = open(cold.Options{
		FS: d.files, Dir: d.at.join(coldName), SegmentSize: opts.Host.ColdSegmentSize, CacheBytes: int64(cost.CacheShare.Of(int(opts.Memory))),
		Failed: func(err error) {
			if failed := d.coldFailed.Load(); failed != nil {
				(*failed)(err)
			}
		},
	}, manifest)
	if errors.Is(err, cold.ErrDamaged) {
		return d.at.damaged(err)
	}
	return err
}

// Cold returns the store of the data that do not stay in memory.
func (d *Dir) Cold() *cold.Store { return d.cold }

// OnColdFailure has f called if cold data cannot be read or written. The node must then restart, which
// checks the segment. F must not block.
func (d *Dir) OnColdFailure(f func(error)) { d.coldFailed.Store(&f) }

// Ballast returns the file that keeps space for snapshots, compaction and the log.
func (d *Dir) Ballast() *vfs.Ballast { return d.ballast }

// Reserve has the disk count as full while fewer bytes are free or in the ballast.
func (d *Dir) Reserve(bytes int64) { d.reserve.Store(bytes) }

// Reserved returns how many bytes have to be free, or the disk counts as full.
func (d *Dir) Reserved() int64 {
	held, _ := d.ballast.Space()
	return max(d.reserve.Load()-held, 0)
}

func (d *Dir) free(bytes int64) bool { return hasSpace(d.files, string(d.at), bytes) }

// ExpectSnapshot prepares for a leader's snapshot of so many bytes, and returns those of its segments that
// are missing. If they do not fit, it deletes what is damaged or kept as evidence: the leader has the data.
// If that is not enough it fails, and outgrown says whether they would fit after Erase.
func (d *Dir) ExpectSnapshot(index uint64, segments cold.Manifest, size int64) (missing cold.Manifest, outgrown bool, err error) {
	missing, err = d.cold.Expect(index, segments)
	if err == nil && d.free(missing.Bytes()+size+d.Reserved()) || err != nil && !noRoom(err) {
		return missing, false, err
	}
	if err := errors.Join(d.DropAside(), d.dropDamagedState(), d.files.RemoveAll(d.EvidencePath())); err != nil {
		return nil, false, err
	}
	missing, err = d.cold.Expect(index, segments)
	ballast, _ := d.ballast.Space()
	beyond := max(size-ballast, 0) // see Receiving
	if err != nil && !noRoom(err) || d.free(missing.Bytes()+beyond) {
		return missing, false, err
	}
	all, own := segments.Bytes()+size, d.cold.Stats().DiskBytes+d.NewestSnapshot().Size
	return nil, d.stateDamage == nil && d.free(max(segments.Bytes()+beyond-own, 0)),
		fmt.Errorf("no disk space for %d MB of the leader's data; enlarge this node's volume: %w", all>>20, syscall.ENOSPC)
}

// Receiving lends the ballast to a leader's snapshot of so many bytes, which takes the place of this node's next one.
func (d *Dir) Receiving(size int64) (done func()) {
	repay := d.ballast.Lend()
	if !d.free(size) {
		d.ballast.Drop()
	}
	return repay
}

// KeepLog has snapshots leave the entries from an index on in the log, as far as those up to the applied one
// have no more than so many bytes. With 0 bytes it keeps none.
func (d *Dir) KeepLog(from, applied uint64, bytes int64) {
	if bytes <= 0 {
		d.log.kept.Store(0)
		return
	}
	last := d.log.sizes.last()
	d.log.kept.Store(max(from, last-min(last, d.TrailingLogs(applied, bytes)), 1))
}

// DeleteRange implements raft.LogStore. Raft's own TrailingLogs counts back from wherever the log ends once a
// snapshot is complete, so it cannot keep a certain entry.
func (l *raftLog) DeleteRange(low, high uint64) error {
	if kept := l.kept.Load(); kept > 0 && high < l.sizes.last() {
		if high = min(high, kept-1); high < low {
			return nil
		}
	}
	return l.checkedLog.DeleteRange(low, high)
}
