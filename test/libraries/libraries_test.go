//go:build libraries

// Package libraries runs the queue libraries that people use, unmodified, on
// three real nodes, kills and stops the leader under them, and counts what ran.
//
//	go test -v -count=1 -timeout 4h -tags libraries ./test/libraries               all
//	go test -v -count=1 -tags libraries ./test/libraries -run TestLibraries/huey   one
//	go test ... -args -jobs 300 -kills 1                                   a short run
//	go test ... -run TestCuts/huey -args -cuts 300 -kills 80   workers' nodes and connections end
//	go test ... -run TestDefaults               nodes without flags, through a transfer and a kill of the leader
//	go test ... -run 'TestExamples|TestDjango'  the code in the docs and in the chart's notes
//	go test ... -run TestTeams                  three teams and a cache, each with its own user and quota
//	go test ... -run TestSpread                 no kills, compared with a redis-server
//	go test ... -run TestRecipes -args -jobs 40 -kills 2   the applications of docs/recipes.md
//	go test ... -run TestMove -args -move-keys 2000000     from Redis to trivet and back, while workers run
//	go test ... -run TestMoveFromSentinel -args -move-rounds 8   the same from a Redis under Sentinel
//	go test ... -run TestRemedies               faults of libraries when connections die, also on Redis 8.8
//	go test ... -run TestDrain                  workers empty a cluster that is full; needs root
//	go test ... -run TestQueueLimit/haproxy/huey           the same at a queue's limit: one route, one library
//	go test ... -run TestSoak -args -soak 2h    backlogs larger than memory, with faults and an archive; needs root
//	go test ... -run TestBacklog -args -backlog 1000000    large backlogs, compared with Redis 8.8
//
// Each library has a directory with workers and producers as a user would write
// them, and a file that pins the versions. What they need is installed from the
// package registries into the user's cache directory: Python 3.15, Node.js 26
// with npm, Go, and Debian's ruby-sidekiq, haproxy and redis-server must be there.
// What is missing is a failure.
package libraries

import (
	"flag"
	"os"
	"testing"
	"time"

	"github.com/trivetdb/trivet/test/cluster"
)

var (
	jobs  = flag.Int("jobs", 2000, "jobs that the producers of a scenario make at least")
	tail  = flag.Int("tail", 4000, "bytes of each process's log that are printed when a scenario fails")
	kills = flag.Int("kills", 4, "how often a scenario ends the leader; SIGKILL and SIGTERM take turns. TestCuts kills so many nodes")
	cuts  = flag.Int("cuts", 20, "how many connections of workers TestCuts ends")
	pause = flag.Int("pause", 10, "milliseconds between two jobs of a producer")

	workers  = flag.Int("workers", 4, "processes of a library's workers in TestCuts, at most; some are started anew at each kill")
	together = flag.Bool("together", false, "TestCuts runs the libraries at once on one cluster, where a kill hits the workers of many")
)

func TestMain(m *testing.M) {
	flag.DurationVar(&patience, "patience", 10*time.Minute, "how long to wait for anything that should happen soon, on a busy machine")
	flag.Parse()
	os.Exit(cluster.Main(m, func(testing.TB) {}))
}

// A library is what a scenario needs to know of it.
type library struct {
	name    string
	modes   []string
	install func(t *testing.T, mode string) toolset
	workers func(tools toolset, mode string, nodes []string) [][]string // command lines
	produce func(tools toolset) []string                                // command line of one producer
	again   func(tools toolset) []string                                // of a worker for TestCuts, where the usual one takes seconds to be back; may be nil
	servers func(tools toolset) [][]string                              // command lines of what an application has beside its workers
	// How many jobs a worker process may hold when its connection dies by
	// SIGKILL, and what the library does with them then.
	holds  int
	loses  bool          // they are gone: it takes a job off the queue before it runs it
	twice  bool          // they may run again: it gives them to another worker
	slow   time.Duration // how long it may be until such a job runs again
	resend bool          // a producer may send a job again whose reply never came
}

// The modes: how the clients reach the nodes.
const (
	url       = "url"      // one address of a node that survives; followers forward
	through   = "service"  // one address before all nodes, which passes connections on to any; followers forward
	sentinel  = "sentinel" // the nodes as sentinels; followers forward
	clustered = "cluster"  // a Cluster client; followers redirect the connection that asks for the topology
)

var libraries = []library{
	huey, rq, celery, bullmq, bullmqNodeRedis, asynq, sidekiq, dramatiq, arq,
	bull, beeQueue, saq, streaq, taskiqList, taskiqStream, taskiqPubSub,
}

// TestLibraries runs each library in each of its modes.
func TestLibraries(t *testing.T) { runAll(t, libraries) }

func runAll(t *testing.T, libraries []library) {
	for _, l := range libraries {
		t.Run(l.name, func(t *testing.T) {
			for _, mode := range l.modes {
				t.Run(mode, func(t *testing.T) { run(t, l, mode, l.install(t, mode)) })
			}
		})
	}
}
