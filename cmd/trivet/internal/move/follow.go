package move

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/cmd/trivet/internal/change"
	"github.com/trivetdb/trivet/cmd/trivet/internal/display"
	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/server"
)

const (
	// connectTime is how long Follow waits for a link that keeps failing.
	connectTime = 15 * time.Second
	// caughtUp is the lag at which Follow returns.
	caughtUp = 2 * time.Second
	// levelTime is how long a new cluster may take to get a leader and its level.
	levelTime = 10 * time.Second
)

// credentials are how a cluster logs in to its primary.
type credentials struct {
	user, password string
	tls            bool
}

func (s *Side) credentials() credentials {
	return credentials{s.dialer.User, s.dialer.Password, s.dialer.TLS != nil}
}

func followCommand(addr string, login credentials) []any {
	args := []any{"RAFT", "FOLLOW", addr}
	if login.password != "" {
		args = append(args, "AUTH", login.user, login.password)
	}
	if login.tls {
		args = append(args, "TLS")
	}
	return args
}

// A Follow makes a cluster the replica of a primary, and waits until it has caught up.
type Follow struct {
	Primary *admin.Client
	Replace bool
	Users   acl.Import
	Out     io.Writer // gets the progress

	cluster *Side
	source  facts
	direct  *Side // the source, if it can be reached from here too
	plan    plan
}

const copyOnce = "stop the producers and workers, and copy the data once: trivet import, without --follow"

// Look returns the plan. The source is judged as the nodes see it, since they may have other credentials and
// another network than this command.
func (f *Follow) Look(ctx context.Context, cluster *Side) (*change.Plan, error) {
	f.cluster = cluster
	if err := checkCluster(f.cluster.facts); err != nil {
		return nil, err
	}
	if err := f.cluster.awaitLevel(ctx); err != nil {
		return nil, err
	}
	addr, login := f.Primary.Addresses[0], credentials{f.Primary.User, f.Primary.Password, f.Primary.TLS}
	if err := f.reach(ctx, addr, login); err != nil {
		return nil, err
	}
	p := &f.plan
	p.found(f.source, f.cluster.facts)
	if err := f.checkSource(ctx); err != nil {
		return nil, err
	}
	if err := f.cluster.checkDatabases(ctx, f.source.used()); err != nil {
		return nil, err
	}
	condition, err := f.weighData(ctx)
	if err != nil {
		return nil, err
	}
	condition = append(condition, f.planUsers(ctx)...)
	var all steps
	all.add(f.cluster, "become a read-only replica of "+addr, func(ctx context.Context) error {
		err := f.cluster.do(ctx, append(followCommand(addr, login), condition...)...)
		if spec.ErrorID("link-has-keys").Matches(err) {
			return change.Refuse(errHasKeys)
		} else if err != nil && !isReply(err) {
			return fmt.Errorf("%w\nThe cluster may or may not follow the primary: see trivet status", err)
		}
		return err
	})
	f.adoptName(ctx, &all)
	p.list(all)
	p.Act = all.run
	p.check("", f.awaitLink)
	return &p.Plan, nil
}

// awaitLevel waits until a new cluster can replicate.
func (s *Side) awaitLevel(ctx context.Context) error {
	return eventually(ctx, levelTime, func() error {
		if _, known := s.fields["level"]; !known || s.level() >= fsm.RollingLevel {
			return nil
		}
		if err := s.look(ctx); err != nil {
			return err
		}
		return fmt.Errorf("replication needs a leader and cluster level %d, and %v has level %d: start or upgrade all nodes, and see trivet status", fsm.RollingLevel, s, s.level())
	})
}

func (f *Follow) reach(ctx context.Context, addr string, login credentials) (err error) {
	f.source, err = f.cluster.probe(ctx, addr, login)
	if err != nil && !errors.Is(err, errCannotProbe) {
		return fmt.Errorf("the cluster cannot follow %s: %w", addr, explainOther(addr, display.EscapeError(err)))
	}
	direct, errDirect := OpenOther(ctx, f.Primary)
	if errDirect == nil {
		f.cluster.peers = append(f.cluster.peers, direct)
	}
	switch {
	case err != nil && errDirect != nil:
		return errors.Join(errDirect, f.cluster.need(ctx, mayLink))
	case err != nil:
		f.source, f.direct = direct.facts, direct
	case errDirect == nil && direct.is(f.source):
		f.direct = direct
	}
	return nil
}

