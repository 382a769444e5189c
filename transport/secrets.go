package transport

import (
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
)

// Bounds for the length of a secret, in bytes, and for their number: a wrong proof is compared
// with all of them.
const (
	minSecret  = 16
	maxSecret  = 1024
	maxSecrets = 8
)

// A Secret is shared by the nodes of a cluster.
type Secret string

// NewSecret returns a random secret.
func NewSecret() Secret {
	var b [32]byte
	rand.Read(b[:])
	return Secret(base64.StdEncoding.EncodeToString(b[:]))
}

// Key derives a key of 32 bytes for one purpose. It reveals neither the secret nor the keys for
// other purposes.
func (s Secret) Key(purpose string) []byte {
	key, err := hkdf.Key(sha256.New, []byte(s), nil, "trivet "+purpose, sha256.Size)
	if err != nil {
		panic(err) // a length that HKDF cannot give: the constant above is wrong
	}
	return key
}

// String keeps a secret out of logs and error texts.
func (Secret) String() string { return "(secret)" }

// ParseSecrets parses secrets, one per line. A node tries them in order and accepts all
// of them. Empty lines and lines that begin with # are skipped. The error lists all faults and
// contains no secret.
func ParseSecrets(text string) (secrets []Secret, err error) {
	var faults []error
	number := 0
	for line := range strings.Lines(text) {
		number++
		line = strings.TrimSpace(line)
		switch {
		case line == "" || line[0] == '#':
		case len(line) < minSecret || len(line) > maxSecret:
			faults = append(faults, fmt.Errorf("line %d is a secret of %d characters: use %d to %d", number, len(line), minSecret, maxSecret))
		case !slices.Contains(secrets, Secret(line)):
			secrets = append(secrets, Secret(line))
		}
	}
	if secrets == nil && faults == nil {
		faults = append(faults, errors.New("no secret in it; make one with: trivet secret"))
	}
	if len(secrets) > maxSecrets {
		faults = append(faults, fmt.Errorf("%d secrets: use up to %d", len(secrets), maxSecrets))
	}
	return secrets, errors.Join(faults...)
}

// Secrets are the secrets in use, which can be replaced at any time. All methods may be called
// concurrently.
type Secrets struct {
	ring atomic.Pointer[keyring]
	mu   sync.Mutex // guards changes of ring, and its unproved
}

// A keyring is the keys of proofs, in the order of the secrets.
type keyring struct {
	keys     [][]byte
	derived  bool // from passwords, which error messages then name
	optional bool // see SetDerived

	unproved map[net.Conn]struct{} // accepted without a proof while the ring was optional
}

func proofKeys(secrets []Secret) (keys [][]byte) {
	for _, secret := range secrets {
		keys = append(keys, secret.Key("peer proof"))
	}
	return keys
}

// NewSecrets returns Secrets. There must be at least one.
func NewSecrets(secrets []Secret) *Secrets {
	s := &Secrets{}
	s.Set(secrets)
	return s
}

// Set replaces the secrets for new connections. Connections that exist stay.
func (s *Secrets) Set(secrets []Secret) { s.replace(&keyring{keys: proofKeys(secrets)}) }

// SetDerived replaces the secrets with ones that come from passwords. If optional is true, there
// may be none, and the node also talks to peers that share none of them. The connections that it
// accepts that way are closed once the secrets are no longer optional.
func (s *Secrets) SetDerived(secrets []Secret, optional bool) {
	s.replace(&keyring{keys: proofKeys(secrets), derived: true, optional: optional})
}

func (s *Secrets) replace(ring *keyring) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch old := s.ring.Swap(ring); {
	case old == nil:
	case ring.optional:
		ring.unproved = old.unproved
	default:
		for conn := range old.unproved {
			conn.Close()
		}
	}
}

// current returns the keyring in use. Nil Secrets have an empty, optional one.
func (s *Secrets) current() *keyring {
	if s == nil {
		return &keyring{optional: true}
	}
	return s.ring.Load()
}

// tolerate reports whether a connection may go on without a proof. If so, it is closed when that
// changes, unless forget is called first.
func (s *Secrets) tolerate(conn net.Conn) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	ring := s.ring.Load()
	if !ring.optional {
		return false
	}
	if ring.unproved == nil {
		ring.unproved = map[net.Conn]struct{}{}
	}
	ring.unproved[conn] = struct{}{}
	return true
}

// forget undoes tolerate for a connection that has ended.
func (s *Secrets) forget(conn net.Conn) {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.ring.Load().unproved, conn)
}

// A toleratedConn is a stream without a proof. Its owner closes it, which the Secrets must learn.
type toleratedConn struct {
	net.Conn
	forget func()
}

func (c toleratedConn) Close() error {
	c.forget()
	return c.Conn.Close()
}
