package backupstore

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/trivetdb/trivet/node/backup"
)

// pruneDir keeps the newest backups, and the last one that has keys.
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
	for _, name := range slices.Backward(expired(names, 0)) {
		h, err := readHeader(ctx, d, name)
		if err != nil && !errors.Is(err, backup.ErrFormat) && !errors.Is(err, backup.ErrNewer) {
			return fmt.Errorf("older backups are kept, since trivet cannot tell which have data: %w", err)
		}
		if h.Keys > 0 {
			old = slices.DeleteFunc(old, func(other string) bool { return other == name })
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