func (f *Follow) checkSource(ctx context.Context) error {
	source, cluster := f.source, f.cluster.facts
	if err := checkOther(cluster, source); err != nil {
		return err
	}
	_, continues := f.continues()
	switch refusal := source.fields["replication_refused"]; {
	case source.shard && (f.direct == nil || !f.direct.ownsAllSlots(ctx)):
		return fmt.Errorf("%v is one shard of a Redis Cluster, and a link can follow only one server. To move all shards, %s", source, copyOnce)
	case strings.HasPrefix(refusal, "NOPERM"):
		return fmt.Errorf("%v does not let this user replicate: %q. It needs +psync +replconf, and at a trivet +raft|backup. If you cannot grant that, %s", source, refusal, copyOnce)
	case refusal != "":
		return fmt.Errorf("%v does not allow replication, like most managed services: %q. Instead, %s", source, refusal, copyOnce)
	case source.trivet && !continues && cluster.fields["newest_level"] != "" && source.level() > uint64(cluster.fields.number("newest_level")):
		return fmt.Errorf("%v has level %d, whose data %v cannot load: upgrade it first, and remove --max-level", source, source.level(), cluster)
	case source.follows && !cluster.follows && source.followsCluster(cluster):
		return fmt.Errorf("%v follows this cluster, so neither would take writes. To move the writes there: trivet cutover --back", source)
	case f.direct != nil && !source.trivet && !source.follows && f.direct.isFenced(ctx):
		return fmt.Errorf("a cutover has fenced %v, so neither side would take writes. To move back, run trivet cutover with --finish --reverse, "+
			"and then with --back. To use Redis's older data instead, first set its %s to 0", source, minReplicas)
	case cluster.up() && cluster.id == source.previous && cluster.primary != source.addr:
		f.plan.warn("%v has left %s, which still runs and may take writes. A cutover will not fence that one.", source, cluster.primary)
	case source.follows && !source.trivet:
		f.plan.warn("%v is a replica. For the cutover, name its primary, %s.", source, source.primary)
	}
	return nil
}

// followsCluster reports whether a replica's primary is the cluster.
func (x facts) followsCluster(cluster facts) bool {
	return x.id != "" && (x.id == cluster.id || x.id == cluster.previous && !x.up()) || x.primary == cluster.addr ||
		cluster.identity != "" && x.fields["link_cluster_id"] == cluster.identity
}

// followsAnother reports whether a cluster's link remembers another cluster than the server.
func (x facts) followsAnother(server facts) bool {
	known := x.fields["link_cluster_id"]
	return known != "" && server.identity != "" && known != server.identity
}

var errHasKeys = errors.New("the cluster has keys, and following replaces all of them: add --replace if that is what you want")

// weighData notes what the cluster would lose, and returns the condition under which it follows.
func (f *Follow) weighData(ctx context.Context) (condition []any, _ error) {
	cluster, p := f.cluster, &f.plan
	has, err := cluster.contents(ctx)
	if err != nil {
		return nil, err
	}
	all := fmt.Sprintf("%v: its %v, which the data of %v replace", cluster, has, f.source)
	sameAddr, keeps := cluster.follows && cluster.primary == f.source.addr, strings.Contains(cluster.detail, server.LinkKeepsData)
	switch ahead, continues := f.continues(); {
	case !has.any():
		f.weighLibraries(ctx, has.libraries)
	case sameAddr && cluster.fields["link_may_replace"] == "1": // an earlier command had the flag, and has not got so far
		p.Losses = append(p.Losses, all)
	case keeps || sameAddr && cluster.followsAnother(f.source):
		p.lose(all, f.Replace, fmt.Errorf("%v may have lost the data that the cluster keeps (%v). To use them: trivet promote. To replace them: add --replace", f.source, has))
	case f.source.keys == 0 && !(continues && sameAddr && cluster.up()):
		p.lose(all, f.Replace, fmt.Errorf("%v has no keys, and following it would erase the cluster's %v. "+
			"To use them: trivet promote. To erase them: add --replace", f.source, has))
	case continues && ahead > 0:
		p.lose(fmt.Sprintf("%v: the last %d bytes of its former primary's writes, which %v never got", cluster, ahead, f.source), f.Replace,
			fmt.Errorf("%v has taken over without the last %d bytes of writes that the cluster has: add --replace to drop those, as Redis has", f.source, ahead))
	case continues && !f.Replace && !sameAddr:
		return []any{"NOREPLACE"}, nil
	case sameAddr:
	default:
		p.lose(all, f.Replace, errHasKeys)
	}
	if f.Replace {
		return nil, nil
	}
	return []any{"IFEMPTY"}, nil
}

