package transport

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net"
	"syscall"
)

// The proof follows the offer and TLS, and the acceptor reads nothing else before. All parts have a
// fixed size, except for the address of up to 255 bytes:
//
//	dialer:   kindProof | length byte | address that was dialed | proof
//	acceptor: helloProved | proof                             or a refusal, or helloNoSecret
//
// A version without offers has no session, and exchanges nonces instead:
//
//	dialer:   kindProof | proofVersion | nonce
//	acceptor: helloChallenge | nonce                          or a refusal, or helloNoSecret
//	dialer:   length byte | address that was dialed | proof
//	acceptor: as above
//
// A proof is the HMAC-SHA256 of what both sides know about the connection (see talk.proof),
// with a key derived from the secret:
//
//   - The session or the nonces make a recorded proof useless, and the role a reflected one.
//   - The dialer proves itself first. So nobody can get a proof from a node by dialing it, to
//     guess a weak secret from. Gossip does offer that: it answers anybody with an error that
//     is encrypted with a key derived from the secret.
//   - The address stops a relay: a node that was tricked into dialing an attacker proves nothing
//     that another node would accept.
//   - A proof is valid for one TLS session only, so nobody can sit between the two ends.
const (
	kindProof    byte = 'P'
	proofVersion byte = 1
	nonceSize         = 32
)

// The roles, as they are hashed.
const (
	roleDialer   byte = 'd'
	roleAcceptor byte = 'a'
)

// bindingLabel names our use of TLS's exporter (RFC 5705).
const bindingLabel = "EXPORTER-trivet-peer-proof"

// A ProofError says that this node or the peer did not prove that it knows the cluster's
// secret.
type ProofError struct{ Reason string }

func (e *ProofError) Error() string { return e.Reason }

var (
	errHungUp      = &ProofError{"the peer closed the connection during authentication; it may have stopped, or be too old for a rolling upgrade: see docs/upgrading.md"}
	errNoSecret    = &ProofError{"the peer has no secret to authenticate with: give all nodes the same --peer-secret-file or, without one, the same password"}
	errNoProof     = &ProofError{"the peer did not authenticate; it may have no secret, or be too old for a rolling upgrade: see --peer-secret-file and docs/upgrading.md"}
	errWrongProof  = &ProofError{"the peer's proof is wrong: it knows none of this node's peer secrets; give all nodes the same secret"}
	errNotTaken    = &ProofError{"the peer rejected our proof of the peer secret; give all nodes the same secret"}
	errFalseAnswer = &ProofError{"the peer accepted our proof but sent a wrong one: it does not know the cluster's peer secret"}
	errNoPassword  = &ProofError{"this node has no peer secret, so peers must know its password: give all nodes the same password, the same version, and either the same peer secret or none"}
)

// refusal returns why a peer is refused, in the terms of the keyring.
func (k *keyring) refusal(why *ProofError) *ProofError {
	if k.derived {
		return errNoPassword
	}
	return why
}

// A talk is what both sides know about the connection, and sign.
type talk struct {
	dialer, acceptor nonce  // zero after an offer
	binding          []byte // to the TLS session, empty without TLS
	addr             string // that was dialed
}

func newNonce() (n nonce) {
	rand.Read(n[:])
	return n
}

// bindingOf returns bytes that both ends derive from the TLS session, and that differ for each
// session. They are empty without TLS.
func bindingOf(conn net.Conn) ([]byte, error) {
	s, ok := conn.(session)
	if !ok {
		return nil, nil
	}
	state := s.ConnectionState()
	return state.ExportKeyingMaterial(bindingLabel, nil, sha256.Size)
}

// proof returns the proof of one side.
func (t *talk) proof(key []byte, role byte) []byte {
	h := hmac.New(sha256.New, key)
	h.Write([]byte{proofVersion, role, byte(len(t.binding)), byte(len(t.addr))})
	h.Write(t.dialer[:])
	h.Write(t.acceptor[:])
	h.Write(t.binding)
	h.Write([]byte(t.addr))
	return h.Sum(nil)
}

// appendClaim appends the dialer's proof, with the address before it.
func (t *talk) appendClaim(b, key []byte) []byte {
	b = append(append(b, byte(len(t.addr))), t.addr...)
	return append(b, t.proof(key, roleDialer)...)
}

