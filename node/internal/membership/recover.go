package membership

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"log/slog"
	"strings"

	"github.com/trivetdb/trivet/node/store"
)

// RecoverName returns the node that a recovery token, NAME:WORD, is for.
func RecoverName(token string) (name string, ok bool) {
	name, word, ok := strings.Cut(token, ":")
	return name, ok && name != "" && word != ""
}

// Recover makes this node the only voter of a new cluster, if the token names it and was not used
// before. Rewrite is replica.Recover. The cluster gets a new identity, so that nodes with data of
// the old one cannot connect.
//
// Each step can be repeated after a crash, and the token is saved last. A fresh node only saves it,
// so that it does not later leave the cluster that it joins.
func Recover(dir *store.Dir, token string, rewrite func() error, log *slog.Logger) error {
	if name, ok := RecoverName(token); !ok || name != dir.Identity().Name {
		return nil
	}
	switch before, err := dir.Recovered(); {
	case err != nil:
		return fmt.Errorf("read the token of the last recovery: %w", err)
	case before == token:
		log.Info("this recovery has already run; use a new token to run another", "recover", token)
		return nil
	}
	switch fresh, err := dir.Fresh(); {
	case err != nil:
		return err
	case fresh:
		log.Warn("there is nothing to recover: the data directory is new", "recover", token)
		return dir.SetRecovered(token)
	}
	if err := rewrite(); err != nil {
		return fmt.Errorf("recover the cluster: %w", err)
	}
	old := dir.Identity().Cluster
	sum := sha256.Sum256([]byte(old + "\n" + token))
	if err := dir.Recluster(hex.EncodeToString(sum[:8])); err != nil {
		return err
	}
	if err := dir.SetRecovered(token); err != nil {
		return fmt.Errorf("record the recovery: %w", err)
	}
	log.Warn("recovered: this node is the only voter now; start the others with empty data directories",
		"recover", token, "cluster", dir.Identity().Cluster, "was", old)
	return nil
}
