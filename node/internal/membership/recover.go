package membership

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"log/slog"
	"strings"

	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/node/internal/store"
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
	Members func() ([]peer.Member, error) // the stored members, and as non-voters the others that gossip finds
	Rewrite func() error                  // replica.Recover
	Log     *slog.Logger
}

// Run recovers, if the token names this node and was not used before. Each step can be repeated after a crash.
//
// A token is also used up if the node is fresh or the recovery is refused. Otherwise the node would leave its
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
		r.Log.Info("this recovery has already run, or was refused; use a new token to run another", "recover", r.Token)
		return nil
	}
	switch fresh, err := r.Dir.Fresh(); {
	case err != nil:
		return err
	case fresh:
		r.Log.Warn("there is nothing to recover: the data directory is new", "recover", r.Token)
		return r.Dir.SetRecovered(r.Token)
	}
	if err := r.checkNeeded(); err != nil {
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

// checkNeeded refuses a recovery that would split the cluster, or lose entries that another node has.
func (r Recovery) checkNeeded() error {
	members, err := r.Members()
	if err != nil {
		return fmt.Errorf("look for other members before the recovery: %w", err)
	}
	term, index, err := r.Dir.LastEntry()
	if err != nil {
		return fmt.Errorf("read the end of the log: %w", err)
	}
	own := peer.Status{LastTerm: term, LastIndex: index}
	own.ID = string(r.Dir.RaftID())
	answers := peer.Gather(own.ID, members, func(m peer.Member) (peer.Status, bool) {
		if m.Addr == "" {
			return peer.Status{}, false
		}
		s, err := r.Peers.Peek(context.Background(), m)
		return s, err == nil
	})
	why := objection(own, members, answers)
	if why == "" {
		return nil
	}
	if err := r.Dir.SetRecovered(r.Token); err != nil {
		return fmt.Errorf("record the refused recovery: %w", err)
	}
	return fmt.Errorf("--recover is refused, because %s. "+
		"If this node is a copy, give it a --join that names no other node, and a new token. If it is to replace its cluster, stop the other nodes and use a new token", why)
}

// objection returns why a node must not be recovered and what to do instead, or "".
func objection(own peer.Status, members []peer.Member, answers []peer.Status) string {
	running := map[string]bool{own.ID: true}
	newest := own
	for _, s := range answers {
		if s.Role == "leader" {
			return s.Name + " leads this node's cluster. Start this node again to rejoin it"
		}
		running[s.ID] = true
		newer := cmp.Or(cmp.Compare(s.LastTerm, newest.LastTerm), cmp.Compare(s.LastIndex, newest.LastIndex)) > 0
		if newer && !s.Damaged { // a damaged node cannot be recovered
			newest = s
		}
	}
	voters, present := peer.CountVoters(members, func(m peer.Member) bool { return running[m.ID] })
	var reasons []string
	if voters > 1 && present > voters/2 {
		reasons = append(reasons, fmt.Sprintf("%d of the %d voters are running, which is a quorum. Start this node again to rejoin them", present, voters))
	}
	if newest.ID != own.ID {
		reasons = append(reasons, newest.Name+" has newer data, which would be lost. If a node must be recovered, choose that one")
	}
	return strings.Join(reasons, ". Also, ")
}

func shortHash(s string) string {
	sum := sha256.Sum256([]byte(s))
	return hex.EncodeToString(sum[:4])
}
