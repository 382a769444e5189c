package admin

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/cmd/trivet/internal/input"
	"github.com/trivetdb/trivet/cmd/trivet/internal/usage"
	"github.com/trivetdb/trivet/node/textfile"
)

// A Client says how to reach a cluster. It holds no connection between calls.
type Client struct {
	// Addresses are tried in order. One that starts with / is the path of a Unix socket.
	Addresses      []string
	User, Password string
	// Reread returns the present password for a command that outlasts a rotation, or "". It may be nil.
	Reread func() string

	TLS               bool
	CAFile            string // "" for the system's CAs
	CertFile, KeyFile string // the client certificate, if any
}

// Dialer loads the client's TLS files and returns a Dialer with its credentials.
func (c *Client) Dialer() (Dialer, error) {
	conf, err := c.tlsConfig()
	d := Dialer{User: c.User, Password: c.Password, TLS: conf}
	if c.Reread != nil {
		d.Password = cmp.Or(c.Reread(), d.Password)
	}
	return d, err
}

// tlsConfig returns nil if TLS is off.
func (c *Client) tlsConfig() (*tls.Config, error) {
	if !c.TLS {
		if c.CAFile+c.CertFile+c.KeyFile != "" {
			return nil, usage.Errorf("cacert, cert and key require --tls")
		}
		return nil, nil
	}
	conf := &tls.Config{}
	if c.CAFile != "" {
		pem, err := textfile.Read(c.CAFile)
		if err != nil {
			return nil, fmt.Errorf("cacert: %w", err)
		}
		conf.RootCAs = x509.NewCertPool()
		if !conf.RootCAs.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("cacert %s: no certificate in it", c.CAFile)
		}
	}
	if c.CertFile+c.KeyFile != "" {
		pair, err := c.keyPair()
		if err != nil {
			return nil, fmt.Errorf("cert and key: %w", err)
		}
		conf.Certificates = []tls.Certificate{pair}
	}
	return conf, nil
}

func (c *Client) keyPair() (tls.Certificate, error) {
	cert, certErr := textfile.Read(c.CertFile)
	key, keyErr := textfile.Read(c.KeyFile)
	if err := cmp.Or(certErr, keyErr); err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}

// Do sends a command to the first node that answers and returns its reply. An error reply counts
// as an answer, because the next node would give the same one.
func (c *Client) Do(ctx context.Context, args ...any) (string, error) {
	reply, _, err := c.do(ctx, args...)
	return reply, err
}

// do is Do, and also returns the address that answered.
func (c *Client) do(ctx context.Context, args ...any) (reply, addr string, err error) {
	d, err := c.Dialer()
	if err != nil {
		return "", "", err
	}
	var errs []error
	for _, addr := range c.Addresses {
		node := d.Open(addr)
		cmd := node.Do(ctx, args...)
		reply, err := cmd.Text()
		if n, ok := cmd.Val().(int64); ok {
			reply, err = fmt.Sprint(n), nil
		}
		node.Close()
		if err == nil || errors.As(err, new(redis.Error)) {
			return reply, addr, err
		}
		errs = append(errs, fmt.Errorf("%s: %w", addr, err))
	}
	return "", "", input.Unreachable(errs)
}

// pastLoading repeats try without the first address for as long as it gets LOADING, which another node may not answer.
func (c *Client) pastLoading(try func(*Client) error) error {
	first := try(c)
	for rest, err := *c, first; isLoading(err) && len(rest.Addresses) > 1; {
		rest.Addresses = rest.Addresses[1:]
		if err = try(&rest); err == nil {
			return nil
		}
	}
	return first
}

func isLoading(err error) bool { return err != nil && strings.HasPrefix(err.Error(), "LOADING ") }

// Connect returns a connection to the first node that serves data, and its address. The caller closes it.
func (c *Client) Connect(ctx context.Context) (*redis.Conn, string, error) {
	var addr string
	err := c.pastLoading(func(c *Client) (err error) {
		// DBSIZE only tells whether the node is loading, so the user may lack it, and a Redis may have renamed it.
		if _, addr, err = c.do(ctx, "DBSIZE"); redis.IsPermissionError(err) || redis.HasErrorPrefix(err, "unknown command") {
			return nil
		}
		return err
	})
	if err != nil {
		return nil, "", err
	}
	d, err := c.Dialer()
	if err != nil {
		return nil, "", err
	}
	return d.Open(addr).Conn(), addr, nil
}
