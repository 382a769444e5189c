package membership

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"log/slog"
	"strings"

	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/node/store"
)

// RecoverName returns the node that a recovery token, NAME:WORD, is for.
func RecoverName(token string) (name string, ok bool) {
	name, word, ok := strings.Cut(token, ":")
	return name, ok && name != "" && word != ""
}

// A Recovery makes a node the only voter of a new cluster. That gets a new identity, so that nodes with
// data of the old one cannot connect.
type Recovery struct {
	Token   string
	Dir     *store.Dir
	Peers   *peer.Directory
	Members func() ([]peer.Member, error) // the nodes that may lead its cluster
	Rewrite func() error                  // replica.Recover
	Log     *slog.Logger
}

// Run recovers, if the token names this node and was not used before. Each step can be repeated after a crash.
//
// A token is also used up if the node is fresh or its cluster has a leader. Otherwise the node would leave that
// cluster at a later start.
func (r Recovery) Run() error {
	if name, ok := RecoverName(r.Token); !ok {
		return nil
	} else if own := r.Dir.Identity().Name; name != own {
		r.Log.Info("--recover names another node, so this one starts as usual", "recover", r.Token, "name", own)
		return nil
	}
	// The new identity ends in a hash of the token, so a node that has lost its disk since then knows it, too.
	old := r.Dir.Identity().Cluster
	switch used, err := r.Dir.RecoveredWith(r.Token); {
	case err != nil:
		return fmt.Errorf("read the tokens of earlier recoveries: %w", err)
	case used || strings.HasSuffix(old, shortHash(r.Token)):
		r.Log.Info("this recovery has already run; use a new token to run another", "recover", r.Token)
		return nil
	}
	switch fresh, err := r.Dir.Fresh(); {
	case err != nil:
		return err
	case fresh:
		r.Log.Warn("there is nothing to recover: the data directory is new", "recover", r.Token)
		return r.Dir.SetRecovered(r.Token)
	}
	if err := r.checkNoLeader(); err != nil {
		return err
	}
	if err := r.Rewrite(); err != nil {
		return fmt.Errorf("recover the cluster: %w", err)
	}
	if err := r.Dir.Recluster(shortHash(old+"\n"+r.Token) + shortHash(r.Token)); err != nil {
		return err
	}
	if err := r.Dir.SetRecovered(r.Token); err != nil {
		return fmt.Errorf("record the recovery: %w", err)
	}
	r.Log.Warn("recovered: this node is the only voter now; start the others with empty data directories",
		"recover", r.Token, "cluster", r.Dir.Identity().Cluster, "was", old)
	return nil
}

func (r Recovery) checkNoLeader() error {
	members, err := r.Members()
	if err != nil {
		return fmt.Errorf("look for a leader before the recovery: %w", err)
	}
	leaders := peer.Gather(string(r.Dir.RaftID()), members, func(m peer.Member) (string, bool) {
		s, err := r.Peers.Peek(context.Background(), m)
		return m.Name, err == nil && s.Role == "leader"
	})
	if len(leaders) == 0 {
		return nil
	}
	if err := r.Dir.SetRecovered(r.Token); err != nil {
		return fmt.Errorf("record the refused recovery: %w", err)
	}
	return fmt.Errorf("--recover is refused, because %s leads this node's cluster. Start this node again to rejoin it. "+
		"To recover anyway, stop the other nodes and use a new token", leaders[0])
}

func shortHash(s string) string {
	sum := sha256.Sum256([]byte(s))
	return hex.EncodeToString(sum[:4])
}
