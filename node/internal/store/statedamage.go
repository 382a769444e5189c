package store

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"

	"github.com/hashicorp/raft"

	"github.com/trivetdb/trivet/node/internal/cold"
	"github.com/trivetdb/trivet/node/internal/vfs"
)

// snapshotKey has a copy of the newest snapshot's description. Raft needs nothing else of a snapshot to vote and
// to store entries.
const snapshotKey = ownPrefix + "snapshot"

// StateDamage says what is wrong with the snapshot or its cold data, or returns nil. The log and the vote are
// sound either way. A damaged state stays so until the directory is opened again after ReplaceSnapshot.
func (d *Dir) StateDamage() error { return d.stateDamage }

// SnapshotIndex returns the index of the NewestSnapshot.
func (d *Dir) SnapshotIndex() uint64 { return d.NewestSnapshot().Index }

// SnapshotUnreadable reports whether the newest snapshot has been damaged since Open. The state in memory is
// sound, so another snapshot repairs that.
func (d *Dir) SnapshotUnreadable() bool {
	id := d.snapshots.unreadable.Load()
	return id != nil && *id == d.NewestSnapshot().ID
}

// openData verifies the log and the state, and opens the cold data. Damage to the state alone is an error
// only if there is nobody to copy from.
func (d *Dir) openData(opts Options, found bool) error {
	newest, manifest, stateErr := d.verifySnapshot()
	if errors.Is(stateErr, ErrDamaged) {
		newest = d.describeDamaged()
	}
	if stateErr != nil && newest == nil {
		return stateErr
	}
	err := d.verifyBehind(newest, found)
	if copied := d.copiedDescription(); errors.Is(err, ErrDamaged) && copied != nil && (newest == nil || newest.Index < copied.Index) {
		newest, stateErr = copied, d.at.damagedf("snapshot %s is missing", copied.ID)
		err = d.verifyBehind(newest, found)
	}
	if err != nil {
		return err
	}
	d.copyDescription(newest)
	if stateErr == nil {
		stateErr = d.openCold(opts, manifest, cold.Open)
	}
	var cause *damage
	if !errors.As(stateErr, &cause) || !opts.SetAside && !d.hasPeers(newest) {
		return stateErr
	}
	d.stateDamage = cause.err
	d.snapshots.giveUp(newest, cause.err)
	return d.openCold(opts, nil, cold.OpenDamaged)
}

// hasPeers reports whether the newest configuration has several members.
func (d *Dir) hasPeers(snapshot *raft.SnapshotMeta) bool {
	for index := d.log.sizes.last(); index > snapshot.Index; index-- {
		var e raft.Log
		if d.log.GetLog(index, &e) == nil && e.Type == raft.LogConfiguration {
			return len(raft.DecodeConfiguration(e.Data).Servers) > 1
		}
	}
	return len(snapshot.Configuration.Servers) > 1
}

// copyDescription stores the description of the newest snapshot, which may be nil.
func (d *Dir) copyDescription(newest *raft.SnapshotMeta) {
	if copied := d.copiedDescription(); newest == nil || copied != nil && copied.ID == newest.ID {
		return
	}
	if text, err := json.Marshal(newest); err == nil {
		_ = d.stable.Set([]byte(snapshotKey), text) // the snapshot has its own, and the next start tries again
	}
}

// copiedDescription returns what copyDescription has stored, or nil.
func (d *Dir) copiedDescription() (meta *raft.SnapshotMeta) {
	text, err := d.stable.Get([]byte(snapshotKey))
	if err != nil || json.Unmarshal(text, &meta) != nil {
		return nil
	}
	return meta
}

// describeDamaged returns the description of the newest snapshot from a source that a checksum covers, or nil.
func (d *Dir) describeDamaged() *raft.SnapshotMeta {
	named, err := newestSnapshot(d.files, d.at.join(snapshotsName))
	if err != nil {
		return nil
	}
	if copied := d.copiedDescription(); copied != nil && copied.Index >= named.index {
		return copied
	}
	own := d.NewestSnapshot()
	state, err := vfs.Open(d.files, d.at.join(snapshotsName, named.name, "state.bin"))
	if err != nil {
		return nil
	}
	defer func() { _ = state.Close() }()
	if own.ID != named.name || checkMetaSum(state, &own) != nil {
		return nil
	}
	return &own
}

// ReplaceSnapshot saves the leader's snapshot, whose segments have arrived, in place of a damaged state. It must
// be no older than NewestSnapshot. The log stays. Raft knows nothing of this, so the node has to restart.
func (d *Dir) ReplaceSnapshot(meta raft.SnapshotMeta, state io.Reader) error {
	_, encoder := raft.NewInmemTransport("snapshot") // it only encodes addresses
	sink, err := d.snapshots.Create(meta.Version, meta.Index, meta.Term, meta.Configuration, meta.ConfigurationIndex, encoder)
	if err != nil {
		return err
	}
	if _, err := io.CopyN(sink, state, meta.Size); err != nil {
		return errors.Join(fmt.Errorf("receive the snapshot: %w", err), sink.Cancel())
	}
	if err := sink.Close(); err != nil {
		return err
	}
	if o := d.snapshots.observer; o != nil {
		o.SavedSnapshot(meta.Index, meta.Term)
	}
	return d.removeSnapshots(sink.ID()) // those of one index are ordered by the wall clock
}

// dropDamagedState frees the space of a damaged state, if the node has one.
func (d *Dir) dropDamagedState() error {
	if d.stateDamage == nil {
		return nil
	}
	err := d.cold.Sweep()
	if copied := d.copiedDescription(); copied != nil && copied.Index == d.SnapshotIndex() {
		err = errors.Join(err, d.removeSnapshots(""))
	}
	return err
}

// removeSnapshots durably deletes all snapshots but one.
func (d *Dir) removeSnapshots(except string) error {
	paths, err := vfs.Match(d.files, d.at.join(snapshotsName), "*")
	for _, path := range paths {
		if filepath.Base(path) != except {
			err = errors.Join(err, d.files.RemoveAll(path))
		}
	}
	return errors.Join(err, d.files.SyncDir(d.at.join(snapshotsName)))
}
