package backupstore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/trivetdb/trivet/node/backup"
)

// idleBytes is more than idle workers store in a cluster that was flushed.
const idleBytes = 16 << 10

// A Sparing picks the backups that outlive their retention, because all later ones are empty or nearly so. Those are at most three.
type Sparing struct{ keys, lasting, much bool }

// Spares is called for each backup, the newest first, with the numbers of its header.
func (s *Sparing) Spares(keys, lasting int64) bool {
	later := *s
	*s = Sparing{s.keys || keys > 0 || lasting > 0, s.lasting || lasting > 0, s.much || lasting > idleBytes}
	return *s != later
}

// pruneDir keeps the newest backups of the cluster that has just saved one, and the intact ones that a Sparing picks.
func pruneDir(ctx context.Context, d Dir, saved string, keep int, notes io.Writer) error {
	if keep == 0 {
		return nil
	}
	names, err := d.List(ctx, "")
	if err != nil {
		return fmt.Errorf("look for older backups: %w", err)
	}
	if len(expired(names, keep)) == 0 {
		return nil
	}
	p := pruning{dir: d, saved: saved, notes: notes, headers: map[string]backup.Header{}}
	if names, err = p.ofCluster(ctx, expired(names, 0)); err == nil {
		names, err = p.surplus(ctx, names, keep)
	}
	if err != nil {
		return fmt.Errorf("older backups are kept, since trivet cannot tell which have data: %w", err)
	}
	for _, name := range names {
		fmt.Fprintln(notes, "Deleting", name)
		err = errors.Join(err, d.Remove(ctx, name))
	}
	return err
}

// A pruning chooses the backups to delete.
type pruning struct {
	dir     Dir
	saved   string // the backup that was just taken
	notes   io.Writer
	headers map[string]backup.Header
}

// ofCluster leaves out the backups of other clusters. One that cannot be read, as in an archival storage class, counts
// as this cluster's if the new backup has data.
func (p pruning) ofCluster(ctx context.Context, names []string) ([]string, error) {
	for _, name := range slices.Backward(names) {
		h, err := readHeader(ctx, p.dir, name)
		if err != nil && p.headers[p.saved].Lasting <= idleBytes && !errors.Is(err, backup.ErrFormat) && !errors.Is(err, backup.ErrNewer) {
			return nil, err
		}
		p.headers[name] = h
	}
	own := slices.DeleteFunc(names, func(name string) bool {
		cluster := p.headers[name].Cluster
		return cluster != "" && cluster != p.headers[p.saved].Cluster
	})
	if others := len(names) - len(own); others > 0 {
		fmt.Fprintf(p.notes, "Keeping the backups of other or earlier clusters (%d); delete them yourself when they are no longer needed\n", others)
	}
	return own, nil
}

// surplus takes names in the order of time.
func (p pruning) surplus(ctx context.Context, names []string, keep int) (old []string, _ error) {
	var sparing Sparing
	for i, name := range slices.Backward(names) {
		before, h := sparing, p.headers[name]
		spared := sparing.Spares(int64(h.Keys), h.Lasting)
		if spared && name != p.saved && i > 0 { // it is about to replace older ones
			if whole, err := isWhole(ctx, p.dir, name); err != nil {
				return nil, err
			} else if !whole {
				fmt.Fprintf(p.notes, "Warning: %s is damaged, or cannot be read to its end\n", name)
				sparing = before
				continue
			}
		}
		switch {
		case i >= len(names)-keep || name == p.saved:
		case spared:
			fmt.Fprintf(p.notes, "Keeping %s, because all later backups have little or no data\n", name)
		default:
			old = append(old, name)
		}
	}
	return old, nil
}

func isWhole(ctx context.Context, d Dir, name string) (bool, error) {
	r, err := d.Open(ctx, name)
	if err != nil {
		return false, err
	}
	defer r.Close()
	return backup.Intact(r), nil
}

func readHeader(ctx context.Context, d Dir, name string) (backup.Header, error) {
	r, err := d.Open(ctx, name)
	if err != nil {
		return backup.Header{}, err
	}
	defer r.Close()
	return backup.Read(r)
}
