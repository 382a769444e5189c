package peerauth

import (
	"slices"

	"github.com/trivetdb/trivet/transport"
)

// maxPrevious limits the secrets that are kept for members that lag behind. The oldest ones stay,
// because a member that is down knows only those.
const maxPrevious = 8

// A ring is the secrets that a node accepts. It never changes: its methods return new ones.
// Either list may contain noPassword.
type ring struct {
	current  []transport.Secret // from the passwords in effect
	previous []transport.Secret // from earlier ones, oldest first
}

// all returns the secrets that other members are most likely to know first.
func (r ring) all() []transport.Secret { return slices.Concat(r.previous, r.current) }

// open reports whether peers need not prove anything.
func (r ring) open() bool { return slices.Contains(r.all(), noPassword) }

// with returns the ring with other current secrets. It still accepts all that r accepts.
func (r ring) with(current []transport.Secret) ring {
	next := ring{current: current}
	for _, s := range r.all() {
		if !slices.Contains(next.all(), s) && (len(next.previous) < maxPrevious || s == noPassword) {
			next.previous = append(next.previous, s)
		}
	}
	return next
}

// opened returns the ring that also accepts peers without a proof.
func (r ring) opened() ring {
	if r.open() {
		return r
	}
	return ring{current: r.current, previous: append([]transport.Secret{noPassword}, r.previous...)}
}

func (r ring) equal(other ring) bool {
	return slices.Equal(r.current, other.current) && slices.Equal(r.previous, other.previous)
}

// provable returns the secrets without noPassword.
func provable(secrets []transport.Secret) []transport.Secret {
	return slices.DeleteFunc(slices.Clone(secrets), func(s transport.Secret) bool { return s == noPassword })
}

// gossipKeys returns the keys of the ring. The first, which encrypts, comes from a current secret,
// because a node that joins knows no other.
func (r ring) gossipKeys() [][]byte {
	return GossipKeys(provable(slices.Concat(r.current, r.previous)))
}

// GossipKeys derives a key for gossip from each secret.
func GossipKeys(secrets []transport.Secret) (keys [][]byte) {
	for _, s := range secrets {
		keys = append(keys, s.Key("gossip"))
	}
	return keys
}
