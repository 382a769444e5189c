package jobs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/node/queues"
)

// A Session is a connection to a cluster, and the queues that were found on it.
type Session struct {
	client admin.Client
	conn   *redis.Conn
	addr   string // of conn
	db     any    // the argument of the last SELECT, which a new connection needs too
	finder queues.Finder

	selection queues.Selection
}

// Connect opens a session at the first node that serves data. The caller closes it.
func Connect(ctx context.Context, c *admin.Client) (*Session, error) {
	conn, addr, err := c.Connect(ctx)
	if err != nil {
		return nil, err
	}
	return &Session{client: *c, conn: conn, addr: addr, db: 0}, nil
}

// Close closes the connection.
func (s *Session) Close() error { return s.conn.Close() }

// Conn returns the connection for the methods of package queues.
func (s *Session) Conn() queues.Conn {
	return s.selection.Guard(queues.Conn{Do: s.do, Pipeline: s.pipeline})
}

// maxRedirects ends a chase after a leader that keeps changing.
const maxRedirects = 5

// do follows MOVED, which means that the command has not run. A nil reply is not an error.
func (s *Session) do(ctx context.Context, args ...any) (any, error) {
	for redirects := 0; ; redirects++ {
		v, err := s.conn.Do(ctx, args...).Result()
		if leader, moved := redis.IsMovedError(err); moved && redirects < maxRedirects {
			if err := s.reconnect(ctx, leader); err != nil {
				return nil, fmt.Errorf("MOVED to the leader at %s, but: %w", leader, err)
			}
			continue
		}
		if err == nil && args[0] == "SELECT" {
			s.db = args[1]
		}
		if errors.Is(err, redis.Nil) {
			err = nil
		}
		return v, err
	}
}

func (s *Session) reconnect(ctx context.Context, addr string) error {
	dialer, err := s.client.Dialer()
	if err != nil {
		return err
	}
	conn := dialer.Open(addr).Conn()
	if s.db != 0 {
		err = conn.Do(ctx, "SELECT", s.db).Err()
	} else {
		err = conn.Ping(ctx).Err()
	}
	if err != nil {
		conn.Close()
		return err
	}
	s.conn.Close()
	s.conn, s.addr = conn, addr
	return nil
}

// pipeline is only given reads, which every node answers.
func (s *Session) pipeline(ctx context.Context, commands [][]any) ([]any, error) {
	pipe := s.conn.Pipeline()
	sent := make([]*redis.Cmd, len(commands))
	for i, args := range commands {
		sent[i] = pipe.Do(ctx, args...)
	}
	if _, err := pipe.Exec(ctx); err != nil && !errors.As(err, new(redis.Error)) {
		return nil, err
	}
	replies := make([]any, len(sent))
	for i, cmd := range sent {
		if replies[i] = cmd.Val(); cmd.Err() != nil && !errors.Is(cmd.Err(), redis.Nil) {
			replies[i] = cmd.Err()
		}
	}
	return replies, nil
}

// List returns the queues of all databases.
func (s *Session) List(ctx context.Context, query queues.ListQuery) (queues.Listing, error) {
	return s.finder.Page(ctx, s.Conn(), query)
}

// ListAll returns the queues of all pages of a search that keep accepts.
func (s *Session) ListAll(ctx context.Context, search string, keep func(queues.Queue) bool) (all []queues.Queue, _ error) {
	for query := (queues.ListQuery{Search: search}); ; {
		page, err := s.List(ctx, query)
		for _, q := range page.Queues {
			if keep(q) {
				all = append(all, q)
			}
		}
		if query.Cursor = page.Next; err != nil || page.Next == "" {
			return all, err
		}
	}
}

// A Target names a queue as the user does.
type Target struct {
	DB      int
	Library string // "" for any
	Name    string // or key
}

// Lookup finds a queue. A name that cannot be typed may be written with the escapes that
// "trivet queues" shows, such as \xff.
func (s *Session) Lookup(ctx context.Context, t Target) (queues.Queue, error) {
	q, err := s.finder.Lookup(ctx, s.Conn().Do, t.DB, t.Library, t.Name)
	name, quoteErr := strconv.Unquote(`"` + strings.ReplaceAll(t.Name, `"`, `\"`) + `"`)
	if errors.Is(err, queues.ErrNotFound) && quoteErr == nil && name != t.Name {
		if q, err := s.finder.Lookup(ctx, s.Conn().Do, t.DB, t.Library, name); err == nil {
			return q, nil
		}
	}
	return q, err
}

