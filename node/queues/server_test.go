package queues_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/node/queues"
	"github.com/trivetdb/trivet/test/cluster"
)

func TestMain(m *testing.M) { os.Exit(cluster.Main(m, func(testing.TB) {})) }

// A server is one user's connection to a real node.
type server struct {
	*testing.T
	nodes *cluster.Cluster
	node  *cluster.Node
	conn  queues.Conn
}

func startNode(t *testing.T) *cluster.Cluster {
	nodes := cluster.Start(t, 1)
	nodes.Leveled()
	return nodes
}

// TestOnNode runs the cases one after the other on one node, each with an empty database.
func TestOnNode(t *testing.T) {
	t.Parallel()
	nodes := startNode(t)
	for _, c := range []struct {
		name string
		run  func(server)
	}{
		{"Lookup", testLookup}, {"Listing", testListing}, {"Celery", testCelery}, {"Paging", testPaging},
		{"PagingWhileChanging", testPagingWhileChanging}, {"Search", testSearch}, {"RQError", testRQError},
		{"Move", testMove}, {"Stream", testStream}, {"Leases", testLeases}, {"OnlyCounted", testOnlyCounted},
		{"SetAside", testSetAside}, {"PauseAtServer", testPauseAtServer}, {"Head", testHead},
		{"LargeList", testLargeList}, {"Requests", testRequests}, {"ReadOnly", testReadOnly}, {"BullMQ5", testBullMQ5},
		{"Sidekiq", testSidekiq}, {"Atomic", testAtomic}, {"LostReply", testLostReply}, {"Full", testFull},
		{"BullMQGuards", testBullMQGuards}, {"LargeJobs", testLargeJobs}, {"Flows", testFlows}, {"FlowEdges", testFlowEdges},
		{"Unversioned", testUnversioned}, {"PauseObserved", testPauseObserved}, {"Reroute", testReroute}, {"ForeignJobs", testForeignJobs},
		{"SharedSets", testSharedSets}, {"UniqueLocks", testUniqueLocks}, {"RetryParent", testRetryParent}, {"NewNames", testNewNames},
		{"RetryOrder", testRetryOrder}, {"DeletedChild", testDeletedChild}, {"OtherDependencies", testOtherDependencies},
		{"PrefixedCelery", testPrefixedCelery}, {"Dependents", testDependents}, {"DeniedParent", testDeniedParent},
		{"Catalog", testCatalog}, {"Drained", testDrained}, {"ManyQueues", testManyQueues}, {"HiddenQueues", testHiddenQueues}, {"Oldest", testOldest},
		{"LayoutsAgree", testLayoutsAgree}, {"DeadLetters", testDeadLetters}, {"ManySmallLists", testManySmallLists},
		{"MoveToNamespace", testMoveToNamespace}, {"Results", testResults}, {"ReusedIDs", testReusedIDs},
		{"TakenAgain", testTakenAgain}, {"CeleryTakers", testCeleryTakers}, {"RunningChild", testRunningChild},
		{"ReleasedPriority", testReleasedPriority}, {"SetAsideWithPriority", testSetAsideWithPriority},
		{"Bytes", testBytes}, {"BytesWithLargeJob", testBytesWithLargeJob}, {"ExpiredJobs", testExpiredJobs}, {"NotDue", testNotDue},
		{"ConfinedUsers", testConfinedUsers}, {"ConfinedScan", testConfinedScan}, {"UnusedDatabases", testUnusedDatabases},
		{"NoPlainList", testNoPlainList}, {"SeparatorInName", testSeparatorInName}, {"SlowScan", testSlowScan}, {"Restart", testRestart},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := connect(t, nodes, "")
			s.run("FLUSHALL")
			c.run(s)
		})
	}
}

func connect(t *testing.T, nodes *cluster.Cluster, user string) server {
	node := nodes.Nodes[0]
	options := &redis.Options{Addr: node.Redis, ReadTimeout: cluster.Patience, Protocol: 3}
	if user != "" {
		options.Username, options.Password, options.Protocol = user, "secret", 2
	}
	pool := redis.NewClient(options)
	t.Cleanup(func() { pool.Close() })
	conn := pool.Conn()
	result := func(cmd *redis.Cmd) (any, error) {
		if errors.Is(cmd.Err(), redis.Nil) {
			return nil, nil
		}
		return cmd.Result()
	}
	return server{t, nodes, node, queues.Conn{
		Do: func(ctx context.Context, args ...any) (any, error) { return result(conn.Do(ctx, args...)) },
		Pipeline: func(ctx context.Context, commands [][]any) (replies []any, _ error) {
			pipe := conn.Pipeline()
			for _, args := range commands {
				pipe.Do(ctx, args...)
			}
			sent, _ := pipe.Exec(ctx)
			for _, cmd := range sent {
				v, err := result(cmd.(*redis.Cmd))
				if err != nil {
					v = err
				}
				replies = append(replies, v)
			}
			return replies, nil
		},
	}}
}