// checkAnswer reads what the acceptor says to the dialer's proof.
func (t *talk) checkAnswer(conn net.Conn, key []byte) error {
	if err := readStatus(conn, helloProved); err != nil {
		if refused := (*RefusedError)(nil); errors.As(err, &refused) {
			err = fmt.Errorf("%w: %w", errNotTaken, refused)
		}
		return err
	}
	var answer [sha256.Size]byte
	if _, err := io.ReadFull(conn, answer[:]); err != nil {
		return err
	}
	if !hmac.Equal(answer[:], t.proof(key, roleAcceptor)) {
		return errFalseAnswer
	}
	return nil
}

// proveByNonces is the dialer's side of the exchange with nonces. If start is an offer, key may be nil,
// and the error errAccepted.
func proveByNonces(conn net.Conn, addr string, key []byte, start nonce) (err error) {
	t := talk{dialer: start, addr: addr}
	if t.binding, err = bindingOf(conn); err != nil {
		return err
	}
	if _, err := conn.Write(append([]byte{kindProof, proofVersion}, t.dialer[:]...)); err != nil {
		return err
	}
	if err := readStatus(conn, helloChallenge); err != nil {
		// A version without proofs hangs up on the first byte.
		if errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) {
			return errHungUp
		}
		return err
	}
	if _, err := io.ReadFull(conn, t.acceptor[:]); err != nil {
		return err
	}
	if key == nil {
		return errNeedsProof
	}
	if _, err := conn.Write(t.appendClaim(nil, key)); err != nil {
		return err
	}
	return t.checkAnswer(conn, key)
}

// readProofStart returns the dialer's nonce. The first byte has been read.
func readProofStart(conn net.Conn) (nonce, error) {
	var start [1 + nonceSize]byte
	if _, err := io.ReadFull(conn, start[:]); err != nil {
		return nonce{}, err
	}
	if start[0] != proofVersion {
		return nonce{}, refuse(conn, fmt.Errorf("this node uses version %d of peer authentication, not %d; upgrade the older node", proofVersion, start[0]))
	}
	return nonce(start[1:]), nil
}

// challenge is the acceptor's side of the exchange with nonces, after the dialer's. See checkProof for the result.
func (m *Mux) challenge(conn net.Conn, start nonce) (proved bool, err error) {
	if len(m.opts.Secrets.current().keys) == 0 {
		_, err := conn.Write([]byte{helloNoSecret})
		return false, err
	}
	t := talk{dialer: start, acceptor: newNonce()}
	if _, err := conn.Write(append([]byte{helloChallenge}, t.acceptor[:]...)); err != nil {
		return false, err
	}
	return m.checkProof(conn, t)
}

// checkProof reads the dialer's proof and answers it. If the secrets are optional and the dialer shares
// none, it returns false and no error, and the dialer decides whether to go on.
func (m *Mux) checkProof(conn net.Conn, t talk) (proved bool, err error) {
	ring := m.opts.Secrets.current()
	if t.binding, err = bindingOf(conn); err != nil {
		return false, err
	}
	if t.binding == nil && t.acceptor == (nonce{}) { // nothing would be fresh
		return false, refuse(conn, errors.New("a proof after an offer needs TLS"))
	}
	if t.addr, err = readText(conn); err != nil {
		return false, err
	}
	var said [sha256.Size]byte
	if _, err := io.ReadFull(conn, said[:]); err != nil {
		return false, err
	}
	var key []byte
	for _, k := range ring.keys {
		if hmac.Equal(said[:], t.proof(k, roleDialer)) {
			key = k
		}
	}
	switch {
	case key == nil && (ring.optional || len(ring.keys) == 0):
		_, err := conn.Write([]byte{helloNoSecret})
		return false, err
	case key == nil:
		return false, refuse(conn, ring.refusal(errWrongProof))
	case !m.opts.Self(t.addr):
		return false, refuse(conn, fmt.Errorf("this node is not at %s", t.addr))
	}
	_, err = conn.Write(append([]byte{helloProved}, t.proof(key, roleAcceptor)...))
	return true, err
}
