package server

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/trivetdb/trivet/node/server/internal/counters"
	"github.com/trivetdb/trivet/node/server/internal/netio"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/random"
	"github.com/trivetdb/trivet/test/raw"
)

// These tests run on virtual time, with a limit of four jobs.
const (
	jobBytes    = 512 << 10
	tightMemory = 4 * jobBytes
)

var job = strings.Repeat("x", jobBytes)

func encoded(words ...string) string { return string(raw.Encode(words...)) }

func withTightMemory(t *testing.T, test func(t *testing.T, f *fixture)) {
	synctest.Test(t, func(t *testing.T) {
		test(t, startInMemory(t, Options{ClientMemory: tightMemory, LargestWrite: func() (int, int) { return 16 * jobBytes, 16 * jobBytes }}))
	})
}

// patientClient returns a client whose reads and writes never time out.
func (f *fixture) patientClient() *wire {
	w := f.dial(f.redis)
	w.SetDeadline(time.Time{})
	return w
}

func (f *fixture) ended() uint64 {
	return f.counts.Ended[counters.EndedByMemory].Load() + f.counts.Silent.Load()
}

// exchange sends everything before it reads so many replies, and returns the last.
func (w *wire) exchange(text string, replies int) (v resp.Value) {
	w.SetDeadline(time.Time{})
	_, err := io.WriteString(w, text)
	for ; replies > 0 && err == nil; replies-- {
		if v, err = w.Conn.Receive(); v.IsError() {
			w.t.Errorf("%.40q: %s", text, v.Str)
		}
	}
	if err != nil {
		w.t.Errorf("%.40q: %v", text, err)
	}
	return v
}

// Many clients do all that takes memory at once. All are served, and nobody is disconnected.
func TestLargeClientsTakeTurns(t *testing.T) {
	for _, spare := range []int64{0, 5 * jobBytes, ampleDisk} {
		testLargeClients(t, spare)
	}
}

func testLargeClients(t *testing.T, spare int64) {
	rng := random.New(t)
	kinds := []func(w *wire, me string){
		func(w *wire, me string) { // a producer, whose transaction exceeds the limit
			w.exchange("MULTI\r\n"+strings.Repeat(encoded("HSET", me, "data", job), 6)+"EXEC\r\n", 8)
		},
		func(w *wire, me string) { // a worker that has to store its job
			v := w.exchange(encoded("RPUSH", "q", job)+"BLPOP q 0\r\n", 2)
			if len(v.Elems) != 2 || v.Elems[1].Str != job {
				t.Errorf("the job is %.40v", v)
			}
			w.exchange("MULTI\r\n"+encoded("HSET", "unacked", me, job)+"EXEC\r\n", 3)
		},
		func(w *wire, me string) { w.exchange(strings.Repeat(encoded("ECHO", job), 8), 8) },
		func(w *wire, me string) {
			w.exchange(strings.Repeat(encoded("GETSET", "big", job)+"GET big\r\n", 4), 8)
		},
		func(w *wire, me string) { w.exchange("MGET big big big big big big big big big\r\n", 1) },
		func(w *wire, me string) { w.exchange(strings.Repeat(encoded("ECHO", job[:8<<10]), 400), 400) },
	}
	withSpool(t, spare, func(t *testing.T, f *spoolFixture) {
		f.write("SET", "big", job)
		var clients sync.WaitGroup
		wires := make([]*wire, random.Size(18, 200))
		for i := range wires {
			wires[i] = f.patientClient()
			synctest.Wait() // or the listener's backlog overflows
		}
		for i, w := range wires {
			first, second := kinds[i%len(kinds)], kinds[rng.IntN(len(kinds))]
			clients.Go(func() {
				first(w, fmt.Sprint(i))
				second(w, fmt.Sprint(i))
			})
		}
		clients.Wait()
		time.Sleep(time.Second) // a pop counts until the tracker has seen its reply arrive
		if synctest.Wait(); f.ended() > 0 || f.usage.Bytes() > 0 {
			t.Errorf("%d clients were ended, and %d bytes are held", f.ended(), f.usage.Bytes())
		}
	})
}

