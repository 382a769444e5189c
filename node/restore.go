package node

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/backup"
	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/node/internal/consensus/lead"
	"github.com/trivetdb/trivet/node/internal/replica"
	"github.com/trivetdb/trivet/node/server"
)

// What a restore does with the keys that are there.
const (
	restoreIfEmpty = ""      // refuse if there are any
	restoreForce   = "force" // replace them
	restoreMerge   = "merge" // keep them, and add the others
)

const (
	// restorePart is how many bytes of a backup go into the log at once. With its command it still
	// fits into a batch.
	restorePart = replica.MaxWhole - 1<<10
	// restoreTimeout is how long a step is retried while no leader answers in time. The last step
	// takes long, since every node decodes the whole backup.
	restoreTimeout = 10 * time.Minute
	// levelTimeout is how long a restore waits for the level of its backup. A new cluster has the
	// newest level about a second after its start.
	levelTimeout = 5 * time.Second
)

// restore installs an operator's backup, and logs the outcome.
func (b *backups) restore(ctx context.Context, f io.ReadSeeker, how string, policy importPolicy, asked acl.Import) (done backend.Restored, err error) {
	users := policy.grant(asked)
	done.Header, err = b.install(ctx, f, func(data fsm.Access) (string, error) {
		if how == restoreMerge { // it only adds keys
			return how, nil
		}
		done.LeftOut = usersLeftOut(policy.present().Users, data, users)
		return how + policy.suffix(users), policy.check(data, users)
	})
	if err != nil {
		b.log.Warn("a backup was not restored", "err", err)
	} else {
		b.log.Info("restored a backup", "cluster", done.Cluster, "index", done.Index, "keys", done.Keys, "users_left_out", len(done.LeftOut))
	}
	return done, err
}

// An admission returns the last argument of LOAD|BEGIN and LOAD|END for a backup with some users, or refuses it.
type admission func(fsm.Access) (how string, err error)

// install loads a backup on all nodes. It checks the whole file first, since what every node is to
// load must be sound.
//
// The backup goes through the log, in parts. With Raft's own Restore the leader would have a state
// that no other node has yet, and if it died then, it would differ from them for ever.
func (b *backups) install(ctx context.Context, f io.ReadSeeker, admit admission) (backup.Header, error) {
	h, err := backup.Read(f)
	if err != nil {
		return h, err
	}
	at, err := f.Seek(0, io.SeekCurrent)
	if err != nil {
		return h, err
	}
	level, err := b.replica.Inspect(f)
	if errors.Is(err, fsm.ErrTruncated) {
		return h, fmt.Errorf("the backup is incomplete, because the file ends too early: copy it again, or use another (%w)", fsm.ErrDamaged)
	} else if err != nil {
		return h, fmt.Errorf("the backup cannot be read: %w", err)
	}
	size, err := f.Seek(0, io.SeekEnd)
	if err != nil {
		return h, err
	}
	if err := b.checkRoom(ctx, f, size); err != nil {
		return h, err
	}
	if err := b.awaitLevel(ctx, level); err != nil {
		return h, err
	}
	if _, err := f.Seek(at, io.SeekStart); err != nil {
		return h, err
	}
	access, err := fsm.AccessOf(f)
	if err != nil {
		return h, fmt.Errorf("the backup cannot be read: %w", err)
	}
	if _, err := f.Seek(at, io.SeekStart); err != nil {
		return h, err
	}
	id := rand.Text()
	if err := b.load(ctx, f, id, access, admit); err != nil {
		b.loadStep(ctx, "LOAD|DROP", id) // otherwise the state drops the parts after ten minutes
		return h, err
	}
	return h, nil
}

// checkRoom refuses a backup of so many bytes unless each member that answers has the disk space for it. The
// resident data may have to go to disk meanwhile.
func (b *backups) checkRoom(ctx context.Context, f io.Reader, size int64) error {
	present := b.replica.Summary()
	need := backup.RestoreSpace(size) + min(present.Footprint.Resident, present.Bytes)
	group := b.replica.Group()
	answers := b.peers.Survey(ctx, group.Members())
	for _, m := range group.Members() {
		usage := answers[m.ID].Usage
		free := int64(usage.DiskFree)
		if m.ID == group.ID() {
			free = b.disk.Free()
			if _, spooled := f.(backend.Spooled); spooled && free < need {
				free += size
			}
		} else if usage.Disk == 0 {
			continue
		}
		if free < need {
			return errors.New(spec.ErrorID("restore-disk").Text(need>>20, m.Name, free>>20) + backup.FoundingAdvice)
		}
	}
	return nil
}

// awaitLevel waits until the cluster has the level of a backup. Before that there may be members
// that cannot read the backup, and would stop at it.
func (b *backups) awaitLevel(ctx context.Context, level uint64) error {
	for began := time.Now(); b.replica.Level() < level; {
		if time.Since(began) > levelTimeout {
			return fmt.Errorf("the backup is of level %d, and this cluster has level %d: upgrade all nodes, remove --max-level, and see trivet status",
				level, b.replica.Level())
		}
		if err := lead.Retry(ctx); err != nil {
			return err
		}
	}
	return nil
}

// load sends a backup through the log. The nodes collect the parts, and replace their data only
// with LOAD|END, in one entry. The ID tells this restore from others that run at the same time.
func (b *backups) load(ctx context.Context, r io.Reader, id string, access fsm.Access, admit admission) error {
	step := func(name string) error { // the users may change while the parts are sent
		how, err := admit(access)
		if err != nil {
			return err
		}
		return b.loadStep(ctx, name, id, how)
	}
	if err := step("LOAD|BEGIN"); err != nil {
		return err
	}
	part := make([]byte, restorePart)
	for number := 0; ; number++ {
		size, err := io.ReadFull(r, part)
		if size > 0 {
			if err := b.loadStep(ctx, "LOAD|PART", id, strconv.Itoa(number), string(part[:size])); err != nil {
				return err
			}
		}
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			break
		}
		if err != nil {
			return err
		}
	}
	if spooled, ok := r.(backend.Spooled); ok {
		if err := spooled.Truncate(0); err != nil {
			return err
		}
	}
	return step("LOAD|END")
}

// loadStep has one step of a restore applied. Steps are idempotent, so one whose outcome is unknown
// is sent again.
func (b *backups) loadStep(ctx context.Context, name string, words ...string) error {
	for began := time.Now(); ; {
		reply, err := b.replica.Do(ctx, name, words...)
		switch {
		case err == nil && reply.IsError():
			return errors.New(strings.TrimPrefix(reply.Str, "ERR "))
		case err == nil:
			return nil
		case !errors.Is(err, server.ErrNoLeader) && !errors.Is(err, server.ErrUnknown):
			return err
		case time.Since(began) > restoreTimeout:
			return fmt.Errorf("no answer for %v, so it may or may not be done: %w", restoreTimeout, err)
		}
		if err := lead.Retry(ctx); err != nil {
			return err
		}
	}
}
