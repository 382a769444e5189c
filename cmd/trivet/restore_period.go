package main

import (
	"fmt"
	"time"

	"github.com/trivetdb/trivet/cmd/trivet/internal/archive"
	"github.com/trivetdb/trivet/node/backup"
	"github.com/trivetdb/trivet/node/queues"
)

// withArrivals returns the data of a moment, plus the jobs that reached the queues until another. It reads the archive twice,
// so that only one copy of the data is in memory.
func (r *restoring) withArrivals(a *archive.Archive, from, until archive.Moment, rebuild func() (backup.Data, error)) (data backup.Data, _ error) {
	ctx := r.cmd.Context()
	patch, err := archive.NewPatch(r.workDir)
	if err != nil {
		return data, fmt.Errorf("name another directory with --work-dir: %w", err)
	}
	defer patch.Close()
	var arrivals *queues.Arrivals
	end, err := a.Watch(ctx, from, until, r.workDir, func(then backup.Data) (_ archive.Watcher, err error) {
		r.part.Then = queues.Run(then.Run).Do
		arrivals, err = r.part.Arrivals(ctx, patch.Add)
		return arrivals, err
	})
	if err != nil {
		return data, err
	}
	if r.part.Then = nil; arrivals.Learned {
		return r.withArrivals(a, from, until, rebuild)
	}
	if r.shadowed = arrivals.Shadowed; until == (archive.Moment{}) {
		r.noteLatest(end, time.Second) // it has waited for the present
	}
	if data, err = rebuild(); err != nil {
		return data, err
	}
	if err = patch.ApplyTo(data); err != nil {
		data.Close()
	}
	return data, err
}
