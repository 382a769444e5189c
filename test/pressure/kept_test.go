//go:build pressure && linux

package pressure

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"os"
	"strings"
)

// These loads keep memory that no limit on data counts.

// A collection is a type whose elements churn. Element returns the arguments that add one, with about so many bytes.
type collection struct {
	add, remove, count string
	element            func(i, length int) (name string, arguments []string)
}

func padded(i, length int) string { return fmt.Sprintf("%0*d", length, i) }

var (
	setOfIDs = collection{"SADD", "SREM", "SCARD", func(i, length int) (string, []string) {
		return padded(i, length), words(padded(i, length))
	}}
	sortedSetOfIDs = collection{"ZADD", "ZREM", "ZCARD", func(i, length int) (string, []string) {
		return padded(i, length), words(i, padded(i, length))
	}}
	hashOfValues = collection{"HSET", "HDEL", "HLEN", func(i, length int) (string, []string) {
		return fmt.Sprint(i), words(i, padded(i, length))
	}}
)

// churn fills a key until so many bytes are pinned, and removes nine elements in ten. It returns how many are left.
func (c *client) churn(ctx context.Context, of collection, key string, length int, pinned int64) (left int) {
	const batch = 1000
	added := 0
	for ; ctx.Err() == nil && c.status().Pinned < pinned; added += batch {
		command := words(of.add, key)
		for i := range batch {
			_, arguments := of.element(added+i, length)
			command = append(command, arguments...)
		}
		if !c.accepted(command) {
			break
		}
	}
	left = added
	r := rand.New(rand.NewPCG(uint64(length), 0))
	for first := 0; first < added && ctx.Err() == nil; first += batch {
		command := words(of.remove, key)
		for i := range batch {
			if name, _ := of.element(first+i, length); r.IntN(10) > 0 {
				command = append(command, name)
			}
		}
		left -= int(c.pipeline(command)[0].Int)
	}
	return left
}

// churnOf leaves gaps in the heap that the elements of the next key do not fit.
func churnOf(of collection, lengths ...int) func(*lab, *client) {
	return func(l *lab, c *client) {
		for _, length := range lengths {
			key := fmt.Sprint("seen:", length)
			c.expect(c.churn(l.ctx, of, key, length, int64(scaled(230*mib))), of.count, key)
		}
	}
}

// unreadReplies has clients ask for a large value and not read it. cgroup v2 charges what their sockets hold to the node.
func unreadReplies(l *lab, c *client) {
	c.must("SET", "result", strings.Repeat("x", 3e6))
	var all []*client
	for range scaled(200) {
		all = append(all, l.connect())
		_ = all[len(all)-1].Send(words("GET", "result")) // the node may close it
	}
	defer closeAll(all)
	most := 0
	for range scaled(200) {
		c.must("RPUSH", "jobs", strings.Repeat("j", 1e6))
		most = max(most, l.unsentBytes())
	}
	if l.t.Logf("the sockets have held %d MiB", most/mib); most > memory()/8 {
		l.find("too much in sockets", "%d MiB", most/mib)
	}
}

// unsentBytes returns what the kernel holds for the clients of the entry node.
func (l *lab) unsentBytes() (sum int) {
	table, err := os.ReadFile("/proc/net/tcp")
	address, wrong := netip.ParseAddrPort(l.entry.Redis)
	if err := errors.Join(err, wrong); err != nil {
		l.fatal("no table of sockets", "%v", err)
	}
	for line := range strings.Lines(string(table)) {
		if fields := strings.Fields(line); strings.HasSuffix(fields[1], fmt.Sprintf(":%04X", address.Port())) {
			var unsent int
			_, _ = fmt.Sscanf(fields[4], "%X:", &unsent) // the kernel's format
			sum += unsent
		}
	}
	return sum
}

// subscribe adds up to so many subscriptions, and returns the clients and how many were confirmed before a refusal.
func (l *lab) subscribe(ctx context.Context, count int) (all []*client, confirmed int) {
	const batch = 500
	for range 40 {
		all = append(all, l.connect())
	}
	for confirmed < count && ctx.Err() == nil {
		replies := all[confirmed/batch%len(all)].pipeline(each(confirmed, confirmed+batch, func(i int) []string {
			return words("SUBSCRIBE", fmt.Sprintf("celery-task-meta-%036d", i))
		})...)
		if refusal := firstError(replies); refusal.IsError() {
			if !strings.HasPrefix(refusal.Str, "OOM") {
				l.find("unclean error", "SUBSCRIBE: %s", refusal.Str)
			}
			break
		}
		confirmed += batch
	}
	return all, confirmed
}

// resultSubscriptions subscribes until the node refuses. Then the data take their share of the memory all the same.
func resultSubscriptions(l *lab, c *client) {
	all, confirmed := l.subscribe(l.ctx, scaled(5_000_000))
	l.t.Logf("%d subscriptions", confirmed)
	if confirmed < scaled(1_000_000) || confirmed >= scaled(5_000_000) {
		l.find("wrong count", "the node has taken %d subscriptions", confirmed)
	}
	c.must("LPUSH", "jobs", strings.Repeat("x", 3e6))
	c.must("BRPOP", "jobs", 1)
	c.fillUp(1000, `redis.call('SADD', 'seen', pad .. i)`)
	closeAll(all)
}

func closeAll(all []*client) {
	for _, c := range all {
		c.Close()
	}
}

// idleSubscribers are producers that each listen for the results of many jobs.
func (l *lab) idleSubscribers(ctx context.Context) {
	all, _ := l.subscribe(ctx, scaled(200_000))
	<-ctx.Done()
	closeAll(all)
}

// idleWorkers each wait for many queues that stay empty.
func (l *lab) idleWorkers(ctx context.Context) {
	pop := words("BRPOP")
	for i := range 500 {
		pop = append(pop, fmt.Sprint("idle:", i))
	}
	var all []*client
	for len(all) < scaled(600) && ctx.Err() == nil {
		all = append(all, l.connect())
		_ = all[len(all)-1].Send(append(pop, "0")) // the node may close it
	}
	<-ctx.Done()
	closeAll(all)
}

// churningSets use a database that no census counts.
func (l *lab) churningSets(ctx context.Context) {
	c := l.connect()
	defer c.Close()
	c.must("SELECT", 3)
	for length := 300; ctx.Err() == nil && length < 4000; length += 200 {
		c.churn(ctx, setOfIDs, fmt.Sprint("seen:", length), length, c.status().Pinned+int64(scaled(32*mib)))
	}
	c.must("FLUSHDB")
}
