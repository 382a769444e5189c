//go:build pressure && linux

package pressure

import (
	"context"
	"io"
	"time"
)

// besides hold a view of the data while a load runs. A node that is short of memory or disk space may cancel them.
var besides = map[string]func(*lab, context.Context){
	"a slow backup": (*lab).slowBackup,
	"a digest":      func(l *lab, ctx context.Context) { l.readSlowly(ctx, 1e6, words("RAFT", "DIGEST")) },
	"a snapshot":    func(l *lab, ctx context.Context) { l.readSlowly(ctx, 1e6, words("BGSAVE")) },
	"a replica": func(l *lab, ctx context.Context) { // in its full sync
		l.readSlowly(ctx, 20e6, words("REPLCONF", "capa", "eof", "capa", "psync2"), words("PSYNC", "?", -1))
	},
}

func (l *lab) slowBackup(ctx context.Context) { l.readSlowly(ctx, 1e6, words("RAFT", "BACKUP")) }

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
