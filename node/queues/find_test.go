package queues_test

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/node/queues"
	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/raw"
)

func (s server) bindCelery(separator string, names ...string) {
	for _, name := range names {
		s.do("SADD", "_kombu.binding."+name, name+separator+separator+name)
	}
}

func testLookup(s server) {
	s.failBull(1, 2)
	s.bindCelery("\x06\x16", "fast")
	s.run("SADD queues fast other", "HSET settings a 1", "RPUSH \xff\xfe job", "SELECT 2", "RPUSH reports job", "SELECT 0")
	finder := new(queues.Finder)
	for _, c := range []struct {
		library, name string
		kind          error
		text          string
	}{
		{"", "mail", queues.ErrNotFound, "no queue is called mail; did you mean bull:mail?"},
		{"", "bull:mial", queues.ErrNotFound, "did you mean bull:mail?"},
		{"", "reports", queues.ErrNotFound, "did you mean reports in database 2?"},
		{"", "no\x1bsuch", queues.ErrNotFound, `no queue is called "no\x1bsuch"`},
		{"", "fast", queues.ErrInvalid, "celery and sidekiq each have"},
		{"rq", "other", queues.ErrNotFound, "did you mean other of sidekiq?"},
		{"resque", "fast", queues.ErrInvalid, "no library is called resque"},
		{"", "settings", queues.ErrInvalid, "settings is a hash"},
	} {
		_, err := finder.Lookup(s.Context(), s.conn.Do, 0, c.library, c.name)
		s.fails(err, c.kind, c.text)
	}
	s.run("SET huey.r.idle.1 result")
	if q, err := finder.Lookup(s.Context(), s.conn.Do, 0, "", "idle"); q.Library != "huey" {
		s.Errorf("a queue that has only results: %v, %v", q.Library, err)
	}
	s.run("SADD rq:queues rq:queue:other")
	_, err := finder.Of(s.Context(), s.conn.Do, 0, "other")
	s.fails(err, queues.ErrInvalid, "ambiguous")
	s.run("DEL rq:queues")
	q, err := finder.Lookup(s.Context(), s.conn.Do, 0, "celery", "fast")
	s.check(err)
	_, err = q.Page(s.Context(), s.conn, queues.Query{State: queues.Delayed})
	s.fails(err, queues.ErrUnsupported, "celery does not record them")
	s.equal(s.page(s.queue("queue:fast"), queues.Query{State: queues.Running}).Total, -1)
	s.run("RPUSH zz job", "MOVE zz 7")
	s.nodes.Until("a page of one database has only its queue", cluster.Patience, func(ctx context.Context) bool {
		page, err := finder.Page(ctx, s.conn, queues.ListQuery{DB: new(7), Count: 1})
		return err == nil && len(page.Queues) == 1 && page.Queues[0].Name == "zz" && page.Next == ""
	})
	q, err = finder.Lookup(s.Context(), s.conn.Do, 0, "sidekiq", "*")
	s.check(err)
	s.equal(q.States, "[running delayed failed]")

	// An ID survives JSON, which a name that is not UTF-8 does not.
	text, err := json.Marshal(s.queue("\xff\xfe"))
	s.check(err)
	s.check(json.Unmarshal(text, &q))
	q, err = finder.ByID(s.Context(), s.conn.Do, q.ID)
	s.check(err)
	s.equal(q.Name, "\xff\xfe")
	s.equal(*q.Waiting, 1)
	_, err = finder.ByID(s.Context(), s.conn.Do, "nonsense")
	s.fails(err, queues.ErrNotFound, "")
}

func (s server) list() (names []string, cut string) {
	s.Helper()
	listing, err := new(queues.Finder).Page(s.Context(), s.conn, queues.ListQuery{})
	s.check(err)
	for _, q := range listing.Queues {
		names = append(names, q.Library+" "+q.Name)
	}
	return names, listing.Cut
}

func testListing(s server) {
	s.failBull(1, 1)
	s.do("EVAL", `for i = 1, 300 do redis.call('RPUSH', 'bull:mail:' .. i .. ':logs', 'line') end`, 0)
	s.run("RPUSH backlog a", "XADD app:events * a 1", "XADD bull:mail:events * a 1")
	names, cut := s.list()
	s.same(names, []string{"bullmq bull:mail", "list backlog", "stream app:events"})
	s.equal(cut, "")

	s.do("EVAL", `for i = 1, 200 do redis.call('RPUSH', 'list' .. i, 'job') end`, 0)
	names, cut = s.list()
	s.equal(len(names), 202)
	s.equal(cut, "The list is truncated: it has only 200 of the lists in database 0.")
}

