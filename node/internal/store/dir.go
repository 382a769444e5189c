package store

import (
	"cmp"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"path/filepath"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"github.com/hashicorp/raft-wal/types"

	"github.com/trivetdb/trivet/node/internal/cold"
	"github.com/trivetdb/trivet/node/internal/host"
	"github.com/trivetdb/trivet/node/internal/spool"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/node/internal/vfs"
)

const (
	lockName      = "LOCK"
	boltName      = "raft.db"
	ballastName   = "ballast"
	spoolName     = "spool"
	snapshotsName = "snapshots" // raft's file store chose it
	retain        = 2           // snapshots kept; raft is shown the newest

	ownPrefix = "trivet."
	lifeKey   = ownPrefix + "life"
	termKey   = "CurrentTerm" // raft's
)

// Options say what directory to open.
type Options struct {
	Path   string              // of the directory, made where it is missing
	Name   string              // the node's name, which must be the directory's
	Log    *slog.Logger        // default: none
	OnSync func(time.Duration) // called with how long each write of entries took; may be nil

	// LogStore is where the log is kept, WAL or Bolt. A log that is in the other
	// one is moved. Default: WAL.
	LogStore string

	// NewestLevel is the highest level of the cluster that the program knows, Version
	// the program's. A directory of a higher level is refused.
	NewestLevel uint64
	Version     string

	// SetAside says what to do with the damaged directory of a node that is in a cluster: to
	// set its contents aside, and open it as that of a new node of the same cluster.
	SetAside bool
	// Now, if set, is the least value for Life, in Unix seconds. A count alone would repeat itself in a directory
	// that is restored from a copy, and the cluster would answer new writes with the replies to old ones.
	Now time.Time

	// Memory is the node's, in bytes. A share of it caches cold data.
	Memory int64

	Files types.VFS  // where the log's segments are; default: on the host's file system
	Host  *host.Host // default: this machine
}

// A Dir is an open data directory. All methods may be called from many
// goroutines.
type Dir struct {
	at        dirPath
	files     vfs.FS
	lock      io.Closer
	life      uint32
	bolt      database
	wal       *walLog  // nil where the log is in bolt
	boltLog   *boltLog // nil where it is not
	log       *checkedLog
	stable    *checkedStable
	snapshots *checkedSnapshots
	applying  *Applying
	timeline  *timelineFile
	version   string // of the program

	stateDamage error                    // see StateDamage
	dropped     atomic.Pointer[[]string] // see Dropped

	cold       *cold.Store
	coldFailed atomic.Pointer[func(error)]
	ballast    *vfs.Ballast
	spool      *spool.Spool
	logRoom    int64
	reserve    atomic.Int64 // see Reserve

	changing task.Mutex // held while the identity changes
	identity atomic.Pointer[Identity]
}

// Open opens the directory, or makes it, and begins the next life of its node. It returns
// once everything that raft may read was read and checked. If something was damaged the
// error wraps ErrDamaged, unless it is only the state and the node has others to copy from; see StateDamage.
func Open(opts Options) (*Dir, error) {
	opts.Host = host.OrOS(opts.Host)
	if opts.Log == nil {
		opts.Log = slog.New(slog.DiscardHandler)
	}
	if findFork(opts.Host.FS, dirPath(opts.Path)).pending() { // nothing may go before its backup is written
		return open(opts, nil)
	}
	if old := marked(opts, eraseName); old != nil {
		return openErased(opts, old)
	}
	if old := marked(opts, discardName); old != nil {
		return openDiscarded(opts, old)
	}
	var d *Dir
	err := errHalfAside
	if marked(opts, damageName) == nil {
		d, err = open(opts, nil)
	}
	if opts.SetAside && errors.Is(err, ErrDamaged) {
		return openAnew(opts, err)
	}
	return d, err
}

// open opens the directory. With aside, the identity of a node whose data were set aside, it
// opens it as that of a new node.
func open(opts Options, aside *Identity) (_ *Dir, err error) {
	if opts.Name == "" {
		return nil, errors.New("open data directory: the node has no name")
	}
	opts.LogStore = cmp.Or(opts.LogStore, WAL)
	files := opts.Host.FS
	if opts.Files == nil {
		opts.Files = newSegmentFiles(files)
	}
	if err := files.MkdirAll(opts.Path, 0o700); err != nil {
		return nil, fmt.Errorf("make data directory: %w", err)
	}
	held, err := files.Lock(filepath.Join(opts.Path, lockName))
	if err != nil {
		return nil, err
	}
	d := &Dir{at: dirPath(opts.Path), files: files, lock: held, changing: task.NewMutex(), version: opts.Version}
	d.ballast = vfs.NewBallast(files, filepath.Join(opts.Path, ballastName))
	defer func() {
		if err != nil {
			_ = d.Close()
		}
	}()
	found, err := d.identify(opts.Name)
	if err != nil {
		return nil, err
	}
	if aside != nil {
		id := newIdentity(aside.Name)
		id.Cluster, found = aside.Cluster, false
		d.identity.Store(&id)
	}
	if err := d.checkFile(found); err != nil {
		return nil, err
	}
	if err := d.openStores(opts, found); err != nil {
		return nil, err
	}
	if err := d.dropForked(); err != nil {
		return nil, fmt.Errorf("drop the data that were kept as a backup: %w", err)
	}
	d.FindDropped()
	if err := d.openData(opts, found); err != nil {
		return nil, err
	}
	d.timeline, err = openTimeline(files, d.at.join(timelineName))
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", timelineName, err)
	}
	if err := d.begin(found, opts.Now.Unix()); err != nil {
		return nil, err
	}
	if o := opts.Host.Observer; o != nil {
		if err := d.observe(o); err != nil {
			return nil, err
		}
	}
	return d, nil
}

