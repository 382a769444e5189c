package move

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/cmd/trivet/internal/display"
	"github.com/trivetdb/trivet/node/server"
)

const (
	// connectTime is how long Follow waits for a link that keeps failing.
	connectTime = 15 * time.Second
	// caughtUp is the lag at which Follow returns.
	caughtUp = 2 * time.Second
)

// Follow has a cluster follow a primary, and reports the progress until it has caught up.
func Follow(ctx context.Context, cluster, primary *admin.Client, replace bool, out io.Writer) error {
	side, err := Open(ctx, cluster)
	if err != nil {
		return err
	}
	defer side.Close()
	var options []any
	if !replace {
		options = append(options, "IFEMPTY")
	}
	err = side.follow(ctx, primary, primary.Addresses[0], options...)
	if err != nil && strings.Contains(err.Error(), "there are keys already") {
		return errors.New("the cluster has keys, and following replaces all of them: add --replace if that is what you want")
	}
	if err == nil {
		err = awaitLink(ctx, side, out)
	}
	if ctx.Err() != nil {
		return errors.New("stopped watching; the cluster goes on following the primary, see trivet status")
	}
	return err
}

func awaitLink(ctx context.Context, cluster *Side, out io.Writer) error {
	said, worked := "", time.Now()
	for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
		var s server.ClusterStatus
		text, err := cluster.report(ctx, "RAFT", "STATUS")
		if err == nil {
			err = json.Unmarshal([]byte(text), &s)
		}
		if err != nil {
			return err
		}
		l := s.Node.Link
		if l == nil {
			return errors.New("the cluster no longer follows the primary: somebody has promoted it")
		}
		if line := admin.DescribeLink(l); line != said {
			said = line
			fmt.Fprintln(out, line)
		}
		switch {
		case l.State == server.LinkStopped:
			return fmt.Errorf("the link has stopped: %s\nRemove the cause and run this command again, or make the cluster writable: trivet promote", display.Escape(l.Detail))
		case l.State == server.LinkUp && l.LagMillis >= 0 && l.LagMillis < caughtUp.Milliseconds():
			return nil
		case l.State != server.LinkConnecting:
			worked = time.Now()
		case l.Detail != "" && time.Since(worked) > connectTime:
			return fmt.Errorf("the leader cannot follow the primary: %s\nIt keeps trying, and the cluster is read-only. To give up: trivet promote", display.Escape(l.Detail))
		}
	}
	return ctx.Err()
}

// Promote makes a cluster writable, and says how far behind it was.
func Promote(ctx context.Context, cluster *admin.Client, force bool, out io.Writer) error {
	side, err := Open(ctx, cluster)
	if err != nil {
		return err
	}
	defer side.Close()
	args := []any{"RAFT", "UNFOLLOW"}
	if force {
		args = append(args, "FORCE")
	}
	reply := side.client.Do(ctx, args...)
	was, err := reply.Int64Slice()
	switch {
	case isNil(err):
		_, err = fmt.Fprintln(out, "The cluster follows no primary, and is writable already.")
	case err != nil && strings.Contains(err.Error(), "force the promotion"):
		return errors.New("the full sync has not finished, so the data are incomplete: wait for it, or add --force")
	case err != nil:
	case len(was) < 2 || was[0] < 0:
		_, err = fmt.Fprintln(out, "The cluster is writable. It never caught up with its primary.")
	default:
		behind := time.Duration(was[0]) * time.Millisecond
		_, err = fmt.Fprintf(out, "The cluster is writable. It has the primary's writes up to %s, %v ago, at offset %d. Later ones may be lost.\n",
			time.Now().Add(-behind).UTC().Format(time.RFC3339), behind, was[1])
	}
	return err
}
