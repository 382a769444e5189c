//go:build pressure && linux

package pressure

import (
	"context"
	"io"
	"time"
)

// slowBackup reads a backup at 1 MB/s until ctx ends. A node that is short of memory or disk space may cancel it.
func (l *lab) slowBackup(ctx context.Context) {
	c := l.connect()
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()
	for err := c.Send(words("RAFT", "BACKUP")); err == nil && sleep(ctx, 100*time.Millisecond); {
		_, err = io.CopyN(io.Discard, c, 100_000)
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
