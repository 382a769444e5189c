//go:build redis

package move

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/test/reference"
)

// A celeryWorker takes a job just before a pause begins, and records it just after.
type celeryWorker struct {
	t     *testing.T
	at    *side
	taken int
}

func (w *celeryWorker) take() {
	client, ctx := redis.NewClient(w.at.client.Options()), w.t.Context()
	w.t.Cleanup(func() { client.Close() })
	w.taken++
	w.at.do("RPUSH", "celery", fmt.Sprint(w.at.addr, "/", w.taken))
	job := client.Conn().BRPop(ctx, time.Minute, "celery").Val()
	w.at.do("CLIENT", "PAUSE", 60_000, "WRITE")
	go func() {
		_, _ = client.TxPipelined(ctx, func(p redis.Pipeliner) error { return p.ZAdd(ctx, "unacked_index", redis.Z{Member: job[1]}).Err() })
	}()
	for !strings.Contains(w.at.do("CLIENT", "LIST"), "cmd=zadd") && ctx.Err() == nil {
		time.Sleep(time.Millisecond)
	}
}

// The worker does that at the first pause only, or whenever the pause is lifted. The cutover then has to give up.
func TestCutoverLetsAWorkerRecordItsJob(t *testing.T) {
	t.Parallel()
	ours, theirs, _ := following(t, reference.Setup{})
	wire := &tripwire{t: t}
	url, addr := "redis://"+wire.front(theirs.addr), wire.front(ours.addr)
	recorded := 0
	for _, from := range []*side{theirs, ours} {
		args, to := []string{"cutover", url, "--reverse", ours.addr}, ours
		if from == ours {
			args, to = []string{"cutover", url, "--back"}, theirs
		}
		args = append(args, "--clients-retry")
		worker := &celeryWorker{t: t, at: from}
		for _, busy := range []bool{true, false} {
			before := worker.taken
			wire.atPause = func() {
				if worker.taken == before || busy && strings.Contains(wire.seen[len(wire.seen)-1], "UNPAUSE") {
					worker.take()
				}
			}
			o, _ := wire.run(t, addr, args, "", 0)
			writable := to
			if busy {
				o.want(t, 1, "workers take jobs faster", "undone")
				writable = from
			} else {
				o.want(t, 0)
			}
			recorded += worker.taken - before
			reference.Until(t, "every job that was taken is recorded", func(context.Context) bool {
				return writable.do("ZCARD", "unacked_index") == strconv.Itoa(recorded)
			})
		}
	}
}

// stalledWorker stops reading in the middle of a job, which the cluster then still owes to its queue.
func stalledWorker(t *testing.T, ours, theirs *side) net.Conn {
	trivet(t, ours.server, "cutover", theirs.url(), "--reverse", ours.addr).want(t, 0)
	ours.must(t, "RPUSH", "large", strings.Repeat("x", 16<<20))
	worker, err := net.Dial("tcp", ours.addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { worker.Close() })
	fmt.Fprint(worker, "BRPOP large 0\r\n")
	reference.Until(t, "Redis has the pop", func(context.Context) bool {
		return ours.do("LLEN", "large") == "0" && ours.info("feed_offset") == theirs.info("master_repl_offset")
	})
	return worker
}

func TestForcedCutoverNamesItsRisks(t *testing.T) {
	t.Parallel()
	ours, theirs, _ := following(t, reference.Setup{})
	stalledWorker(t, ours, theirs)
	wire, worker := &tripwire{t: t}, &celeryWorker{t: t, at: ours}
	wire.atPause = func() {
		if worker.taken == 0 || strings.Contains(wire.seen[len(wire.seen)-1], "UNPAUSE") {
			worker.take()
		}
	}
	args := []string{"cutover", "redis://" + wire.front(theirs.addr), "--back", "--force", "--timeout", "3s"}
	o, _ := wire.run(t, wire.front(ours.addr), args, "", 0)
	o.want(t, 0, "Jobs may be lost", "workers take jobs faster", "not reached their workers")
}

func TestCutoverWaitsForJobsInTransit(t *testing.T) {
	t.Parallel()
	ours, theirs, _ := following(t, reference.Setup{})
	worker := stalledWorker(t, ours, theirs)
	trivet(t, ours.server, "cutover", theirs.url(), "--back", "--clients-retry", "--timeout", "2s").want(t, 1, "1 pop whose", "undone")

	worker.Close()
	reference.Until(t, "the worker has left", func(context.Context) bool { return !strings.Contains(ours.do("CLIENT", "LIST"), "cmd=brpop") })
	trivet(t, ours.server, "cutover", theirs.url(), "--back").want(t, 0)
	if jobs := theirs.do("LLEN", "large"); jobs != "1" {
		t.Errorf("Redis has %s jobs", jobs)
	}
}
