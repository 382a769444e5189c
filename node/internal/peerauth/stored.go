package peerauth

import (
	"log/slog"
	"slices"

	"github.com/trivetdb/trivet/transport"
)

// A Store is a store.Dir.
type Store interface {
	PeerSecrets() ([]string, error)
	SetPeerSecrets([]string) error
}

// load returns the stored secrets. If they cannot be read, it logs that and returns false. The node
// then relies on its configured passwords.
func load(store Store, log *slog.Logger) (secrets []transport.Secret, ok bool) {
	stored, err := store.PeerSecrets()
	if err != nil {
		log.Error("cannot read the secrets derived from earlier passwords; this node needs the cluster's current password", "err", err)
	}
	for _, s := range stored {
		secrets = append(secrets, transport.Secret(s))
	}
	return secrets, err == nil
}

func save(store Store, secrets []transport.Secret) error {
	var stored []string
	for _, s := range secrets {
		stored = append(stored, string(s))
	}
	return store.SetPeerSecrets(stored)
}

// Suspend is for a node that starts with --peer-auth mixed or off. It returns the derived secrets,
// which other members may still require. It also records that the port is open, because the others
// may have no secret by the time that this node derives one again.
func Suspend(store Store, log *slog.Logger) []transport.Secret {
	stored, _ := load(store, log)
	if len(stored) > 0 && !slices.Contains(stored, noPassword) {
		if err := save(store, append(stored, noPassword)); err != nil {
			log.Error("cannot save the secrets derived from passwords; check the disk", "err", err)
		}
	}
	return provable(stored)
}

// Forget is for a node that requires a peer secret or a certificate. It deletes the derived secrets.
func Forget(store Store, log *slog.Logger) {
	if stored, err := store.PeerSecrets(); err == nil && len(stored) == 0 {
		return
	}
	if err := save(store, nil); err != nil {
		log.Error("cannot delete the secrets derived from passwords; check the disk", "err", err)
	}
}