// LookupState is Lookup for work on the jobs of one state. A list with dead jobs counts as a
// queue with leases even if no worker has taken one for a while.
func (s *Session) LookupState(ctx context.Context, t Target, state queues.State) (queues.Queue, error) {
	q, err := s.Lookup(ctx, t)
	if err == nil && state == queues.Failed && t.Library == "" && q.Library == "list" {
		leased, err := s.finder.Lookup(ctx, s.Conn().Do, t.DB, queues.Leases, q.Name)
		if err == nil && leased.Failed != nil && *leased.Failed > 0 {
			return leased, nil
		}
	}
	return q, err
}

// HasSetAside reports whether the server has moved jobs of a queue to KEY:dead.
func (s *Session) HasSetAside(ctx context.Context, q *queues.Queue) bool {
	dead, err := s.finder.Of(ctx, s.Conn().Do, q.DB, q.Key+":dead")
	return err == nil && dead.Waiting != nil && *dead.Waiting > 0
}

// Namesakes returns the other databases in which a queue's library has one of the same name.
func (s *Session) Namesakes(ctx context.Context, q *queues.Queue) (dbs []int, _ error) {
	found, err := s.ListAll(ctx, q.Library+" "+q.Name, func(other queues.Queue) bool {
		return other.Library == q.Library && other.Name == q.Name && other.DB != q.DB
	})
	for _, other := range found {
		dbs = append(dbs, other.DB)
	}
	return dbs, err
}

// Destination finds the queue that jobs are moved to, which may be a new one.
func (s *Session) Destination(ctx context.Context, from *queues.Queue, name string) (queues.Queue, error) {
	return s.finder.Destination(ctx, s.Conn().Do, from, "", name)
}

// Jobs reads pages until it has n jobs that match the query, or there are no more.
func (s *Session) Jobs(ctx context.Context, q *queues.Queue, query queues.Query, n int) ([]queues.Job, error) {
	all := []queues.Job{}
	for len(all) < n {
		query.Count = n - len(all)
		page, err := q.Page(ctx, s.Conn(), query)
		if err != nil {
			return nil, err
		}
		if all, query.Cursor = append(all, page.Jobs...), page.Next; page.Next == "" {
			break
		}
	}
	return all, nil
}

// Errors groups all jobs of a state by their error, the largest group first.
func (s *Session) Errors(ctx context.Context, q *queues.Queue, state queues.State) ([]queues.ErrorGroup, error) {
	all, indexes := []queues.ErrorGroup{}, map[string]int{}
	for cursor, more := "", true; more; more = cursor != "" {
		part, err := q.Errors(ctx, s.Conn(), state, cursor)
		if err != nil {
			return nil, err
		}
		for _, g := range part.Groups {
			if i, seen := indexes[g.ID]; seen {
				all[i].Count += g.Count
			} else {
				indexes[g.ID], all = len(all), append(all, g)
			}
		}
		cursor = part.Next
	}
	slices.SortStableFunc(all, func(a, b queues.ErrorGroup) int { return cmp.Compare(b.Count, a.Count) })
	return all, nil
}

// Execute carries out a plan, and calls report after each step.
func (s *Session) Execute(ctx context.Context, plan *queues.Plan, report func(queues.Progress)) (queues.Progress, error) {
	var done int64
	for {
		began := time.Now()
		// An interrupt waits for the step in flight, so that the totals are exact.
		progress, err := plan.Step(context.WithoutCancel(ctx), s.Conn())
		if err != nil || progress.Finished {
			return progress, err
		}
		pace(ctx, began, progress.Done-done, plan.Request.Rate)
		done = progress.Done
		if ctx.Err() != nil {
			return progress, errors.New("interrupted; the other jobs are unchanged")
		}
		report(progress)
	}
}

// pace waits until the jobs of a step have had their time at a rate per second. A slow step earns no burst afterwards.
func pace(ctx context.Context, began time.Time, jobs int64, rate int) {
	if rate <= 0 {
		return
	}
	share := time.Duration(jobs) * time.Second / time.Duration(rate)
	select {
	case <-time.After(share - time.Since(began)):
	case <-ctx.Done():
	}
}
