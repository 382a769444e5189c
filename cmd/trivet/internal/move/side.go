package move

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/cmd/trivet/internal/input"
)

// A Side is a connection to a Redis, a Valkey, a Sentinel or a trivet cluster, and what that was when it was opened.
type Side struct {
	facts
	dialer admin.Dialer
	client *redis.Client
	admin  *admin.Client // only of the cluster
	peers  []*Side       // that were opened through it
}

// Open connects to the first of a cluster's addresses that answers. The caller closes the Side.
func Open(ctx context.Context, c *admin.Client) (*Side, error) {
	d, err := c.Dialer()
	if err != nil {
		return nil, err
	}
	var errs []error
	for _, addr := range c.Addresses {
		s, err := connect(ctx, d, addr)
		if err == nil {
			s.admin = c
		}
		if err == nil || isReply(err) {
			return s, err
		}
		errs = append(errs, err)
	}
	return nil, input.Unreachable(errs)
}

// OpenOther connects to the server that a URL has named. The caller closes the Side.
func OpenOther(ctx context.Context, c *admin.Client) (*Side, error) {
	d, err := c.Dialer()
	if err != nil {
		return nil, err
	}
	s, err := connect(ctx, d, c.Addresses[0])
	return s, explainOther(c.Addresses[0], err)
}

// explainOther words an error so that nobody takes it for one of the cluster.
func explainOther(addr string, err error) error {
	switch {
	case err == nil:
		return nil
	case strings.Contains(err.Error(), "NOAUTH"):
		return fmt.Errorf("%s needs a password: set REDISCLI_AUTH, or use redis://:PASSWORD@host:port", addr)
	case strings.Contains(err.Error(), "WRONGPASS"): // also as a node reports it
		return fmt.Errorf("%w; check the user and the password for %s", err, addr)
	case strings.Contains(err.Error(), "HTTP/1."):
		return fmt.Errorf("%s is not a Redis port: it speaks HTTP", addr)
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return fmt.Errorf("%w; name its CA with --other-cacert", err)
	case strings.Contains(err.Error(), "x509: "): // as a node reports it
		return fmt.Errorf("%w; give the nodes its CA with --primary-ca-cert-file", err)
	case errors.As(err, new(*net.DNSError)) || isReply(err):
		return err
	}
	return fmt.Errorf("%w; check the port, and use rediss:// if and only if the server uses TLS", err)
}

func connect(ctx context.Context, d admin.Dialer, addr string) (*Side, error) {
	s := &Side{facts: facts{addr: addr}, dialer: d}
	s.client = s.open(0)
	err := s.look(ctx)
	if s.Close(); err != nil {
		return nil, err
	}
	s.client = s.open(0)
	if s.trivet { // a node that lags has told old news
		if err := s.look(ctx); err != nil {
			s.Close()
			return nil, err
		}
	}
	return s, nil
}

// peer connects to a server that this one has named, with the same credentials. Servers name each other by IP
// address, so this one's host name will do in a certificate.
func (s *Side) peer(ctx context.Context, addr string) (*Side, error) {
	p, err := connect(ctx, s.dialer, addr)
	if errors.As(err, new(*tls.CertificateVerificationError)) {
		d := s.dialer
		d.TLS = d.TLS.Clone()
		d.TLS.ServerName, _, _ = net.SplitHostPort(s.addr)
		p, err = connect(ctx, d, addr)
	}
	if err == nil {
		s.peers = append(s.peers, p)
	}
	return p, err
}

// open returns a client of a database. It speaks RESP2, whose replies are alike on all servers.
func (s *Side) open(db int) *redis.Client { return redis.NewClient(s.options(db)) }

// reconnect gives up the connections that are open.
func (s *Side) reconnect() {
	s.client.Close()
	s.client = s.open(0)
}

// clientName tells these connections from those of applications.
const clientName = "trivet-cli"

func (s *Side) options(db int) *redis.Options {
	options := s.dialer.Options(s.addr)
	options.DB, options.Protocol, options.DisableIdentity = db, 2, true
	options.OnConnect = func(ctx context.Context, c *redis.Conn) error {
		if err := c.ClientSetName(ctx, clientName).Err(); err != nil && !isReply(err) {
			return err
		}
		if !s.trivet {
			return nil
		}
		if err := c.Do(ctx, "CLIENT", "READS", "LINEARIZABLE").Err(); !isForbidden(err) { // behind a Service, each connection may reach another node
			return err
		}
		return nil
	}
	return options
}

// Close closes the connections, also those of its peers.
func (s *Side) Close() {
	s.client.Close()
	for _, p := range s.peers {
		p.Close()
	}
}

// fail names the side and the command in an error.
func (s *Side) fail(command string, err error) error {
	if err == nil || isNil(err) {
		return nil
	}
	return fmt.Errorf("%v: %s: %w", s, command, err)
}

func (s *Side) do(ctx context.Context, args ...any) error {
	return s.fail(fmt.Sprint(args[0]), s.client.Do(ctx, args...).Err())
}

// setting returns the value of a parameter, or "" if the server has none of that name.
func (s *Side) setting(ctx context.Context, name string) (string, error) {
	values, err := s.client.ConfigGet(ctx, name).Result()
	return values[name], s.fail("CONFIG GET", err)
}

func (s *Side) set(ctx context.Context, name, value string) error {
	return s.fail("CONFIG SET "+name, s.client.ConfigSet(ctx, name, value).Err())
}

// report runs a command that describes the server. A trivet node answers from what it has applied, so a read
// on the same connection first makes it catch up. That read fails while a full sync is being loaded.
func (s *Side) report(ctx context.Context, args ...any) (string, error) {
	pipe := s.client.Pipeline()
	var read error
	if s.trivet {
		pipe.DBSize(ctx)
	}
	reply := pipe.Do(ctx, args...)
	all, sent := pipe.Exec(ctx)
	if first := all[0].Err(); !redis.IsLoadingError(first) && !isForbidden(first) {
		read = cmp.Or(first, sent)
	}
	text, err := reply.Text()
	if err = cmp.Or(read, err); err != nil {
		return "", fmt.Errorf("%s: %w", s.addr, err)
	}
	return text, nil
}

func isNil(err error) bool { return errors.Is(err, redis.Nil) }

// isReply reports whether an error is a server's answer.
func isReply(err error) bool { return errors.As(err, new(redis.Error)) }

func isUnknown(err error) bool {
	return isReply(err) && (strings.Contains(strings.ToLower(err.Error()), "unknown command") || strings.Contains(strings.ToLower(err.Error()), "unknown subcommand"))
}

// isForbidden reports whether the user may not run a command, or the server has it turned off.
func isForbidden(err error) bool {
	return isUnknown(err) || isReply(err) && (strings.Contains(err.Error(), "NOPERM") || strings.Contains(err.Error(), "not allowed"))
}
