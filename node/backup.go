package node

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/backup"
	"github.com/trivetdb/trivet/node/internal/health"
	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/node/internal/pressure"
	"github.com/trivetdb/trivet/node/internal/replica"
	"github.com/trivetdb/trivet/node/internal/store"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/node/queues"
	"github.com/trivetdb/trivet/node/server"
)

// backups takes backups, restores them (restore.go), and keeps simpledb's named ones (saved.go).
type backups struct {
	path    string // of the data directory
	version string
	log     *slog.Logger
	replica *replica.Replica
	dir     *store.Dir
	disk    *health.Disk
	peers   *peer.Directory
	views   *pressure.Views

	last   atomic.Int64 // when a client last got a backup from the cluster, in Unix seconds; 0 for never
	saving task.Mutex   // held while a named backup is written
}

// lastBackupName is the file in the data directory that has the time of the last backup.
const lastBackupName = "last-backup"

func openBackups(c *Config, r *replica.Replica, dir *store.Dir, disk *health.Disk, peers *peer.Directory, views *pressure.Views) *backups {
	b := &backups{path: c.DataDir, version: c.Version, log: c.Log, replica: r, dir: dir, disk: disk, peers: peers, views: views, saving: task.NewMutex()}
	text, _ := os.ReadFile(filepath.Join(b.path, lastBackupName))
	at, _ := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64) // 0 for none
	b.last.Store(at)
	return b
}

// take returns a view that has everything that was acknowledged before the call. The caller must
// release it.
func (b *backups) take(ctx context.Context) (*fsm.Frozen, backup.Header, error) {
	frozen, header, err := b.freeze(ctx)
	if err == nil {
		frozen.Detach()
	}
	return frozen, header, err
}

var errIncomplete = server.SyncRefusal(spec.ErrorID("link-loading").Reply().Str)

// freeze is take for a view that still has the cluster's link and feed.
func (b *backups) freeze(ctx context.Context) (*fsm.Frozen, backup.Header, error) {
	if _, err := b.replica.CatchUp(ctx, true); err != nil {
		return nil, backup.Header{}, err
	}
	frozen, err := b.replica.Freeze()
	if err != nil {
		return nil, backup.Header{}, err
	}
	// The empty backup of a standby that has never synced would push good ones out of a rotation.
	if l := frozen.Link(); l.Loading || l.Addr != "" && l.ID == "" && l.AsOf == 0 && frozen.Keys() == 0 {
		frozen.Release()
		return nil, backup.Header{}, errIncomplete
	}
	return frozen, backupHeader(b.dir, b.version, frozen), nil
}

// backupHeader describes a backup of a state that is taken now.
func backupHeader(dir *store.Dir, version string, state *fsm.Frozen) backup.Header {
	return backup.Header{
		Cluster: dir.Identity().Cluster, Index: state.Index(), Time: time.Now().UTC().Truncate(time.Second),
		Version: version, Keys: state.Keys(), Lasting: backup.Lasting(state, queues.IsBookkeeping),
	}
}

// record remembers that a client has received a whole backup.
func (b *backups) record(at time.Time) {
	b.last.Store(at.Unix())
	if err := os.WriteFile(filepath.Join(b.path, lastBackupName), strconv.AppendInt(nil, at.Unix(), 10), 0o600); err != nil {
		b.log.Warn("cannot save the time of the backup; it will be lost on restart", "err", err)
	}
}

// learn records the newest backup that another member has reported, so that the cluster remembers it when that member
// is gone. A time from a clock that was ahead would hide all later ones, so it has to wait.
func (b *backups) learn(context.Context) {
	for _, m := range b.replica.Group().Members() {
		if s, _ := b.peers.Last(m.ID); s.BackupTime > b.last.Load() && s.BackupTime <= time.Now().Unix() {
			b.record(time.Unix(s.BackupTime, 0))
		}
	}
}

// scratch returns a file that is already unlinked, so that a crash leaves nothing behind.
func (b *backups) scratch() (*os.File, error) {
	f, err := os.CreateTemp(b.path, "restore-*.tmp")
	if err != nil {
		return nil, err
	}
	if err := os.Remove(f.Name()); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}
