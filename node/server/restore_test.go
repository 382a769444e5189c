package server

import (
	"context"
	"io"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/backend"
)

func (a *alone) RestoreBackup(ctx context.Context, f io.ReadSeeker, o backend.RestoreOptions) (backend.Restored, error) {
	h, err := a.Restore(ctx, f, o.Force)
	return backend.Restored{Header: h}, err
}

func (a *alone) PrepareLink(_ context.Context, l fsm.Link) (fsm.Link, error) { return l, nil }