func (s server) do(args ...any) string {
	s.Helper()
	v, err := s.conn.Do(s.Context(), args...)
	s.check(err)
	return fmt.Sprint(v)
}

// run runs commands whose arguments have no spaces, and returns the last reply.
func (s server) run(lines ...string) (reply string) {
	s.Helper()
	for _, line := range lines {
		var args []any
		for word := range strings.SplitSeq(line, " ") {
			args = append(args, word)
		}
		reply = s.do(args...)
	}
	return reply
}

func (s server) check(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s server) equal(got, want any) {
	s.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		s.Errorf("got %.300s, want %.300s", fmt.Sprint(got), fmt.Sprint(want))
	}
}

func (s server) fails(err, kind error, text string) {
	s.Helper()
	if err == nil || kind != nil && !errors.Is(err, kind) || !strings.Contains(err.Error(), text) {
		s.Errorf("got %v, want %v with %q", err, kind, text)
	}
}

func (s server) queue(name string) *queues.Queue {
	s.Helper()
	q, err := new(queues.Finder).Lookup(s.Context(), s.conn.Do, 0, "", name)
	s.check(err)
	return &q
}

func (s server) page(q *queues.Queue, query queues.Query) queues.Page {
	s.Helper()
	page, err := q.Page(s.Context(), s.conn, query)
	s.check(err)
	return page
}

// labels returns the ID of each job, or its text if it has none.
func labels(jobs []queues.Job) (all []string) {
	for _, j := range jobs {
		if j.ID == "" {
			j.ID = j.Raw
		}
		all = append(all, j.ID)
	}
	return all
}

// peek returns the labels of all jobs that match a query, from all pages.
func (s server) peek(name string, query queues.Query) (all []string) {
	s.Helper()
	for q := s.queue(name); ; {
		page := s.page(q, query)
		if all, query.Cursor = append(all, labels(page.Jobs)...), page.Next; page.Next == "" {
			return all
		}
	}
}

func (s server) waiting(name string) []string {
	s.Helper()
	return s.peek(name, queues.Query{State: queues.Waiting, Count: 1000})
}

func (s server) plan(name string, r queues.Request) *queues.Plan {
	s.Helper()
	p, err := queues.NewPlan(s.Context(), s.conn, s.queue(name), r)
	s.check(err)
	return p
}

func (s server) execute(p *queues.Plan) queues.Progress {
	s.Helper()
	for {
		progress, err := p.Step(s.Context(), s.conn)
		s.check(err)
		if progress.Finished {
			return progress
		}
	}
}

// act carries out a request that must succeed for exactly n jobs.
func (s server) act(name string, r queues.Request, n int64) {
	s.Helper()
	p := s.plan(name, r)
	s.equal(p.Count, n)
	s.equal(s.execute(p), queues.Progress{Done: n, Finished: true})
}

func all(action queues.Action, state queues.State) queues.Request {
	return queues.Request{Action: action, State: state, All: true}
}

func (s server) move(from, to string, limit int64) (*queues.Plan, error) {
	s.Helper()
	q := s.queue(from)
	destination, err := new(queues.Finder).Destination(s.Context(), s.conn.Do, q, "", to)
	if err != nil {
		return nil, err
	}
	return queues.NewPlan(s.Context(), s.conn, q, queues.Request{Action: queues.Move, State: queues.Waiting, All: true, Limit: limit, To: &destination})
}

func (s server) mustMove(from, to string, limit, want int64) {
	s.Helper()
	p, err := s.move(from, to, limit)
	s.check(err)
	s.equal(s.execute(p), queues.Progress{Done: want, Finished: true})
}

// failBull stores failed jobs of the BullMQ queue "mail". Ten have the same time, and every third
// has timed out.
func (s server) failBull(first, last int) {
	s.Helper()
	s.run("HSET bull:mail:meta version bullmq:6.7.0 opts.maxLenEvents 100")
	for ; first <= last; first += 2000 {
		s.do("EVAL", `for i = tonumber(ARGV[1]), tonumber(ARGV[2]) do
			local id = string.format('%07d', i)
			redis.call('HSET', 'bull:mail:' .. id, 'name', 'send', 'data', '{}', 'atm', 2,
				'failedReason', i % 3 == 0 and 'Timeout after ' .. i .. ' ms' or 'HTTP 50' .. i % 3)
			redis.call('ZADD', 'bull:mail:failed', 1000 + math.floor(i / 10), id)
		end`, 0, first, min(first+1999, last))
	}
}

// ids returns the IDs that failBull gives its jobs, in either direction.
func ids(first, last int) (all []string) {
	for i := min(first, last); i <= max(first, last); i++ {
		all = append(all, fmt.Sprintf("%07d", i))
	}
	if first > last {
		slices.Reverse(all)
	}
	return all
}

func (s server) same(got, want []string) {
	s.Helper()
	if !slices.Equal(got, want) {
		s.Errorf("got %d: %.200s, want %d: %.200s", len(got), fmt.Sprint(got), len(want), fmt.Sprint(want))
	}
}
