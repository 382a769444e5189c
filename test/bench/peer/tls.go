package peer

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/trivetdb/trivet/test/bench/load"
)

// issue makes a self-signed certificate for the server, which Dial then trusts. It returns the flags that name its files,
// which are the same for trivet and Redis.
func (s *Server) issue(ctx context.Context) ([]string, error) {
	cert, key := filepath.Join(s.dir, "tls.crt"), filepath.Join(s.dir, "tls.key")
	out, err := exec.CommandContext(ctx, "openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
		"-subj", "/CN=bench", "-addext", "subjectAltName=IP:127.0.0.1", "-out", cert, "-keyout", key).CombinedOutput()
	if err != nil {
		return nil, fmt.Errorf("openssl: %w: %s", err, out)
	}
	pem, err := os.ReadFile(cert)
	if err != nil {
		return nil, err
	}
	s.trust = &tls.Config{RootCAs: x509.NewCertPool(), ServerName: "127.0.0.1", CurvePreferences: []tls.CurveID{tls.X25519}}
	s.trust.RootCAs.AppendCertsFromPEM(pem)
	return []string{"--tls-cert-file", cert, "--tls-key-file", key, "--tls-auth-clients", "no"}, nil
}

// Dial connects to the i-th process.
func (s *Server) Dial(ctx context.Context, i int) (*load.Conn, error) {
	c, err := load.Dial(ctx, s.Addrs[i])
	if err != nil || s.trust == nil {
		return c, err
	}
	return c.WithTLS(s.trust), nil
}
