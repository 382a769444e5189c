package transport

import (
	"cmp"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"math/big"
	"net"
)

// A session is a TLS connection between nodes.
type session struct {
	*tls.Conn
	records *corkedConn
}

// newSession begins TLS as side, which is tls.Client or tls.Server.
func newSession(side func(net.Conn, *tls.Config) *tls.Conn, conn net.Conn, config *tls.Config) session {
	records := &corkedConn{Conn: conn}
	return session{side(records, config), records}
}

// maxRecord is the most that a TLS record holds.
const maxRecord = 16 << 10

// Write sends a long message with fewer system calls than TLS, which makes one for each record.
func (s session) Write(b []byte) (int, error) {
	if len(b) <= maxRecord {
		return s.Conn.Write(b)
	}
	s.records.cork()
	n, err := s.Conn.Write(b)
	return n, cmp.Or(err, s.records.flush())
}

// tryWriter is TryWriter for a session, and for a message in one piece of less than corkSize. A message cannot be taken back once it is
// encrypted. So it counts as sent, and a goroutine sends the part that the kernel has no room for.
func (s session) tryWriter() func([][]byte) (int, error) {
	raw := TryWriter(s.records.Conn)
	if raw == nil {
		return nil
	}
	one := make([][]byte, 1)
	try := func(b []byte) (int, error) {
		one[0] = b
		return raw(one)
	}
	return func(message [][]byte) (int, error) {
		if !s.records.idle() {
			return 0, nil
		}
		s.records.cork()
		n, err := s.Conn.Write(message[0])
		if err != nil {
			return 0, err
		}
		left, err := s.records.tryFlush(try)
		if err != nil {
			return 0, err
		}
		if left > 0 {
			go s.finish()
		}
		return n, nil
	}
}

// finish sends what a tryWriter has left.
func (s session) finish() {
	if s.records.drain() != nil {
		s.Close()
	}
}

// Close closes the connection at once. TLS would first try to send an alert, for up to five
// seconds, to a peer that may be dead.
func (s session) Close() error { return s.NetConn().Close() }

// anonymousClient begins TLS without checking the server's certificate. The proof of the secret,
// which is valid for this session only, authenticates both ends instead.
func anonymousClient(conn net.Conn) session {
	return newSession(tls.Client, conn, &tls.Config{MinVersion: tls.VersionTLS13, InsecureSkipVerify: true, DynamicRecordSizingDisabled: true})
}

// newAnonymousServer returns the configuration for the other end. Its key is random: one that came
// from the secret would let anybody who dials guess the secret offline.
func newAnonymousServer() (*tls.Config, error) {
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("make a TLS key: %w", err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	if err != nil {
		return nil, fmt.Errorf("make a TLS certificate: %w", err)
	}
	return &tls.Config{
		MinVersion:                  tls.VersionTLS13,
		Certificates:                []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: private}},
		SessionTicketsDisabled:      true,
		DynamicRecordSizingDisabled: true,
	}, nil
}
