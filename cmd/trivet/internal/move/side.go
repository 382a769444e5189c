package move

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
)

// A Side is a Redis, a Valkey or a trivet cluster.
type Side struct {
	Addr   string
	login  *admin.Client
	dialer admin.Dialer
	client *redis.Client
	trivet bool
}

// Open connects to the first address that answers. The caller closes the Side.
func Open(ctx context.Context, c *admin.Client) (*Side, error) {
	d, err := c.Dialer()
	if err != nil {
		return nil, err
	}
	var errs []error
	for _, addr := range c.Addresses {
		s := &Side{Addr: addr, login: c, dialer: d}
		s.client = s.open(0)
		info, err := s.info(ctx, "server")
		if s.Close(); err == nil {
			s.trivet = info["trivet_version"] != ""
			s.client = s.open(0)
			return s, nil
		}
		errs = append(errs, err)
	}
	return nil, errors.Join(errs...)
}

// open returns a client of a database. It speaks RESP2, whose replies are alike on all servers.
func (s *Side) open(db int) *redis.Client {
	options := s.dialer.Options(s.Addr)
	options.DB, options.Protocol, options.DisableIdentity = db, 2, true
	if s.trivet { // behind a Service, each connection may reach another node
		options.OnConnect = func(ctx context.Context, c *redis.Conn) error {
			return c.Do(ctx, "CLIENT", "READS", "LINEARIZABLE").Err()
		}
	}
	return redis.NewClient(options)
}

// Close closes the connections.
func (s *Side) Close() { s.client.Close() }

func (s *Side) String() string {
	if s.trivet {
		return "trivet at " + s.Addr
	}
	return "Redis at " + s.Addr
}

func (s *Side) do(ctx context.Context, args ...any) error {
	if err := s.client.Do(ctx, args...).Err(); err != nil && !errors.Is(err, redis.Nil) {
		return fmt.Errorf("%v: %s: %w", s, args[0], err)
	}
	return nil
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
	if all, _ := pipe.Exec(ctx); !redis.IsLoadingError(all[0].Err()) {
		read = all[0].Err()
	}
	text, err := reply.Text()
	if err = cmp.Or(read, err); err != nil {
		return "", fmt.Errorf("%s: %w", s.Addr, err)
	}
	return text, nil
}

func (s *Side) info(ctx context.Context, section string) (map[string]string, error) {
	text, err := s.report(ctx, "INFO", section)
	if err != nil {
		return nil, err
	}
	fields := map[string]string{}
	for line := range strings.Lines(text) {
		if name, value, ok := strings.Cut(strings.TrimSpace(line), ":"); ok {
			fields[name] = value
		}
	}
	return fields, nil
}

// A position is where a side is in a replication stream: its primary's if it follows one, else its own.
type position struct {
	id      string
	offset  int64
	follows bool
	up      bool // its link
	// previous is the stream that a promoted side has followed; "" if it has none, or has forgotten it.
	previous string
}

func (s *Side) position(ctx context.Context) (p position, err error) {
	info, err := s.info(ctx, "replication")
	id, offset := "master_replid", "master_repl_offset"
	switch {
	case !s.trivet:
		p.follows, p.up = info["role"] == "slave", info["master_link_status"] == "up"
		if previous := info["master_replid2"]; strings.Trim(previous, "0") != "" {
			p.previous = previous
		}
	case info["link_primary"] != "":
		id, offset, p.follows, p.up = "link_replid", "link_offset", true, info["link_state"] == "up"
	default:
		id, offset, p.previous = "feed_replid", "feed_offset", info["feed_replid2"]
	}
	p.id = info[id]
	p.offset, _ = strconv.ParseInt(info[offset], 10, 64) // 0 if there is no stream
	return p, err
}

// probeTime is how long a write must be held to count as paused.
const probeTime = time.Second

// writable reports whether a write succeeds now. It deletes a key that does not exist.
func (s *Side) writable(ctx context.Context) (bool, error) {
	if _, err := s.position(ctx); err != nil { // so that silence means a pause
		return false, err
	}
	options := s.dialer.Options(s.Addr)
	options.ReadTimeout = probeTime
	probe := redis.NewClient(options)
	defer probe.Close()
	err := probe.Del(ctx, "trivet-cutover:"+rand.Text()).Err()
	if errors.Is(err, os.ErrDeadlineExceeded) || redis.HasErrorPrefix(err, "READONLY") || redis.HasErrorPrefix(err, "NOREPLICAS") {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("%v: DEL: %w", s, err)
	}
	return true, nil
}

// follow makes s a replica of the server at addr, which is primary.
func (s *Side) follow(ctx context.Context, primary *admin.Client, addr string, options ...any) error {
	if s.trivet {
		args := append([]any{"RAFT", "FOLLOW", addr}, options...)
		if primary.Password != "" {
			args = append(args, "AUTH", primary.User, primary.Password)
		}
		if primary.TLS {
			args = append(args, "TLS")
		}
		return s.do(ctx, args...)
	}
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return err
	}
	commands := [][]any{{"CONFIG", "SET", "masteruser", primary.User}, {"CONFIG", "SET", "masterauth", primary.Password}}
	if primary.TLS {
		commands = append(commands, []any{"CONFIG", "SET", "tls-replication", "yes"})
	}
	for _, command := range append(commands, []any{"REPLICAOF", host, port}) {
		if err := s.do(ctx, command...); err != nil {
			return err
		}
	}
	return nil
}
