package transport

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"
)

// recheck is how often, at most, the files of a [Certificates] are read.
const recheck = time.Second

// Certificates are a node's certificate and key, and the authority that verifies peers. The
// files are read again at handshakes, at most once a second, so that a rotation needs no
// restart. A peer's certificate must allow both server and client use, as every node dials and
// accepts.
//
// All methods may be called concurrently.
type Certificates struct {
	files  [3]string // certificate, key, and authority or ""
	oldest uint16    // the minimum version of TLS
	auth   tls.ClientAuthType

	mu       sync.Mutex // guards what follows
	identity *identity  // the newest valid one
	checked  time.Time
	err      error // of the last read of the files
}

// An identity is the parsed content of the three files. It never changes.
type identity struct {
	content   [3][]byte
	cert      tls.Certificate
	authority *x509.CertPool
	server    *tls.Config
}

// LoadCertificates reads a certificate chain, its key and the authority's certificates, all in
// PEM, for mutual TLS 1.3 between nodes. The error names all files that cannot be used.
func LoadCertificates(certFile, keyFile, caFile string) (*Certificates, error) {
	c := &Certificates{
		files: [3]string{certFile, keyFile, caFile}, oldest: tls.VersionTLS13, auth: tls.RequireAndVerifyClientCert,
	}
	return c.opened()
}

// LoadServerCertificates is LoadCertificates for clients. It also allows TLS 1.2, for older
// libraries. auth says whether clients need a certificate. If not, caFile may be empty.
func LoadServerCertificates(certFile, keyFile, caFile string, auth tls.ClientAuthType) (*Certificates, error) {
	c := &Certificates{files: [3]string{certFile, keyFile, caFile}, oldest: tls.VersionTLS12, auth: auth}
	return c.opened()
}

func (c *Certificates) opened() (*Certificates, error) {
	if err := c.Err(); err != nil {
		return nil, err
	}
	return c, nil
}

// Err returns why the files could not be used when they were last read, or nil. Until they are
// repaired the last valid ones stay in use.
func (c *Certificates) Err() error {
	c.current()
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.err
}

// Leaf returns the node's own certificate in use.
func (c *Certificates) Leaf() *x509.Certificate { return c.current().cert.Leaf }

// ServerConfig returns the configuration of a listener.
func (c *Certificates) ServerConfig() *tls.Config {
	return &tls.Config{
		MinVersion: c.oldest,
		ClientAuth: c.auth,
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
			id := c.current()
			if id == nil {
				return nil, errNoIdentity
			}
			return id.server, nil
		},
	}
}

// ClientConfig returns the configuration for a connection to serverName, a host name or IP
// address, which the server's certificate must be valid for.
func (c *Certificates) ClientConfig(serverName string) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13,
		ServerName: serverName,
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			id := c.current()
			if id == nil {
				return nil, errNoIdentity
			}
			return &id.cert, nil
		},
		// VerifyConnection does the verification instead: the built-in one has a fixed
		// authority, but the file may change.
		InsecureSkipVerify: true,
		VerifyConnection: func(state tls.ConnectionState) error {
			return c.verifyServer(state, serverName)
		},
	}
}

var errNoIdentity = errors.New("no certificates loaded")

// verifyServer does what crypto/tls would do by itself, with the authority as it is now.
func (c *Certificates) verifyServer(state tls.ConnectionState, name string) error {
	id := c.current()
	if id == nil {
		return errNoIdentity
	}
	if name == "" {
		return errors.New("no server name to verify") // Verify would accept any
	}
	if len(state.PeerCertificates) == 0 {
		return errors.New("the server sent no certificate")
	}
	between := x509.NewCertPool()
	for _, cert := range state.PeerCertificates[1:] {
		between.AddCert(cert)
	}
	_, err := state.PeerCertificates[0].Verify(x509.VerifyOptions{
		DNSName:       name,
		Roots:         id.authority,
		Intermediates: between,
		KeyUsages:     []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	})
	return err
}

// current returns the newest valid identity, or nil if there never was one. It reads the files
// again if it is time, and compares their contents: Kubernetes swaps mounted secrets by a
// symbolic link, and file times are too coarse.
func (c *Certificates) current() *identity {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	if !c.checked.IsZero() && now.Sub(c.checked) < recheck {
		return c.identity
	}
	c.checked = now
	id, err := c.load()
	c.err = err
	if err == nil {
		c.identity = id
	}
	return c.identity
}

// load reads the files, and returns the identity in use if they have not changed. The caller
// holds mu.
func (c *Certificates) load() (*identity, error) {
	id := &identity{}
	same := c.identity != nil
	var faults []error
	for i, file := range c.files {
		if file == "" {
			continue
		}
		content, err := os.ReadFile(file)
		if err != nil {
			faults = append(faults, fmt.Errorf("load certificates: %w", err))
			continue
		}
		// A byte order mark would hide the first PEM block.
		content = bytes.TrimPrefix(content, []byte("\ufeff"))
		id.content[i] = content
		same = same && bytes.Equal(content, c.identity.content[i])
	}
	if same && faults == nil {
		return c.identity, nil
	}
	var err error
	if id.content[0] != nil && id.content[1] != nil {
		if id.cert, err = tls.X509KeyPair(id.content[0], id.content[1]); err != nil {
			faults = append(faults, fmt.Errorf("load certificate %s with key %s: %w", c.files[0], c.files[1], err))
		}
	}
	if id.content[2] != nil {
		id.authority = x509.NewCertPool()
		if !id.authority.AppendCertsFromPEM(id.content[2]) {
			faults = append(faults, fmt.Errorf("load CA certificate %s: no certificate in it", c.files[2]))
		}
	}
	if faults != nil {
		return nil, errors.Join(faults...)
	}
	id.server = &tls.Config{
		MinVersion:   c.oldest,
		Certificates: []tls.Certificate{id.cert},
		ClientAuth:   c.auth,
		ClientCAs:    id.authority,
		// A resumed session would not be verified against a new authority.
		SessionTicketsDisabled: c.auth != tls.NoClientCert,
		// A write of up to 16 KiB is one record, so a server knows which replies a client can decrypt.
		DynamicRecordSizingDisabled: true,
	}
	return id, nil
}
