//go:build clients

package clients

import (
	"context"
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/reference"
)

// A target is what a tour is taken of: what it is, how the client is to find
// it, and at which addresses.
type target struct {
	name  string
	mode  string // plain, sentinel or cluster
	addrs []string
}

func (t target) args(protocol int) []string {
	return append([]string{t.mode, strconv.Itoa(protocol)}, t.addrs...)
}

// Whom a tour visits. A real redis-server is first: it shows that the tour is
// right.
var (
	plain = []string{"redis-server", "leader", "follower"}
	all   = append(slices.Clone(plain), "sentinel", "cluster", "sentinel-redirected", "cluster-redirected")
)

// tours runs tour in each protocol at each target, which are empty before, and
// then compares the states of the nodes.
func tours(t *testing.T, names []string, protocols []int, tour func(t *testing.T, at target, protocol int)) {
	for _, name := range names {
		for _, protocol := range protocols {
			t.Run(fmt.Sprintf("%s/RESP%d", name, protocol), func(t *testing.T) {
				var at target
				var nodes *cluster.Cluster
				switch name {
				case "redis-server":
					at = target{name, "plain", []string{reference.Setup{}.Start(t).Addr}}
					empty(t, at.addrs[0])
				case "leader", "follower":
					nodes = defaults.With(t)
					at = target{name, "plain", nil}
				case "sentinel", "cluster":
					nodes = defaults.With(t)
					at = target{name, name, nil}
				default:
					nodes = shared.With(t)
					at = target{name, strings.TrimSuffix(name, "-redirected"), nil}
				}
				if nodes != nil {
					leader := nodes.Settled()
					others := nodes.Others(leader)
					empty(t, leader.Redis)
					nodes.Settled()
					switch name {
					case "leader":
						at.addrs = []string{leader.Redis}
					case "follower":
						at.addrs = []string{others[0].Redis}
					default: // the first that is asked is not the leader
						at.addrs = []string{others[0].Redis, leader.Redis, others[1].Redis}
					}
				}
				tour(t, at, protocol)
				if nodes != nil && !t.Failed() {
					nodes.SameState()
				}
			})
		}
	}
}

// program takes a tour with a program, which says nothing when all is well.
func program(t *testing.T, dir string, env []string, name string, args ...string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir, cmd.Env = dir, append(cmd.Environ(), env...)
	cmd.WaitDelay = time.Second
	if out, err := cmd.CombinedOutput(); err != nil || len(out) > 0 {
		t.Errorf("%v\n%s", err, out)
	}
}

// empty removes all keys and functions.
func empty(t *testing.T, addr string) {
	t.Helper()
	c := redis.NewClient(&redis.Options{Addr: addr, MaxRetries: 20, ReadTimeout: time.Minute})
	defer c.Close()
	same(t, "FLUSHALL", c.FlushAll(t.Context()).Err(), nil)
	same(t, "FUNCTION FLUSH", c.FunctionFlush(t.Context()).Err(), nil)
}

// needs fails the test where a program is missing.
func needs(t *testing.T, name, packages string) {
	t.Helper()
	if _, err := exec.LookPath(name); err != nil {
		t.Fatalf("this test needs %s; install %s", name, packages)
	}
}
