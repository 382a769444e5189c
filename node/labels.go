package node

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/trivetdb/trivet/node/internal/consensus"
	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/node/internal/tick"
)

// A Labeler marks which node leads, for whoever routes clients to the nodes. Label may be
// called from many goroutines, and returns when ctx ends. A node that does not exist is no
// error.
type Labeler interface {
	Label(ctx context.Context, node string, leads bool) error
}

const (
	labelEvery = 10 * time.Second       // while all is well
	labelSoon  = 500 * time.Millisecond // after a failure, then twice that and so on
	// rerouteTime is how long clients may still be sent to the old leader after the labels
	// have changed: kube-proxy updates its rules once a second.
	rerouteTime = 2 * time.Second
)

// A labeler has a Labeler label the nodes.
type labeler struct {
	Labeler
	group    *consensus.Group
	removed  func() bool // whether an operator has removed this node
	name     string      // of this node
	log      *slog.Logger
	failures prometheus.Counter
}

func (l *labeler) start(tasks *task.Group) {
	tasks.Go(func(ctx context.Context) { l.group.WhileLeading(ctx, l.run) })
	tasks.Go(l.unlabelWhenRemoved)
}

// unlabelWhenRemoved takes the label off this node after an operator has removed it. The leader
// labels only members, and this node may have led.
func (l *labeler) unlabelWhenRemoved(ctx context.Context) {
	for task.Sleep(ctx, tick.Until(labelSoon)) == nil {
		if !l.removed() {
			continue
		}
		limited, cancel := context.WithTimeout(ctx, labelEvery)
		err := l.Label(limited, l.name, false)
		cancel()
		if err == nil {
			return
		}
	}
}

// run labels all nodes for as long as this one leads, until ctx ends: at once and then
// every labelEvery, since somebody may change a label, and a former leader's last call may
// be late.
func (l *labeler) run(ctx context.Context) {
	soon, logged := labelSoon, ""
	for {
		err := l.labelAll(ctx)
		if ctx.Err() != nil {
			return
		}
		next, text := labelEvery, ""
		if err == nil {
			soon = labelSoon
		} else {
			l.failures.Inc()
			text = err.Error()
			next, soon = soon, min(2*soon, labelEvery)
		}
		switch {
		case text == logged:
		case err != nil:
			l.log.Warn("cannot label the pods with their roles, so the leader Service may be out of date; trying again", "err", err)
		default:
			l.log.Info("labeling the pods works again")
		}
		logged = text
		if task.Sleep(ctx, next) != nil {
			return
		}
	}
}

// labelAll labels this node first. For a moment two nodes may be labelled as leader, which
// is better than none: the former one forwards its clients.
func (l *labeler) labelAll(ctx context.Context) error {
	own := l.Label(ctx, l.name, true)
	others := peer.Gather(l.group.ID(), l.group.Members(), func(m peer.Member) (error, bool) {
		if m.Name == l.name {
			return nil, false
		}
		return l.Label(ctx, m.Name, false), true
	})
	return errors.Join(own, errors.Join(others...))
}
