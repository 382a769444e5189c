package admin

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"
)

// go-redis's log would get mixed into the output of commands.
func init() { logging.Disable() }

const (
	// connectTimeout covers name resolution and a few lost packets. After it the next address is tried.
	connectTimeout = 5 * time.Second
	// replyTimeout limits the wait for a reply. It also limits a TLS handshake.
	replyTimeout = 15 * time.Second
)

// A Dialer makes go-redis clients for single nodes. The zero value uses no password and no TLS.
type Dialer struct {
	User, Password string
	TLS            *tls.Config
}

// Open returns a client of the node at addr. It connects on first use.
func (d Dialer) Open(addr string) *redis.Client { return redis.NewClient(d.Options(addr)) }

// Options returns the options that Open uses, for callers that need to adjust them.
func (d Dialer) Options(addr string) *redis.Options {
	network := "tcp"
	if strings.HasPrefix(addr, "/") { // a node's Unix socket is local and has no TLS
		network, d.TLS = "unix", nil
	}
	return &redis.Options{
		Network: network, Addr: addr, Username: d.User, Password: d.Password, TLSConfig: d.TLS, MaxRetries: -1, DialerRetries: 1,
		Dialer: d.dial, DialTimeout: connectTimeout + replyTimeout, ReadTimeout: replyTimeout,
	}
}

// dial connects and then does the TLS handshake. go-redis's own dialer has one timeout for both,
// and its error does not say which of them failed.
func (d Dialer) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	conn, err := (&net.Dialer{Timeout: connectTimeout}).DialContext(ctx, network, addr)
	if err != nil || d.TLS == nil {
		return conn, err
	}
	conf := d.TLS.Clone()
	if conf.ServerName == "" {
		conf.ServerName, _, _ = net.SplitHostPort(addr) // it has just been dialed
	}
	ctx, cancel := context.WithTimeout(ctx, replyTimeout)
	defer cancel()
	secure := tls.Client(conn, conf)
	if err := secure.HandshakeContext(ctx); err != nil {
		conn.Close()
		return nil, fmt.Errorf("TLS handshake: %w", err)
	}
	return secure, nil
}
