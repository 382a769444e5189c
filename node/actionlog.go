package node

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/node/internal/replica"
	"github.com/trivetdb/trivet/node/internal/task"
)

const (
	// Each kind of action gets actionLines lines in an actionWindow. The rest is summed up in one line
	// every actionSummary.
	actionLines   = 50
	actionWindow  = time.Minute
	actionSummary = 10 * time.Second
	// maxActionKinds is how many kinds are told apart in a window. After that only the name counts.
	maxActionKinds = 20
	// maxActionText limits a user's text in a line, in bytes.
	maxActionText = 512
)

// An actionLog logs flushes, restores, and changes of users, settings and the link. Every node logs
// them, so the trace survives the client's node, but only that node knows the user and the client.
type actionLog struct {
	log     *slog.Logger
	members func() []peer.Member
	current func() bool // whether the node has caught up since its start

	mu    sync.Mutex
	kinds map[actionKind]*actionTally
}

// An actionKind has a budget of its own, so that one client's loop does not bury what others do.
type actionKind struct {
	name, user, host string
	origin           uint64
}

// An actionTally counts the actions of a kind in the present window.
type actionTally struct {
	logged int
	// The rest is about those that have no line yet.
	last        replica.Action
	count, keys int
	firstIndex  uint64
}

func newActionLog(log *slog.Logger, members func() []peer.Member, current func() bool) *actionLog {
	return &actionLog{log: log, members: members, current: current, kinds: map[actionKind]*actionTally{}}
}

// start regularly sums up the actions that had no line of their own.
func (l *actionLog) start(tasks *task.Group) {
	tasks.Every(actionSummary, func(context.Context) { l.summarize(false) })
	tasks.Every(actionWindow, func(context.Context) { l.summarize(true) })
}

// add logs an action, or counts it.
func (l *actionLog) add(a replica.Action) {
	if !a.Own && !l.current() { // history, which the other nodes logged when it happened
		return
	}
	kind := actionKind{name: a.Name, user: a.Actor.User, origin: a.Origin.ID}
	if addr, ok := a.Actor.Addr.(*net.TCPAddr); ok {
		kind.host = addr.IP.String()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.kinds[kind] == nil && len(l.kinds) >= maxActionKinds {
		kind = actionKind{name: a.Name}
	}
	t := l.kinds[kind]
	if t == nil {
		t = &actionTally{}
		l.kinds[kind] = t
	}
	if t.logged < actionLines {
		t.logged++
		l.write(a)
		return
	}
	t.last, t.count, t.keys, t.firstIndex = a, t.count+1, t.keys+a.Keys, cmp.Or(t.firstIndex, a.Index)
}

// summarize logs what was only counted. With renew, a new window begins.
func (l *actionLog) summarize(renew bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	byIndex := func(a, b *actionTally) int { return cmp.Compare(a.firstIndex, b.firstIndex) }
	for _, t := range slices.SortedFunc(maps.Values(l.kinds), byIndex) {
		if t.count > 0 {
			t.last.Keys = t.keys
			l.write(t.last, "count", t.count, "first_index", t.firstIndex)
			*t = actionTally{logged: t.logged}
		}
	}
	if renew {
		clear(l.kinds)
	}
}

func (l *actionLog) write(a replica.Action, more ...any) {
	attrs := []any{"action", a.Name}
	add := func(key, text string) {
		if text != "" {
			attrs = append(attrs, key, text[:min(len(text), maxActionText)])
		}
	}
	add("target", a.Target)
	level := slog.LevelInfo
	if a.Keys > 0 {
		level, attrs = slog.LevelWarn, append(attrs, "keys", a.Keys)
	}
	switch {
	case a.Primary:
		add("source", "primary")
	case a.Own:
		add("source", cmp.Or(a.Actor.Source, "node"))
	}
	add("user", a.Actor.User)
	if addr := a.Actor.Addr; addr != nil && addr.Network() == "unix" {
		add("client", SocketName)
	} else if addr != nil {
		add("client", addr.String())
	}
	if a.Script {
		attrs = append(attrs, "script", true)
	}
	if !a.Own {
		add("via", l.nameOf(a.Origin.ID))
	}
	attrs = append(attrs, "index", a.Index, "at", a.Time)
	l.log.Log(context.Background(), level, "admin action", append(attrs, more...)...)
}

// nameOf returns the name of the member that has an origin.
func (l *actionLog) nameOf(origin uint64) string {
	for _, m := range l.members() {
		if m.Origin == origin {
			return m.Name
		}
	}
	return fmt.Sprintf("%016x", origin)
}
