package node

import (
	"errors"
	"fmt"
	"io"

	"github.com/trivetdb/trivet/node/internal/consensus"
	"github.com/trivetdb/trivet/node/internal/replica"
	"github.com/trivetdb/trivet/node/internal/store"
)

// openDir opens the data directory. If the cluster has lost entries that this node knows were committed, it first
// keeps its data as a backup, and then goes on without them.
func (n *Node) openDir(opts store.Options) (*store.Dir, error) {
	dir, err := store.Open(opts)
	if err != nil || !dir.Forked() {
		return dir, err
	}
	path, err := n.keepDropped(dir)
	if err != nil {
		err = fmt.Errorf("the cluster has lost committed writes that this node has, and it cannot keep them as a backup: %w. "+
			"If space is short, enlarge the volume, or move older dropped-*.backup files out of %s. To give the writes up, start the node with an empty data directory",
			err, opts.Path)
	}
	if err := errors.Join(err, dir.Close()); err != nil {
		return nil, err
	}
	n.cfg.Log.Error("the cluster has lost committed writes; this node has kept its data as a backup, and rejoins with the leader's. "+
		"Restore what you need, then delete the file", "backup", path)
	return store.Open(opts)
}

// keepDropped writes the backup from the whole log, since a follower learns late that its last entries are committed.
func (n *Node) keepDropped(dir *store.Dir) (path string, err error) {
	state, err := replica.Replay(replica.Config{
		Consensus: consensus.Config{Dir: dir}, SkipEntries: n.cfg.SkipEntries, Memory: n.cfg.dataMemory(), Views: n.views,
	})
	if err != nil {
		return "", err
	}
	defer state.Release()
	state.Detach()
	header, err := backupHeader(dir, n.cfg.Version, state).Append(nil)
	if err != nil {
		return "", err
	}
	return dir.KeepDropped(func(w io.Writer) error {
		if _, err := w.Write(header); err != nil {
			return err
		}
		return state.Encode(w)
	})
}
