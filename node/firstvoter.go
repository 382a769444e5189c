package node

import (
	"fmt"
	"log/slog"
	"sync/atomic"

	"github.com/trivetdb/trivet/node/internal/consensus"
	"github.com/trivetdb/trivet/node/internal/store"
)

// A firstVoter keeps a restored node from taking writes until a majority of the expected nodes are voters. Until then a
// write would be on one disk only, and each of the others may have been restored too, as a cluster of its own.
type firstVoter struct {
	dir    *store.Dir
	expect int
	log    *slog.Logger
	group  atomic.Pointer[consensus.Group] // nil until Raft runs
	alone  atomic.Bool
}

// openFirstVoter fails if a restore into the directory has not finished. The node would begin an empty cluster.
func openFirstVoter(cfg *Config, dir *store.Dir) (*firstVoter, error) {
	founding, err := dir.Founding()
	if err != nil {
		return nil, err
	}
	unused, err := dir.Unused()
	if err != nil {
		return nil, err
	}
	if founding && unused {
		return nil, fmt.Errorf("a restore into data directory %s has not finished: run it again, or empty the directory to start without that data", cfg.DataDir)
	}
	f := &firstVoter{dir: dir, expect: cfg.BootstrapExpect, log: cfg.Log}
	f.alone.Store(founding)
	if founding && f.expect > 1 {
		f.log.Info("this node was restored, and takes writes once a majority of the nodes are voters", "bootstrap_expect", f.expect)
	}
	return f, nil
}

// waits reports whether writes have to wait. It may be called concurrently.
func (f *firstVoter) waits() bool {
	if !f.alone.Load() {
		return false
	}
	if group := f.group.Load(); group == nil || group.Voters() <= f.expect/2 {
		return true
	}
	if f.alone.Swap(false) {
		if err := f.dir.EndFounding(); err != nil {
			f.log.Warn("cannot record that the restored cluster is complete; the next start tries again", "err", err)
		}
	}
	return false
}