// identify reads whom the directory belongs to, or draws a new identity.
func (d *Dir) identify(name string) (found bool, err error) {
	id, found, err := readIdentity(d.files, string(d.at))
	if err != nil {
		return found, err
	}
	if !found {
		id = newIdentity(name)
	}
	if id.Name != name {
		return true, fmt.Errorf("data directory %s belongs to node %q, not %q: use --name %s, or another --data",
			string(d.at), id.Name, name, id.Name)
	}
	d.identity.Store(&id)
	return found, nil
}

// newIdentity draws the identity of a new directory.
func newIdentity(name string) Identity {
	var id [8]byte
	_, _ = rand.Read(id[:]) // never fails
	return Identity{Name: name, ID: binary.LittleEndian.Uint64(id[:])}
}

// openStores opens bolt and the snapshots, which checkFile found readable. If it fails half
// way, Close closes what is open.
func (d *Dir) openStores(opts Options, found bool) (err error) {
	defer d.at.guard(debug.SetPanicOnFault(true), &err)
	d.bolt, err = openDatabase(d.files, d.at.join(boltName))
	if err != nil {
		return fmt.Errorf("open %s: %w", d.at.join(boltName), err)
	}
	broken := &brokenDisk{}
	end, err := openTail(d.files, string(d.at))
	if err != nil {
		return fmt.Errorf("open %s: %w", tailName, err)
	}
	d.stable = &checkedStable{at: d.at, bolt: d.bolt, broken: broken}
	if err := d.checkLevel(opts); err != nil {
		return errors.Join(err, end.file.Close())
	}
	entries, err := d.openLog(opts, found, end.index)
	if err != nil {
		return errors.Join(err, end.file.Close())
	}
	if d.logRoom = boltHeadroom; d.wal != nil {
		d.logRoom = d.wal.segmentSize + d.wal.overhang()
	} else {
		d.boltLog = &boltLog{database: d.bolt, files: d.files, path: d.at.join(boltName), ballast: d.ballast}
		entries = d.boltLog
	}
	d.log = &checkedLog{at: d.at, entries: entries, onSync: opts.OnSync, tail: end, broken: broken, wal: d.wal}
	d.dropUnfinishedSnapshots()
	d.spool = spool.New(d.files, d.at.join(spoolName), d.spare)
	files, err := openSnapshotFiles(d.files, string(d.at), opts.Log)
	if err != nil {
		return fmt.Errorf("open snapshots: %w", err)
	}
	d.snapshots = &checkedSnapshots{at: d.at, fs: d.files, files: files, list: task.NewMutex(), saved: d.copyDescription}
	if d.applying, err = openApplying(d.files, string(d.at), setupOf(opts.Version, opts.Memory)); err != nil {
		return fmt.Errorf("open %s: %w", applyingName, err)
	}
	return nil
}

// begin counts the life that starts now. In a new directory node.json is written last: as
// long as it is missing, there is nothing to lose.
func (d *Dir) begin(found bool, now int64) error {
	life, known, err := d.stable.find(lifeKey)
	if err != nil {
		return err
	}
	if found && !known {
		return d.at.damagedf("%s: the restart counter is missing", boltName)
	}
	if life++; life >= 1<<32 {
		return d.at.damagedf("%s: invalid restart counter %d", boltName, life)
	}
	if now > int64(life) && now < 1<<32-1<<24 { // a wrong clock must leave room for restarts
		life = uint64(now)
	}
	if err := d.stable.SetUint64([]byte(lifeKey), life); err != nil {
		return fmt.Errorf("update the restart counter: %w", err)
	}
	d.life = uint32(life)
	if found {
		return nil
	}
	return d.setIdentity(d.Identity())
}

// setIdentity records the identity durably, and then puts it into effect.
func (d *Dir) setIdentity(id Identity) error {
	if err := writeIdentity(d.files, string(d.at), id); err != nil {
		return fmt.Errorf("write %s: %w", identityName, err)
	}
	d.identity.Store(&id)
	return nil
}