// Clients that stall hold the limit and one request at most, whatever they do. Small requests go on. A
// client is ended only after the timeout, and only for others that wait.
func TestStalledClients(t *testing.T) {
	for name, text := range map[string]string{
		"reads":         "MGET big big\r\n",
		"pops":          "RPOPLPUSH q q\r\n",
		"blocking pops": "BRPOPLPUSH q q 0\r\n",
		"scripts":       encoded("EVAL", "return redis.call('GET', 'big')", "0"),
		"transactions":  "MULTI\r\nGET big\r\nEXEC\r\n",
		"half requests": encoded("ECHO", job+job)[:jobBytes],
		"queues":        "MULTI\r\n" + encoded("SET", "k", job+job),
		"watched keys":  encoded("WATCH", job+job),
	} {
		t.Run(name, func(t *testing.T) {
			withTightMemory(t, func(t *testing.T, f *fixture) {
				f.write("SET", "big", job+job)
				f.write("RPUSH", "q", job+job)
				stall := func(clients int) {
					for range clients {
						go io.WriteString(f.patientClient(), text)
						synctest.Wait()
					}
				}
				stall(1)
				time.Sleep(3 * defaultWriteTimeout)
				if f.ended() > 0 {
					t.Fatal("a client was ended for nobody")
				}
				stall(7)
				if held := f.usage.Bytes(); held > tightMemory+8*jobBytes || !f.waits() {
					t.Fatalf("%d bytes are held, and nobody may be waiting", held)
				}
				began, me := time.Now(), f.patientClient()
				me.exchange("RPUSH small a\r\nLPOP small\r\nGET none\r\nLRANGE small 0 -1\r\nEVAL 'return 1' 0\r\n", 5)
				if time.Since(began) > 0 {
					t.Errorf("small requests took %v", time.Since(began))
				}
				patience := defaultWriteTimeout
				if name == "reads" { // the first has used up the timeout
					patience = 5 * time.Second
				}
				if time.Sleep(patience - time.Second); f.ended() > 1 {
					t.Errorf("%d clients were ended early", f.ended())
				}
				me.exchange(encoded("ECHO", strings.Repeat(job, 5)), 1)
				if got := infoFields(t, f.dial(f.redis), "INFO stats")["evicted_clients"]; got == "0" {
					t.Errorf("evicted_clients:%s", got)
				}
				for _, se := range f.conns.List() {
					se.Kill()
				}
			})
		})
	}
}

// A process that freezes has many connections. Those that get memory later must not each stall for the whole
// timeout, unless ending them could lose a job.
func TestStallsDoNotAddUp(t *testing.T) {
	const stalled = 20
	for text, quick := range map[string]bool{
		"MGET big big big\r\n": true, "LPOP q\r\n": true, "BRPOP q 0\r\n": true,
		"EVAL \"return redis.call('MGET', 'big', 'big', 'big')\" 0\r\n": false,
	} {
		withTightMemory(t, func(t *testing.T, f *fixture) {
			f.write("SET", "big", job+job)
			for range stalled {
				f.write("RPUSH", "q", job+job+job)
				go io.WriteString(f.patientClient(), text)
				synctest.Wait()
			}
			began := time.Now()
			f.patientClient().exchange(encoded("ECHO", strings.Repeat(job, 5)), 1)
			if took := time.Since(began); took < defaultWriteTimeout || (took < stalled*defaultWriteTimeout/3) != quick {
				t.Errorf("behind %d of %q, a large request took %v", stalled, text, took)
			}
			for _, se := range f.conns.List() {
				se.Kill()
			}
		})
	}
}

