package move

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"time"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/cmd/trivet/internal/change"
	"github.com/trivetdb/trivet/cmd/trivet/internal/input"
	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/backup"
)

// A Restore replaces a cluster's contents by a backup.
type Restore struct {
	Client  *admin.Client
	Force   bool
	Users   acl.Import
	Final   bool // also replace data that the cluster's archive lacks
	Preview bool // read the whole backup here, which the nodes otherwise do

	header backup.Header
	head   bytes.Buffer // the bytes of the header
	state  io.Reader    // those after them
}

var errRestoreKeys = errors.New("there are keys already: add --queue or --db to restore only that, use an empty cluster, or add --force to replace all of its data")

// Read takes the backup, and reads its header.
func (r *Restore) Read(in io.Reader) (err error) {
	if r.state, err = input.CheckBackup(in); err == nil {
		r.header, err = backup.Read(io.TeeReader(r.state, &r.head))
	}
	return err
}

// Look returns the plan.
func (r *Restore) Look(ctx context.Context, cluster *Side) (*change.Plan, error) {
	h, p := r.header, &plan{}
	if err := checkCluster(cluster.facts); err != nil {
		return nil, err
	}
	if cluster.follows {
		return nil, fmt.Errorf("%v follows %s, and is read-only: restore there, or first run trivet promote", cluster, cluster.primary)
	}
	p.Found = append(p.Found, fmt.Sprintf("a backup of cluster %.12s from %s, index %d, %s", h.Cluster, h.Time.Format(time.RFC3339), h.Index, count(h.Keys, "key")))
	p.found(cluster.facts)
	p.Steps = append(p.Steps, fmt.Sprintf("%v: replace all keys, settings and function libraries by those of the backup", cluster))
	if err := r.weighData(ctx, cluster, p); err != nil {
		return nil, err
	}
	if r.Preview {
		var start bytes.Buffer
		if access, err := fsm.AccessOf(io.TeeReader(r.state, &start)); err == nil { // checkState meets the same error
			p.previewUsers(ctx, cluster, access.Users, r.Users)
		}
		p.object(checkState(io.MultiReader(&start, r.state), cluster.facts))
	}
	var done admin.Restored
	p.Act = func(ctx context.Context) error {
		var err error
		done, err = r.Client.Restore(ctx, io.MultiReader(&r.head, r.state), r.Force, r.Users)
		switch {
		case spec.ErrorID("restore-libraries").Matches(err):
			return change.Refuse(errors.New("the cluster has function libraries that the backup lacks: add --force to delete them"))
		case spec.ErrorID("restore-has-keys").Matches(err):
			return change.Refuse(errRestoreKeys)
		case errors.Is(err, admin.ErrExposes), spec.ErrorID("users-level").Matches(err):
			return change.Refuse(err)
		}
		return err
	}
	// The node answers once the log has applied the restore. This user may not exist any more to look again.
	p.Checks = append(p.Checks,
		func(context.Context) (string, error) {
			return fmt.Sprintf("restored %s keys from a backup taken at index %s", done.Keys, done.Index), nil
		},
		func(context.Context) (string, error) { return done.Note(), nil })
	return &p.Plan, nil
}

func (r *Restore) weighData(ctx context.Context, cluster *Side, p *plan) error {
	has, err := cluster.contents(ctx)
	if has.any() {
		p.lose(fmt.Sprintf("%v: its %v", cluster, has), r.Force, errRestoreKeys)
	}
	if has.any() && r.Force {
		r.weighArchive(ctx, p)
	}
	if len(has.libraries) > 0 {
		p.Losses = append(p.Losses, fmt.Sprintf("%v: the function libraries %s, unless the backup has them; that needs --force", cluster, quoteAll(has.libraries)))
	}
	if r.Users == acl.ImportAll {
		p.weighUsers(ctx, cluster, nil, "the backup")
	}
	if cluster.id != "" { // its stream is on, so a replica has been there lately
		p.Losses = append(p.Losses, "the present data of the cluster's standbys and replicas, which copy the restore")
	}
	return err
}

// weighArchive waits until the cluster's archive, if it has one, can undo the restore.
func (r *Restore) weighArchive(ctx context.Context, p *plan) {
	const patience = 15 * time.Second
	for began := time.Now(); ctx.Err() == nil; time.Sleep(time.Second / 4) {
		waited := time.Since(began)
		status, _, err := r.Client.Status(ctx)
		if err != nil { // the user may only be allowed to restore
			p.warn("Warning: cannot tell whether an archive could undo this restore: %v", err)
			return
		}
		if status.Node.Feed.ArchiveAge == nil {
			return
		}
		age := time.Duration(*status.Node.Feed.ArchiveAge) * time.Second
		if age+time.Second < waited {
			return
		}
		if age > patience {
			lack := fmt.Sprintf("the archive lacks the last %v, so it cannot undo this restore", age)
			if p.Warnings = append(p.Warnings, "Warning: "+lack); !r.Final {
				p.object(errors.New(lack + ": get the archiver working, or take a backup and add --yes"))
			}
			return
		}
	}
}

// checkState reads what follows a backup's header.
func checkState(state io.Reader, cluster facts) error {
	counted := &io.LimitedReader{R: state, N: math.MaxInt64}
	level, whole := fsm.Skim(counted)
	switch need, free := backup.RestoreSpace(math.MaxInt64-counted.N), cluster.fields.number("disk_free"); {
	case !whole:
		return errors.New("the backup is incomplete or damaged, or of a newer version: copy it again, or use another")
	case cluster.fields["newest_level"] != "" && level > uint64(cluster.fields.number("newest_level")):
		return fmt.Errorf("the backup is of level %d, which %v cannot reach: upgrade it", level, cluster)
	case cluster.fields.number("disk_size") > 0 && free < need:
		return fmt.Errorf("the backup does not fit: a restore needs %d MB of free disk space on each node, and %v has %d MB%s", need>>20, cluster, free>>20, backup.FoundingAdvice)
	}
	return nil
}
