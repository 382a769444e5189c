package admin

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/server"
)

// MemberTimeout is how long a member may take to answer a question about itself.
const MemberTimeout = 5 * time.Second

// A Member is a node of the cluster, with a client that talks to it directly.
type Member struct {
	server.Member
	Client *redis.Client
}

// EachMember gets the cluster's status and calls f for all members concurrently. The results are
// in the order of s.Members. The node that reported the status is contacted at the address that
// c used for it, and the others at their advertised addresses.
func EachMember[T any](ctx context.Context, c *Client, f func(context.Context, Member) T) (s server.ClusterStatus, results []T, err error) {
	v, err := c.membersView(ctx)
	if err != nil {
		return s, nil, err
	}
	s = v.status
	d, err := c.Dialer()
	if err != nil {
		return s, nil, err
	}
	results = make([]T, len(s.Members))
	var wg sync.WaitGroup
	for i, m := range s.Members {
		m.Redis = cmp.Or(m.RedisFor(c.TLS), m.Redis) // the error at a port of the other kind says what is wrong
		addr := m.Redis
		if m.ID == s.Node.ID {
			addr = v.addr
		}
		wg.Go(func() {
			client := d.Open(addr)
			defer client.Close()
			results[i] = f(ctx, Member{m, client})
		})
	}
	wg.Wait()
	return s, results, nil
}

// Status returns the member's own view of the cluster.
func (m Member) Status(ctx context.Context) (server.ClusterStatus, error) {
	ctx, cancel := context.WithTimeout(ctx, MemberTimeout)
	defer cancel()
	return ParseStatus(m.Client.Do(ctx, "RAFT", "STATUS").Text())
}

// Info returns the fields of the member's INFO.
func (m Member) Info(ctx context.Context) (map[string]string, error) {
	ctx, cancel := context.WithTimeout(ctx, MemberTimeout)
	defer cancel()
	text, err := m.Client.Info(ctx).Result()
	return InfoFields(text), err
}

// InfoFields returns the fields of a reply to INFO.
func InfoFields(text string) map[string]string {
	fields := map[string]string{}
	for line := range strings.Lines(text) {
		if name, value, ok := strings.Cut(strings.TrimSpace(line), ":"); ok {
			fields[name] = value
		}
	}
	return fields
}

// Metrics returns the member's metrics in Prometheus's text format.
func (m Member) Metrics(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, MemberTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+m.HTTP+"/metrics", nil)
	if err != nil {
		return "", err
	}
	r, err := http.DefaultClient.Do(req)
	if err != nil {
		return "", err
	}
	defer r.Body.Close()
	if r.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s: %s", req.URL, r.Status)
	}
	text, err := io.ReadAll(r.Body)
	return string(text), err
}

// RemoveMember removes a member and returns the node's reply. Nodes refuse a risky removal, such
// as the leader's, unless it is confirmed.
func (c *Client) RemoveMember(ctx context.Context, name string, confirmed bool) (string, error) {
	if confirmed {
		return c.Do(ctx, "RAFT", "REMOVE", name, "YES")
	}
	reply, err := c.Do(ctx, "RAFT", "REMOVE", name)
	if risk := spec.ErrorID("removal-unconfirmed").Parts(err); risk != nil {
		return "", fmt.Errorf("not without --yes: %s", risk[0])
	}
	return reply, err
}
