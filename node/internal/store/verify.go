package store

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/trivetdb/trivet/node/internal/cold"
	"github.com/trivetdb/trivet/node/internal/vfs"
)

// checkFile checks raft.db before bolt opens it. Found says whether the directory belonged
// to a node before. A missing file counts as damage only where there was a node: its votes
// are gone.
func (d *Dir) checkFile(found bool) error {
	path := d.at.join(boltName)
	info, err := d.files.Stat(path)
	missing := errors.Is(err, fs.ErrNotExist)
	if err != nil && !missing {
		return err
	}
	if missing || !info.IsDir() && info.Size() == 0 {
		if found {
			return d.at.damagedf("%s is missing or empty", boltName)
		}
		return nil // new, or stopped in the middle of the first start
	}
	if _, ok := d.files.(simulated); ok {
		return nil // it is not a file of bolt; see openDatabase
	}
	c := contents{}
	if err := checkBolt(path, c.visit); err != nil {
		return d.at.damagedf("%s: %w", boltName, err)
	}
	if found && !c.buckets {
		return d.at.damagedf("%s holds no log", boltName)
	}
	if !found && (c.last > 0 || c.raft) {
		return d.at.damagedf("%s is missing", identityName)
	}
	return nil
}

// contents sees the pairs of raft.db in order, and checks all but raft's encoding.
type contents struct {
	buckets bool   // the log's bucket is there
	raft    bool   // raft stored a term or a vote
	wal     bool   // the log is in segments, but for its large entries
	last    uint64 // index of the last entry so far
}

// visit checks one pair. A nil key stands for the bucket itself. The log's keys may have gaps
// only if the log is in segments.
func (c *contents) visit(bucket string, key, value []byte) error {
	switch {
	case bucket == "conf" && key != nil:
		c.raft = c.raft || !strings.HasPrefix(string(key), ownPrefix)
		b, err := unseal(key, value)
		if err != nil {
			return fmt.Errorf("value of %q: %w", key, err)
		}
		c.wal = c.wal || string(key) == logKey && string(b) == WAL
	case bucket == "logs" && key != nil:
		if len(key) != 8 {
			return fmt.Errorf("log index of %d bytes", len(key))
		}
		index := binary.BigEndian.Uint64(key)
		if index == 0 || c.last > 0 && index != c.last+1 && !c.wal {
			return fmt.Errorf("log entry %d comes after %d", index, c.last)
		}
		c.last = index
	case bucket == "logs":
		c.buckets = true
	case bucket != "conf":
		return fmt.Errorf("unknown bucket %q", bucket)
	}
	return nil
}

// verifyBehind checks the log and the term against the newest snapshot, which may be nil.
func (d *Dir) verifyBehind(newest *raft.SnapshotMeta, found bool) error {
	if newest != nil && !found {
		return d.at.damagedf("%s is missing", identityName)
	}
	var snapshot raft.SnapshotMeta // index 0 stands for none
	if newest != nil {
		snapshot = *newest
	}
	first, last, term, err := d.verifyLog()
	if err != nil {
		return err
	}
	if last > 0 && first > snapshot.Index+1 {
		return d.at.damagedf("log entries %d to %d are missing", snapshot.Index+1, first-1)
	}
	if end := max(last, snapshot.Index); end < d.log.tail.index {
		return d.at.damagedf("%s: the log ends at entry %d, but reached %d", boltName, end, d.log.tail.index)
	}
	if err := d.verifyTerm(max(term, snapshot.Term)); err != nil {
		return err
	}
	if last > 0 && last < snapshot.Index {
		// The node stopped after it took a snapshot from the leader and before
		// raft deleted the log that it replaced. Raft would go on after the
		// snapshot and leave a gap.
		if err := d.log.DeleteRange(first, last); err != nil {
			return fmt.Errorf("delete the log before the snapshot: %w", err)
		}
	}
	d.log.bytes.Store(d.log.sizes.after(snapshot.Index))
	return nil
}

