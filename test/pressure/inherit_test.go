//go:build pressure && linux

package pressure

import (
	"context"
	"regexp"
	"slices"
	"time"

	"github.com/trivetdb/trivet/test/cluster"
)

var asksForMore = regexp.MustCompile(`.*(it needs about \d+ MiB|the disk is too full to apply the log).*`)

// inherit runs the load on the build -before, whose findings are only logged. The build under test must then open
// the data, or say how much memory or disk space an entry of that level needs.
func (tr trial) inherit(l *lab) {
	l.excused = func() bool { return true }
	l.phase("load", func() {
		defer l.background(func(ctx context.Context) { tr.newCanary().run(ctx, l) })()
		tr.load(l, l.connect())
	})
	l.crash()
	l.phase("restart", l.agree)

	for _, n := range l.Nodes {
		n.Program = l.binary
	}
	l.excused = func() bool {
		return slices.ContainsFunc(l.Nodes, func(n *cluster.Node) bool { return asksForMore.Match(readLog(n)) })
	}
	l.crash()
	opened := l.phase("upgrade", func() {
		defer l.background(func(ctx context.Context) {
			for sleep(ctx, time.Second) {
				if l.excused() {
					l.abort()
				}
			}
		})()
		l.agree()
	})
	if l.excused() {
		l.t.Logf("it asks for more: %s", asksForMore.Find(readLog(l.entry)))
	} else if opened {
		l.phase("reuse", l.reuse)
	}
}
