package admin

import (
	"crypto/tls"
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/test/certs"
)

// TestSlowHandshake waits for a node that is slow to start TLS, and reports what is really wrong.
func TestSlowHandshake(t *testing.T) {
	dir := t.TempDir()
	certs.New(t).Issue(t, dir)
	pair, err := tls.LoadX509KeyPair(filepath.Join(dir, "tls.crt"), filepath.Join(dir, "tls.key"))
	if err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		if conn, err := l.Accept(); err == nil {
			defer conn.Close()
			time.Sleep(1200 * time.Millisecond)
			tls.Server(conn, &tls.Config{Certificates: []tls.Certificate{pair}}).Handshake()
		}
	}()
	_, err = (&Client{Addresses: []string{l.Addr().String()}, TLS: true}).Do(t.Context(), "PING")
	if got := fmt.Sprint(Explain(err, true)); !strings.Contains(got, "failed to verify certificate") || strings.Contains(got, "remove --tls") {
		t.Errorf("got %s", got)
	}
}