// verifyLog reads every entry of the log. Its bounds are 0 for an empty log. It also fills in
// the sizes of the entries.
func (d *Dir) verifyLog() (first, last, term uint64, err error) {
	if first, err = d.log.FirstIndex(); err != nil {
		return 0, 0, 0, err
	}
	if last, err = d.log.LastIndex(); err != nil || last == 0 {
		return 0, 0, 0, err
	}
	for index := first; index <= last; index++ {
		var e raft.Log
		err := d.log.GetLog(index, &e)
		if err == nil && e.Term < term {
			err = fmt.Errorf("log entry %d goes back from term %d to %d", index, term, e.Term)
		}
		if err != nil {
			return 0, 0, 0, d.at.damaged(err)
		}
		term = e.Term
		d.log.sizes.add(index, entrySize(&e))
	}
	return first, last, term, nil
}

// verifyTerm checks that the stored term is not older than the data: raft stores a term
// before any entry of it.
func (d *Dir) verifyTerm(least uint64) error {
	term, _, err := d.stable.find(termKey)
	if err != nil {
		return err
	}
	if term < least {
		return d.at.damagedf("%s: the saved term is %d, but the data has term %d", boltName, term, least)
	}
	return nil
}

// verifySnapshot reads the newest snapshot, and returns it with its segments. It returns nil where there is none.
func (d *Dir) verifySnapshot() (*raft.SnapshotMeta, cold.Manifest, error) {
	newest, err := newestSnapshot(d.files, d.at.join(snapshotsName))
	if err != nil {
		return nil, nil, err
	}
	metas, err := d.snapshots.List()
	if err != nil {
		return nil, nil, err
	}
	// Raft's file store skips what it cannot read.
	switch {
	case newest.name == "" && len(metas) == 0:
		return nil, nil, nil
	case newest.name == "" || len(metas) == 0 || metas[0].ID != newest.name ||
		metas[0].Term != newest.term || metas[0].Index != newest.index:
		return nil, nil, d.at.damagedf("snapshot %s: its description is not readable", newest.name)
	}
	meta, state, err := d.snapshots.Open(newest.name)
	if err != nil {
		return nil, nil, err
	}
	defer func() { _ = state.Close() }()
	info, err := d.files.Stat(d.at.join(snapshotsName, newest.name, "state.bin"))
	if err != nil {
		return nil, nil, err
	}
	if info.Size() != meta.Size+sumSize {
		return nil, nil, d.at.damagedf("snapshot %s has %d bytes, not %d", newest.name, info.Size(), meta.Size+sumSize)
	}
	manifest, _, err := cold.ReadManifest(state)
	if err != nil {
		return nil, nil, d.at.damaged(err)
	}
	d.snapshots.verified.Store(meta)
	return meta, manifest, nil
}

// A snapshotName is what raft's file store puts into the name of a snapshot.
type snapshotName struct {
	name              string
	term, index, msec uint64
}

// newer orders snapshots as raft does: by term, index and time.
func (s snapshotName) newer(t snapshotName) bool {
	return cmp.Or(cmp.Compare(s.term, t.term), cmp.Compare(s.index, t.index), cmp.Compare(s.msec, t.msec)) > 0
}

// newestSnapshot finds the newest complete snapshot by name alone, since its contents may be
// damaged.
func newestSnapshot(files vfs.FS, dir string) (newest snapshotName, err error) {
	entries, err := files.ReadDir(dir)
	if err != nil {
		return newest, err
	}
	for _, e := range entries {
		s := snapshotName{name: e.Name()}
		if !e.IsDir() || strings.HasSuffix(s.name, ".tmp") {
			continue
		}
		if n, _ := fmt.Sscanf(s.name, "%d-%d-%d", &s.term, &s.index, &s.msec); n != 3 {
			continue
		}
		if newest.name == "" || s.newer(newest) {
			newest = s
		}
	}
	return newest, nil
}
