package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"github.com/trivetdb/trivet/cmd/trivet/internal/process"
	"github.com/trivetdb/trivet/node"
	"github.com/trivetdb/trivet/node/memory"
)

// killTime is how long a node may take to stop after a fatal error.
const killTime = 5 * time.Second

// serve runs a node until ctx ends or the node fails. Opening can take a long time, so if ctx ends
// first, the process exits as if it had crashed. If the error wraps node.ErrRenew, main re-execs.
func serve(ctx context.Context, cfg node.Config) error {
	allowed := memory.Allowed("/")
	memory.TuneGC(cfg.Log)(ctx)
	cfg.Log.Info("trivet "+readBuild().String(), "name", cfg.Name, "data", cfg.DataDir)
	var n *node.Node
	opened := make(chan error, 1)
	go func() {
		var err error
		n, err = node.Open(cfg)
		opened <- err
	}()
	select {
	case <-ctx.Done():
		cfg.Log.Info("stopping before the node was open")
		return nil
	case err := <-opened:
		if err != nil {
			return err
		}
	}
	process.NotifySystemd(daemon.SdNotifyReady, cfg.Log)
	starting, started := context.WithCancel(ctx)
	defer started()
	go reportStart(starting, n, cfg.Log)
	var restart error
	select {
	case <-resized(starting, n, allowed, cfg.Log):
		cfg.Log.Info("restarting with the new memory limit")
		restart = node.ErrRenew
	case <-ctx.Done():
		cfg.Log.Info("stopping")
	case <-n.Asked():
		cfg.Log.Info("stopping at a client's request")
	case err := <-n.Fatal():
		if errors.Is(err, node.ErrRenew) {
			cfg.Log.Error("restarting the node in a new process", "err", err)
		} else {
			err = fmt.Errorf("the node cannot continue: %w", err)
		}
		kill(n)
		return err
	}
	if restart == nil {
		process.NotifySystemd(daemon.SdNotifyStopping, cfg.Log)
	}
	closing, cancel := context.WithTimeout(context.Background(), node.CloseTime)
	defer cancel()
	err := n.Close(closing)
	if errors.Is(err, context.DeadlineExceeded) {
		// The stop itself succeeded, and the clients can retry on other nodes.
		cfg.Log.Warn("disconnected clients that were still waiting for a reply")
		err = nil
	}
	if err != nil || ctx.Err() != nil {
		return err
	}
	return restart
}

// resized returns a channel that is closed when the node is to restart, because it may no longer use so many bytes.
func resized(ctx context.Context, n *node.Node, allowed int64, log *slog.Logger) <-chan struct{} {
	place := func(ctx context.Context) (rank int, whole bool) {
		own, whole := n.Status().ID, true
		for _, m := range n.Members(ctx) {
			if whole = whole && m.Alive; m.ID < own {
				rank++
			}
		}
		return rank, whole
	}
	due := make(chan struct{})
	go func() {
		r := process.Resize{Limit: func() int64 { return memory.Allowed("/") }, Place: place, Log: log}
		if r.Await(ctx, allowed) {
			close(due)
		}
	}()
	return due
}

// kill stops a node at once: it must not serve or vote with data that cannot be trusted.
func kill(n *node.Node) {
	killed := make(chan struct{})
	go func() {
		n.Kill()
		close(killed)
	}()
	select {
	case <-killed:
	case <-time.After(killTime): // exiting stops whatever hangs
	}
}

// reportStart logs where the node listens, and when it is ready.
func reportStart(ctx context.Context, n *node.Node, log *slog.Logger) {
	began := time.Now()
	log.LogAttrs(ctx, slog.LevelInfo, "listening", append(n.Listening(), slog.String("advertised", n.Addr()))...)
	for !n.Serves() {
		select {
		case <-ctx.Done():
			return
		case <-time.After(100 * time.Millisecond):
		}
	}
	log.Info("ready", "after", time.Since(began).Round(time.Millisecond))
}
