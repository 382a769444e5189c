//go:build pressure && linux

package pressure

import (
	"context"
	"io"
	"sync"
	"time"
)

// besides run beside a step. Most hold a view of the data, which a node that is short of memory or disk space may cancel.
var besides = map[string]func(*lab, context.Context){
	"a slow backup": (*lab).slowBackup,
	"a digest":      func(l *lab, ctx context.Context) { l.readSlowly(ctx, 1e6, words("RAFT", "DIGEST")) },
	"a snapshot":    func(l *lab, ctx context.Context) { l.readSlowly(ctx, 1e6, words("BGSAVE")) },
	"listeners":     (*lab).listeners,
	"expiring keys": (*lab).expiringKeys,
	"subscribers":   (*lab).idleSubscribers,
	"waiters":       (*lab).idleWorkers,
	"churn":         (*lab).churningSets,
	"a replica": func(l *lab, ctx context.Context) { // in its full sync
		l.readSlowly(ctx, 20e6, words("REPLCONF", "capa", "eof", "capa", "psync2"), words("PSYNC", "?", -1))
	},
}

func (l *lab) slowBackup(ctx context.Context) { l.readSlowly(ctx, 1e6, words("RAFT", "BACKUP")) }

// listeners hear of every change. A node may disconnect those that fall behind.
func (l *lab) listeners(ctx context.Context) {
	c := l.connect()
	defer c.Close()
	c.must("CONFIG", "SET", "notify-keyspace-events", "KEA")
	var all sync.WaitGroup
	for i := range 200 {
		all.Go(func() { l.readSlowly(ctx, 1e6/int64(i+1), words("PSUBSCRIBE", "*")) })
	}
	all.Go(func() { l.readSlowly(ctx, 1e6, words("MONITOR")) })
	all.Go(func() { l.readSlowly(ctx, 1e6, words("HELLO", 3), words("CLIENT", "TRACKING", "ON", "BCAST")) })
	all.Wait()
	c.must("CONFIG", "SET", "notify-keyspace-events", "")
}

// expiringKeys are results that are kept for a second, in a database that no census counts.
func (l *lab) expiringKeys(ctx context.Context) {
	c := l.connect()
	defer c.Close()
	c.must("SELECT", 2)
	for i := 0; sleep(ctx, 200*time.Millisecond) && c.accepted(loop(i, i+2000, 500, `redis.call('SET', i, pad, 'EX', 1)`)); {
		i += 2000
	}
	c.must("FLUSHDB") // or digests would differ as they expire
}

// readSlowly sends commands, and reads so many bytes per second until ctx ends.
func (l *lab) readSlowly(ctx context.Context, rate int64, commands ...[]string) {
	c := l.connect()
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()
	for err := c.Send(commands...); err == nil && sleep(ctx, 100*time.Millisecond); {
		_, err = io.CopyN(io.Discard, c, rate/10)
	}
}

// snapshot has each node take a snapshot. One whose disk is full may refuse.
func (l *lab) snapshot() {
	for _, n := range l.Nodes {
		c := l.connectTo(n)
		if v := c.do("SAVE"); v.IsError() {
			l.t.Logf("SAVE on %s: %s", n.Name, v.Str)
		}
		c.Close()
	}
}