// readFile returns the contents of a small file in the directory, nil if there is none.
func (d *Dir) readFile(name string) ([]byte, error) {
	b, err := vfs.ReadFile(d.files, d.at.join(name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return b, err
}

// Identity returns who the node is.
func (d *Dir) Identity() Identity { return *d.identity.Load() }

// RaftID returns the identity that raft knows the node by.
func (d *Dir) RaftID() raft.ServerID { return d.Identity().RaftID() }

// Life returns how often the directory was opened, including this time, or more: see Options.Now. No other process
// ever had the same ID and life.
func (d *Dir) Life() uint32 { return d.life }

// Adopt records durably which cluster the node belongs to. A node with a cluster's data
// cannot change to another cluster.
func (d *Dir) Adopt(cluster, coordinator string) error {
	d.changing.Lock()
	defer d.changing.Unlock()
	now := d.Identity()
	next := now
	next.Cluster, next.Coordinator = cluster, coordinator
	if next == now {
		return nil
	}
	if now.Cluster != "" && now.Cluster != cluster {
		fresh, err := d.Fresh()
		if err != nil {
			return err
		}
		if !fresh {
			return fmt.Errorf("data directory %s holds data of cluster %q, not %q: use another --data, or empty it if you do not need that data",
				string(d.at), now.Cluster, cluster)
		}
	}
	return d.setIdentity(next)
}

// Log returns raft's log.
func (d *Dir) Log() raft.LogStore { return &raftLog{d.log} }

// Stable returns the store of raft's term and vote.
func (d *Dir) Stable() raft.StableStore { return d.stable }

// Applying says which entry is being applied.
func (d *Dir) Applying() *Applying { return d.applying }

// Snapshots returns raft's snapshots.
func (d *Dir) Snapshots() raft.SnapshotStore { return d.snapshots }

// Fresh reports whether the node was never part of any cluster: no term, no
// log, no snapshot.
func (d *Dir) Fresh() (bool, error) {
	has, err := raft.HasExistingState(d.log, d.stable, d.snapshots)
	return !has, err
}

// LogBytes returns the bytes of the entries stored since ResetLogBytes or, before that was
// called, since the newest snapshot.
func (d *Dir) LogBytes() int64 { return d.log.bytes.Load() }

// ReplayBytes returns the bytes of the entries behind the newest snapshot. Unlike LogBytes, that includes those
// which arrived while it was written.
func (d *Dir) ReplayBytes() int64 { return d.log.sizes.after(d.NewestSnapshot().Index) }

// ResetLogBytes sets LogBytes to zero, after a snapshot.
func (d *Dir) ResetLogBytes() { d.log.bytes.Store(0) }

// TrailingLogs returns the value of raft's option of that name for a snapshot at an index,
// so that maxBytes of the entries up to the index stay in the log, but at least one. Entries
// behind the index always stay.
func (d *Dir) TrailingLogs(index uint64, maxBytes int64) uint64 {
	return d.log.sizes.trailing(index, maxBytes)
}

// NewestSnapshot describes the newest snapshot; its zero value stands for none.
func (d *Dir) NewestSnapshot() raft.SnapshotMeta {
	if m := d.snapshots.newest.Load(); m != nil {
		return *m
	}
	return raft.SnapshotMeta{}
}

// Fault returns the error of the last change of the log; nil if it succeeded.
func (d *Dir) Fault() error {
	if err := d.log.fault.Load(); err != nil {
		return *err
	}
	return nil
}

// Busy returns for how long the current write to the log has waited for the disk.
func (d *Dir) Busy() time.Duration { return d.log.busy() }

// Snapshotting reports whether a snapshot is being written or received.
func (d *Dir) Snapshotting() bool { return d.snapshots.open.Load() > 0 || d.cold.Receiving() }

// Close closes the directory. Raft must have been shut down.
func (d *Dir) Close() error {
	err := d.closeWAL()
	if d.cold != nil {
		err = errors.Join(err, d.cold.Close())
	}
	if d.bolt != nil {
		err = errors.Join(err, d.closeBolt())
	}
	if d.log != nil {
		d.log.syncer.stop()
		err = errors.Join(err, d.log.tail.close())
	}
	if d.applying != nil {
		err = errors.Join(err, d.applying.close())
	}
	if d.timeline != nil {
		err = errors.Join(err, d.timeline.close())
	}
	return errors.Join(err, d.lock.Close())
}

// closeWAL first waits for what still writes in the background: the next spare segment, and a
// sync that is due.
func (d *Dir) closeWAL() (err error) {
	if d.wal == nil {
		return nil
	}
	defer d.at.guard(debug.SetPanicOnFault(true), &err)
	w := d.wal
	d.wal = nil
	if w.spare != nil {
		w.spare.Wait()
	}
	return errors.Join(w.files.awaitSync(), w.wal.Close())
}

func (d *Dir) closeBolt() (err error) {
	defer d.at.guard(debug.SetPanicOnFault(true), &err)
	return d.bolt.Close()
}