// A worker that puts a job back gives up after some seconds, and the job is lost. So it must not wait for others to read.
func TestRequestsPassUnreadReplies(t *testing.T) {
	const threads = 6 // Sidekiq's heartbeat has the job of each
	heartbeat := "MULTI\r\n" + strings.Repeat(encoded("HSET", "work", "1", job), threads) + "EXEC\r\n"
	for _, text := range []string{encoded("ZADD", "retry", "1", job), heartbeat} {
		withTightMemory(t, func(t *testing.T, f *fixture) {
			for range 8 {
				f.write("RPUSH", "q", job+job[:jobBytes/4])
				go io.WriteString(f.patientClient(), "LPOP q\r\n")
				synctest.Wait()
			}
			if !f.waits() {
				t.Fatal("no worker waits")
			}
			began := time.Now()
			f.patientClient().exchange(text, 1+(threads+1)*strings.Count(text, "MULTI"))
			if took := time.Since(began); took > 0 {
				t.Errorf("%.20q took %v", text, took)
			}
			for _, se := range f.conns.List() {
				se.Kill()
			}
		})
	}
}

// Nobody knows what a pop returns before it runs. Large ones wait once the memory is used up.
func TestUnforeseenReplies(t *testing.T) {
	withTightMemory(t, func(t *testing.T, f *fixture) {
		var workers []*wire
		for i := range 20 {
			f.write("RPUSH", fmt.Sprint(i), job)
			workers = append(workers, f.patientClient())
			fmt.Fprintf(workers[i], "LPOP %d\r\n", i)
			synctest.Wait()
		}
		if held := f.usage.Bytes(); held > 2*tightMemory || !f.waits() {
			t.Errorf("%d bytes are held, and nobody may be waiting", held)
		}
		for _, w := range workers {
			w.exchange("", 1)
		}
		if f.ended() > 0 {
			t.Error("a client was ended")
		}
	})
}

// waits reports whether a client waits for memory.
func (f *fixture) waits() bool {
	for _, se := range f.conns.List() {
		if se.Usage.Waits() {
			return true
		}
	}
	return false
}

// A client that sends or reads keeps its memory for any time, though others wait for it.
func TestSlowClientsStay(t *testing.T) {
	withTightMemory(t, func(t *testing.T, f *fixture) {
		const piece = 256 << 10
		text, slow, other := encoded("ECHO", strings.Repeat(job, 10)), f.patientClient(), f.patientClient()
		var waiting sync.WaitGroup
		for at := 0; at < len(text); at += piece {
			io.WriteString(slow, text[at:min(at+piece, len(text))])
			if time.Sleep(defaultWriteTimeout / 2); at == 0 {
				waiting.Go(func() { other.exchange(text, 1) })
			}
		}
		for range 10 * jobBytes / piece {
			if _, err := io.CopyN(io.Discard, slow, piece); err != nil {
				t.Fatal(err)
			}
			time.Sleep(defaultWriteTimeout / 2)
		}
		if waiting.Wait(); f.ended() > 0 {
			t.Error("a client was ended")
		}
	})
}

// Subscribers may be busy for any time, and share a message. Only more than the node can hold ends them.
func TestBusySubscribers(t *testing.T) {
	withTightMemory(t, func(t *testing.T, f *fixture) {
		publisher := f.patientClient()
		publisher.exchange("CONFIG SET client-output-buffer-limit 'pubsub 0 0 0'\r\n", 1)
		var subscribers []*wire
		for range 5 {
			subscribers = append(subscribers, f.patientClient())
			subscribers[len(subscribers)-1].exchange("SUBSCRIBE c\r\n", 1)
		}
		publisher.exchange(strings.Repeat(encoded("PUBLISH", "c", job), 6), 6)
		time.Sleep(3 * defaultWriteTimeout)
		for _, w := range subscribers {
			w.exchange("", 6)
		}
		if synctest.Wait(); f.ended() > 0 || f.usage.Bytes() > 0 {
			t.Fatalf("%d clients were ended, and %d bytes are held", f.ended(), f.usage.Bytes())
		}
		publisher.exchange(strings.Repeat(encoded("PUBLISH", "c", job[:8<<10]), 200), 200)
		if synctest.Wait(); f.ended() == 0 || f.ended() == 5 || f.usage.Bytes() > 2*tightMemory+tightMemory/8 {
			t.Errorf("after a flood, %d clients were ended, and %d bytes are held", f.ended(), f.usage.Bytes())
		}
		for _, w := range subscribers {
			w.Close()
		}
	})
}

