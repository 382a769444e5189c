package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/trivetdb/trivet/node/internal/peerauth"
	"github.com/trivetdb/trivet/node/internal/store"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/node/textfile"
	"github.com/trivetdb/trivet/transport"
)

// The values of Config.PeerAuth.
const (
	// AuthRequired has both sides of every connection between nodes prove that they know a
	// secret. A node may do without one only on loopback, and then derives it from the password.
	AuthRequired = "required"
	// AuthMixed proves it to nodes that ask for it, and accepts nodes that prove nothing. It
	// is for the time in which a cluster gets its first secret, node by node.
	AuthMixed = "mixed"
	// AuthOff has no secret: whoever reaches the peer port counts as a node.
	AuthOff = "off"
)

// NewSecret returns a random secret for the nodes of a cluster.
func NewSecret() string { return string(transport.NewSecret()) }

// openSecrets reads the secrets. The error also says where one is missing, or given but not
// wanted.
func (f *files) openSecrets(c *Config) (err error) {
	given := c.PeerSecret != "" || c.PeerSecretFile != ""
	switch {
	case c.PeerAuth == AuthOff && given:
		return errors.New("off conflicts with the peer secret: remove one of them")
	case c.PeerAuth == AuthMixed && !given:
		return errors.New("mixed needs peer-secret-file or peer-secret")
	case c.PeerSecret != "" && c.PeerSecretFile != "":
		return errors.New("give peer-secret or peer-secret-file, not both")
	case c.PeerAuth == AuthRequired && !given:
		open := ""
		for _, a := range []string{c.Gossip, c.Peer} {
			if !loopback(a) && !c.onLoopback {
				open = a
			}
		}
		if open != "" {
			return fmt.Errorf("other machines can reach %s, and there is no secret that peers must know; "+
				"make one with: trivet secret > FILE; give the same to all nodes with --peer-secret-file FILE (or TRIVET_PEER_SECRET); "+
				"or accept any peer, with --peer-auth off", open)
		}
	case given:
		if f.said, err = readSecrets(c); err != nil {
			return err
		}
		f.secrets = transport.NewSecrets(f.said)
		f.gossip = peerauth.GossipKeys(f.said)
	}
	return nil
}

func readSecrets(c *Config) ([]transport.Secret, error) {
	text, name := []byte(c.PeerSecret), "peer-secret"
	if c.PeerSecretFile != "" {
		var err error
		if text, err = textfile.Read(c.PeerSecretFile); err != nil {
			return nil, err
		}
		name = c.PeerSecretFile
	}
	secrets, err := transport.ParseSecrets(string(text))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	if c.PeerSecretFile != "" && slices.ContainsFunc(secrets, func(s transport.Secret) bool { return textfile.IsVariable(string(s)) }) {
		return nil, errVariable(name, "TRIVET_PEER_SECRET")
	}
	return secrets, nil
}

// openPeerAuth returns the secrets of the peer port, or nil. If they come from passwords, it also
// returns the keyring that maintains them.
func openPeerAuth(c *Config, dir *store.Dir) (*transport.Secrets, *peerauth.Keyring) {
	f := c.files
	switch {
	case c.PeerAuth != AuthRequired:
		// Members that have not been restarted yet still ask for the derived secrets.
		f.derived = peerauth.Suspend(dir, c.Log)
		if f.secrets != nil {
			f.secrets.Set(slices.Concat(f.said, f.derived))
			return f.secrets, nil
		}
		if len(f.derived) == 0 {
			return nil, nil
		}
		secrets := &transport.Secrets{}
		secrets.SetDerived(f.derived, true)
		return secrets, nil
	case f.secrets != nil || f.peers != nil:
		peerauth.Forget(dir, c.Log)
		return f.secrets, nil
	}
	keyring := peerauth.Open(peerauth.Config{
		Store: dir, Log: c.Log, Hashes: configuredHashes(f.passwords, f.users),
		Member: dir.Identity().Cluster != "",
	})
	return keyring.Secrets(), keyring
}

// configuredHashes returns the hashes of the passwords that protect the peer port and that a node
// knows before it has joined a cluster.
func configuredHashes(p passwords, file usersFile) []string {
	return slices.Concat(p.hashes(), peerauth.HashesOf(file.users))
}

// loopback reports whether an address can be reached from this machine only.
func loopback(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return false
	}
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback()
}

// warnOfOpenPeerPort logs a warning every hour for as long as peers need not prove anything.
func warnOfOpenPeerPort(c *Config, tasks *task.Group) {
	if c.PeerAuth == AuthRequired {
		return
	}
	warn := func(context.Context) {
		if c.PeerAuth == AuthMixed {
			c.Log.Warn("peers without the secret are accepted; once all nodes have it, restart them with --peer-auth required")
		} else {
			c.Log.Warn("anyone who can reach the peer port can read, write and remove members: --peer-auth is off", "peer", c.Peer)
		}
	}
	warn(tasks.Context())
	tasks.Every(time.Hour, warn)
}
