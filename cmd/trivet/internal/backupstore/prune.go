package backupstore

import (
	"context"
	"errors"
	"fmt"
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

// pruneDir keeps the newest backups, and those that a Sparing picks.
func pruneDir(ctx context.Context, d Dir, keep int) error {
	if keep == 0 {
		return nil
	}
	names, err := d.List(ctx)
	if err != nil {
		return fmt.Errorf("look for older backups: %w", err)
	}
	old := expired(names, keep)
	if len(old) == 0 {
		return nil
	}
	var sparing Sparing
	for _, name := range slices.Backward(expired(names, 0)) {
		h, err := readHeader(ctx, d, name)
		if err != nil && !errors.Is(err, backup.ErrFormat) && !errors.Is(err, backup.ErrNewer) {
			return fmt.Errorf("older backups are kept, since trivet cannot tell which have data: %w", err)
		}
		if sparing.Spares(int64(h.Keys), h.Lasting) {
			old = slices.DeleteFunc(old, func(other string) bool { return other == name })
		}
		if sparing.much {
			break
		}
	}
	var errs []error
	for _, name := range old {
		errs = append(errs, d.Remove(ctx, name))
	}
	return errors.Join(errs...)
}

func readHeader(ctx context.Context, d Dir, name string) (backup.Header, error) {
	r, err := d.Open(ctx, name)
	if err != nil {
		return backup.Header{}, err
	}
	defer r.Close()
	return backup.Read(r)
}
