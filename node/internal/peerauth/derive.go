package peerauth

import (
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/hex"
	"slices"

	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/transport"
)

// The parameters of the derivation are part of the protocol between versions.
const (
	salt       = "trivet peer secret from a password"
	iterations = 100_000
)

// maxPasswords limits how many passwords yield secrets. Each costs a derivation at startup, and
// may cost a connection attempt.
const maxPasswords = 8

// noPassword stands for a node that has no password, and so for peers that prove nothing.
const noPassword transport.Secret = ""

// HashesOf returns the password hashes that may admit a node: those of the users who may do
// everything, because a peer can too. If there are none, any user's password is better than an open
// port. It returns nil if users is nil, or if clients may do everything without a password.
func HashesOf(users *acl.Users) []string {
	if users == nil || unprotected(users) {
		return nil
	}
	var admins, others []string
	for _, name := range users.Names() {
		switch u := users.Get(name); {
		case !u.Enabled:
		case u.Everything() && name == acl.Default:
			admins = slices.Concat(u.Passwords, admins)
		case u.Everything():
			admins = append(admins, u.Passwords...)
		default:
			others = append(others, u.Passwords...)
		}
	}
	if len(admins) > 0 {
		return admins
	}
	return others
}

// unprotected reports whether a client without a password may do all that a peer can.
func unprotected(users *acl.Users) bool {
	u := users.Get(acl.Default)
	return u.Open() && u.Everything()
}

// A deriver turns password hashes into secrets. It caches the last results, since the derivation
// is slow on purpose.
type deriver struct{ cache map[string]transport.Secret }

func (d *deriver) derive(hashes []string) (secrets []transport.Secret) {
	next := map[string]transport.Secret{}
	for _, hash := range hashes {
		if _, seen := next[hash]; seen || len(next) == maxPasswords {
			continue
		}
		secret, ok := d.cache[hash]
		if !ok {
			key, err := pbkdf2.Key(sha256.New, hash, []byte(salt), iterations, sha256.Size)
			if err != nil {
				panic(err) // only the constants above can cause it
			}
			secret = transport.Secret(hex.EncodeToString(key))
		}
		next[hash] = secret
		secrets = append(secrets, secret)
	}
	d.cache = next
	return secrets
}

// fingerprints lets two nodes compare their secrets without sending them.
func fingerprints(secrets []transport.Secret) (prints []string) {
	for _, s := range secrets {
		prints = append(prints, hex.EncodeToString(s.Key("fingerprint")))
	}
	return prints
}