// What can never fit gets an error, and the connection goes on.
func TestBeyondMemory(t *testing.T) {
	withTightMemory(t, func(t *testing.T, f *fixture) {
		const refusal = "-OOM command or transaction refused: the nodes' memory has space for one of 8 MB at most\r\n"
		w := f.dial(f.redis)
		w.send("SET a 1\r\n" + encoded("SET", "k", strings.Repeat(job, 17), "NX") + "EXISTS k\r\n")
		w.expect("+OK\r\n" + refusal + ":0\r\n")
		w.send("MULTI\r\n" + strings.Repeat(encoded("SET", "k", job), 17) + "EXEC\r\nEXISTS k\r\n")
		w.expect("+OK\r\n" + strings.Repeat("+QUEUED\r\n", 15) + refusal + "+QUEUED\r\n-" + errExecAbort.Str + "\r\n:0\r\n")
		if synctest.Wait(); f.usage.Bytes() > 0 {
			t.Errorf("%d bytes are held", f.usage.Bytes())
		}
	})
}

// A pipeline whose replies are large is answered part by part, as its client reads them.
func TestPipelineOfLargePops(t *testing.T) {
	withTightMemory(t, func(t *testing.T, f *fixture) {
		const jobs = 150 // more than two entries have room for
		w, other := f.patientClient(), f.patientClient()
		w.exchange(encoded("EVAL", "local s = ('x'):rep(ARGV[1]) for i = 1, ARGV[2] do redis.call('RPUSH', 'q', s) end", "0", fmt.Sprint(jobBytes), fmt.Sprint(jobs)), 1)
		io.WriteString(w, strings.Repeat("LPOP q\r\n", jobs))
		if synctest.Wait(); other.exchange("LLEN q\r\n", 1).Int < jobs/2 {
			t.Error("jobs are popped long before they can be sent")
		}
		if v := w.exchange("", jobs); v.Str != job {
			t.Errorf("the last job is %.40q", v.Str)
		}
	})
}

// A streamed reply has the bytes of one that is encoded at once, whatever the lengths of its strings.
func TestStreamedReply(t *testing.T) {
	rng := random.New(t)
	withTightMemory(t, func(t *testing.T, f *fixture) {
		args, size := []string{"l"}, 0
		for size < 2*netio.MaxUnread {
			args = append(args, strings.Repeat(string(rune('a'+len(args)%26)), rng.IntN(2<<rng.IntN(20))))
			size += len(args[len(args)-1])
		}
		f.write("RPUSH", args...)
		w := f.dial(f.redis)
		w.send("PING\r\nLRANGE l 0 -1\r\nPING\r\n")
		w.expect("+PONG\r\n" + encoded(args[1:]...) + "+PONG\r\n")
	})
}

// The state protects only so many bytes of pops. So one whose client has left keeps its memory until the job is back.
func TestAbandonedPopCountsUntilItReturns(t *testing.T) {
	withTightMemory(t, func(t *testing.T, f *fixture) {
		f.write("RPUSH", "q", job+job+job)
		w, slowLog := f.patientClient(), make(chan struct{})
		io.WriteString(w, "RPOP q\r\n")
		synctest.Wait()
		f.node.set(func() { f.node.hold = slowLog })
		w.Close()
		if time.Sleep(5 * time.Second); f.usage.Bytes() < 3*jobBytes {
			t.Errorf("%d bytes are counted while the state keeps the job", f.usage.Bytes())
		}
		close(slowLog)
		time.Sleep(time.Second)
		if n := f.patientClient().exchange("LLEN q\r\n", 1).Int; n != 1 || f.usage.Bytes() > 0 {
			t.Errorf("%d jobs are back, and %d bytes are counted", n, f.usage.Bytes())
		}
	})
}