// continues reports whether the source has the stream that the cluster follows, or has taken that over. The
// cluster may then be some bytes ahead of it.
func (f *Follow) continues() (ahead int64, _ bool) {
	switch cluster, source := f.cluster.facts, f.source; {
	case !cluster.follows:
		return 0, false
	case cluster.id != "" && cluster.id == source.previous && !source.trivet:
		return cluster.offset - (source.fields.number("second_repl_offset") - 1), true
	case cluster.id != "" && (cluster.id == source.id || cluster.id == source.previous):
		return 0, true
	default:
		return 0, source.trivet && source.identity != "" && source.identity == cluster.fields["link_cluster_id"]
	}
}

// weighLibraries notes the function libraries that a full sync would take from a cluster without keys.
func (f *Follow) weighLibraries(ctx context.Context, ours []string) {
	if f.direct == nil || f.cluster.follows {
		return
	}
	theirs, err := f.direct.libraries(ctx)
	ours = slices.DeleteFunc(ours, func(name string) bool { return theirs[name] != nil })
	if err == nil && len(ours) > 0 {
		f.plan.lose(fmt.Sprintf("%v: the function libraries %s", f.cluster, quoteAll(ours)), f.Replace,
			fmt.Errorf("following would delete the cluster's function libraries %s: add --replace if that is what you want", quoteAll(ours)))
	}
}

// adoptName gives the cluster the name of the source's Sentinel group, so that clients may list it at once.
func (f *Follow) adoptName(ctx context.Context, all *steps) {
	if f.direct == nil || f.source.trivet || !f.direct.watched(ctx) {
		return
	}
	hello, ok := f.direct.overhear(ctx)
	if !ok || f.cluster.need(ctx, maySet) != nil {
		f.plan.warn("Sentinels watch %v. Do not list the cluster among your clients' Sentinels before you have set its %s: see docs/import.md.", f.source, fsm.SentinelName)
		return
	}
	nameCluster(all, f.cluster, hello.group)
	f.plan.warn("Sentinels watch %v as %q. The cluster will answer to that name after: trivet cutover --sentinel redis://%s", f.source, hello.group, hello.sentinel)
}

func (f *Follow) awaitLink(ctx context.Context) error {
	said, worked := "", time.Now()
	for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
		s, err := admin.ParseStatus(f.cluster.report(ctx, "RAFT", "STATUS"))
		l := s.Node.Link
		switch {
		case ctx.Err() != nil:
			continue
		case err != nil:
			return fmt.Errorf("%w\nThe cluster goes on following the primary; see trivet status", err)
		case l == nil:
			return errors.New("the cluster no longer follows the primary: somebody has promoted it")
		}
		if line := admin.DescribeLink(l); line != said {
			said = line
			fmt.Fprintln(f.Out, line)
		}
		switch {
		case l.State == server.LinkStopped:
			return admin.LinkProblem(l)
		case l.State == server.LinkUp && l.LagMillis >= 0 && l.LagMillis < caughtUp.Milliseconds():
			return nil
		case l.State != server.LinkConnecting:
			worked = time.Now()
		case l.Detail != "" && time.Since(worked) > connectTime:
			return fmt.Errorf("the leader cannot follow the primary: %s\nIt keeps trying, and the cluster is read-only. To give up: trivet promote", display.Escape(l.Detail))
		}
	}
	return errors.New("stopped watching; the cluster goes on following the primary, see trivet status")
}