func testCelery(s server) {
	for _, separator := range []string{"\x06\x16", ":"} {
		s.run("FLUSHALL")
		name := fmt.Sprint("tasks", len(separator)) // the node remembers the rates of a key
		s.bindCelery(separator, name, "spare")
		for _, priority := range []string{"9", "1", "5"} {
			s.do("LPUSH", name+separator+priority, "p"+priority)
		}
		names, _ := s.list()
		s.same(names, []string{"celery *", "celery spare", "celery " + name})
		q := s.queue(name)
		if *q.Waiting != 3 || q.Oldest == nil || q.In == nil || *q.In == 0 {
			s.Errorf("separator %q: %+v", separator, q)
		}
		s.do("LPUSH", name, "p0")
		s.same(s.waiting(name), []string{"p0", "p1", "p5", "p9"})
		s.mustMove(name, "spare", 2, 2)
		s.equal(s.do("LRANGE", "spare"+separator+"1", 0, -1), "[p1]")
		s.act(name, all(queues.Delete, queues.Waiting), 2)
		s.equal(*s.queue(name).Waiting, 0)
	}
}

func testReadOnly(s server) {
	s.failBull(1, 1)
	s.run("RPUSH saq:jobs:queued id", "SADD rq:queues rq:queue:odd", "RPUSH rq:failed:odd id", "RPUSH bull:mail:active 7",
		"HSET bull:old:meta opts.maxLenEvents 1", "HSET bull:pro:meta version bullmq-pro:7.1.0", "HSET bull:new:meta version bullmq:60.0.0")
	for name, why := range map[string]string{
		"jobs": "use its own tools", "odd": "rq:failed:odd is a list", "bull:mail:active": "part of a queue of bullmq",
		"bull:old": "does not record its version", "bull:pro": "not that of bullmq-pro:7.1.0", "bull:new": "not that of bullmq:60.0.0",
	} {
		q := s.queue(name)
		if !strings.Contains(q.ReadOnly, why) || len(q.Actions) > 0 || q.Pausable != q.PausesAtServer() {
			s.Errorf("%s: %+v", name, q)
		}
		_, err := queues.NewPlan(s.Context(), s.conn, q, all(queues.Delete, queues.Waiting))
		s.fails(err, queues.ErrUnsupported, why)
	}
	// The script checks again.
	plan := s.plan("bull:mail", all(queues.Retry, queues.Failed))
	s.run("HSET bull:mail:meta version bullmq:60.0.0")
	_, err := plan.Step(s.Context(), s.conn)
	s.fails(err, nil, "version of BullMQ")
	s.equal(s.run("ZCARD bull:mail:failed"), 1)
}

// A queue that has not changed since the snapshot still has an age, because KEDA fails on null.
func testRestart(s server) {
	s.bindCelery("\x06\x16", "idle")
	s.run("LPUSH idle a b", "SAVE")
	s.node.Stop()
	s.node.Start()
	s.nodes.Until("the node serves again", cluster.Patience, func(ctx context.Context) bool {
		c := s.node.Client()
		defer c.Close()
		return c.LLen(ctx, "idle").Val() == 2
	})
	s = connect(s.T, s.nodes, "")
	q, err := new(queues.Finder).Of(s.Context(), s.conn.Do, 0, "idle")
	s.check(err)
	if q.Oldest == nil || *q.Oldest == 0 || q.In == nil || q.Out == nil {
		s.Errorf("%+v", q)
	}
}

func TestNoCountsWithoutLeader(t *testing.T) {
	t.Parallel()
	nodes := cluster.Start(t, 3, "--reads", "local")
	nodes.Leveled()
	last := nodes.Leader()
	if v := raw.Connect(t, last.Redis).Do("QUEUE", "LIST"); v.IsError() {
		t.Fatal(v)
	}
	for _, n := range nodes.Others(last) {
		n.Kill()
	}
	nodes.Until("the node refuses", cluster.Patience, func(context.Context) bool {
		return strings.HasPrefix(raw.Connect(t, last.Redis).Do("QUEUE", "LIST").Str, "LOADING")
	})
}

// Applications give their own lists names that begin like a library's keys.
func TestListsThatResembleLibraries(t *testing.T) {
	t.Parallel()
	s := connect(t, cluster.Start(t, 1), "")
	s.run("SADD queues real", "RPUSH queue:real job")
	for _, key := range []string{"queue:real", "queue:emails", "app:queue:sms", "taskiq_high", "bq:exports", "bull:exports", "queues:exports", "jobs:waiting"} {
		s.do("RPUSH", key, "job")
		found, err := new(queues.Finder).Page(t.Context(), s.conn, queues.ListQuery{})
		s.check(err)
		if rows := slices.DeleteFunc(found.Queues, func(q queues.Queue) bool { return q.Key != key }); len(rows) != 1 {
			t.Errorf("%s is listed %d times", key, len(rows))
		}
	}
}
