package node

import (
	"errors"
	"fmt"
	"net"
	"syscall"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/backup"
	"github.com/trivetdb/trivet/node/internal/membership"
	"github.com/trivetdb/trivet/node/internal/store"
)

// Founded describes the first state of a new cluster.
type Founded struct {
	Keys    int
	LeftOut []string // users of the data
}

// Found fills the unused data directory of a validated configuration with the data that load returns, which it must
// read with the given Opener. They go straight into the node's own files, so the disk holds them only once. Afterwards
// the node is the only voter of a new cluster, which others can join.
func Found(cfg Config, users acl.Import, load func(backup.Opener) (backup.Data, error)) (done Founded, err error) {
	dir, err := store.Open(store.Options{
		Path: cfg.DataDir, Name: cfg.Name, Log: cfg.Log, LogStore: cfg.LogStore, Now: time.Now(), Files: cfg.Files,
		Host: cfg.Host, Version: cfg.Version, NewestLevel: cfg.newestLevel(), Memory: cfg.dataMemory(),
	})
	if err != nil {
		return done, err
	}
	defer func() { err = errors.Join(explainFounding(err, &cfg), dir.Close()) }()
	switch unused, err := dir.Unused(); {
	case err != nil:
		return done, err
	case !unused:
		return done, fmt.Errorf("data directory %s is in use by a cluster, and nothing was changed: restore into an empty one", cfg.DataDir)
	}
	if err := dir.BeginFounding(); err != nil {
		return done, err
	}
	data, err := load(backup.Into(cfg.DataDir, dir.Cold(), fsm.RestorablePinned(int(cfg.dataMemory())), catalogKeys()))
	if err != nil {
		return done, err
	}
	done, err = saveFirstState(&cfg, dir, data, users)
	if err != nil && dir.NewestSnapshot().Index == 0 {
		err = errors.Join(err, data.Close())
	}
	return done, err
}

func saveFirstState(cfg *Config, dir *store.Dir, data backup.Data, asked acl.Import) (Founded, error) {
	peer, err := net.ResolveTCPAddr("tcp", cfg.Peer)
	if err != nil {
		return Founded{}, err
	}
	policy := importPolicy{cfg: cfg}
	users := policy.grant(asked)
	first, err := data.FirstSnapshot(users)
	if err != nil {
		return Founded{}, err
	}
	defer first.Release()
	if policy.exposes(acl.NewUsers(), first.Before, users) {
		return Founded{}, fmt.Errorf("%s, with --restore-users", spec.ErrorID("users-exposed").Text())
	}
	if first.Level() > cfg.maxLevel() {
		return Founded{}, fmt.Errorf("the data are of level %d, and a level cannot be lowered: remove --max-level", first.Level())
	}
	err = dir.Found(store.Founding{
		Cluster: membership.NewClusterID(), Addr: cfg.advertised(cfg.Peer, peer), Index: first.Index(), Level: first.Level(), Write: first.Write,
	})
	return Founded{first.Keys(), usersLeftOut(acl.NewUsers(), first.Before, users)}, err
}

// explainFounding says what to do if the data do not fit.
func explainFounding(err error, cfg *Config) error {
	switch {
	case errors.Is(err, fsm.ErrTooMuchPinned):
		return fmt.Errorf("the pinned data, such as keys and sorted sets, need more than the %d MiB that a node with %d MiB of memory has for them: give the nodes more",
			fsm.RestorablePinned(int(cfg.dataMemory()))>>20, cfg.dataMemory()>>20)
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		return fmt.Errorf("the data do not fit into %s: give the nodes larger volumes, of at least 2 GiB and 1.25 times the size of a backup: %w", cfg.DataDir, err)
	}
	return err
}
