package server

import (
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/trivetdb/trivet/node/server/internal/delivery"
)

// vanish closes the worker's socket without a packet, as a reboot does. What is sent to it meets a reset.
func (k *worker) vanish() {
	control(k.t, k.socket, func(fd int) error {
		err := unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_REPAIR, 1)
		if err == unix.EPERM && os.Getenv("CI") == "" {
			k.t.Skip("closing a socket silently needs CAP_NET_ADMIN")
		}
		return err
	})
	k.socket.Close()
}

// The machine of many waiting workers has been restarted. A job meets one reset after the other, and is neither lost nor blamed.
func TestJobOutlastsVanishedWorkers(t *testing.T) {
	t.Parallel()
	onPaths(t, directPaths, Options{}, func(t *testing.T, w *workplace) {
		for _, size := range []int{1, 4 << 20} {
			var workers []*worker
			for i := range 2 * delivery.Limit {
				k := w.connect()
				k.send("BRPOP jobs 0\r\n")
				w.awaitBlocked(i + 1)
				workers = append(workers, k)
			}
			for _, k := range workers {
				k.vanish()
			}
			w.write("LPUSH", "jobs", strings.Repeat("j", size))
			w.awaitOutcome(workers...)
			w.admin.ask("EXISTS jobs:dead", ":0\r\n")
			w.admin.ask("DEL jobs", ":1\r\n")
		}
	})
}

// Workers die while they read a large job. It is set aside, and the jobs around it are not.
func TestLargeJobIsSetAside(t *testing.T) {
	t.Parallel()
	onPaths(t, directPaths, Options{}, func(t *testing.T, w *workplace) {
		for i, c := range []struct {
			request string
			size    int
		}{
			{"LPOP $key", 40 << 20}, {"BLPOP $key 0", 12 << 20}, {"LPOP $key 3", 12 << 20}, {"LPOP $key\r\nLPOP $key", 12 << 20},
			{"ZPOPMIN $key 2", 12 << 20},
		} {
			key, large := fmt.Sprint("jobs", i), strings.Repeat("j", c.size)
			if c.request[0] == 'Z' {
				w.write("ZADD", key, "1", large, "2", "a", "3", "b")
			} else {
				w.write("RPUSH", key, large, "a", "b")
			}
			for range delivery.Limit {
				w.admin.ask("EXISTS "+key+":dead", ":0\r\n")
				k := w.connect()
				k.send(strings.ReplaceAll(c.request, "$key", key) + "\r\n")
				_, err := io.CopyN(io.Discard, k.In, 256<<10)
				must(t, err)
				k.Close()
				w.awaitOutcome(k)
			}
			if w.elements(key+":dead") != large || w.elements(key) != "a b" {
				t.Errorf("%q: the queue has %.20q, and the dead jobs are %.20q", c.request, w.elements(key), w.elements(key+":dead"))
			}
			eventually(t, "the count", func() bool { return w.pops.Dead() == uint64(i+1) })
		}
	})
}

// No client may get a job that exceeds the limit on replies, so it must not stay first in its queue.
func TestJobOverOutputLimitIsSetAside(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t, path{}, Options{})
	w.write("RPUSH", "jobs", strings.Repeat("j", 2<<20), "a")
	w.admin.ask(`CONFIG SET client-output-buffer-limit "normal 1mb 0 0"`, "+OK\r\n")
	for range delivery.Limit {
		k := w.connect()
		k.send("LPOP jobs\r\n")
		w.awaitOutcome(k)
	}
	w.admin.ask("LLEN jobs:dead", ":1\r\n")
	w.admin.ask("LPOP jobs", "$1\r\na\r\n")
}

// Clients that give up before a slow cluster answers say nothing about the job.
func TestTimeoutsDoNotCount(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t, path{}, Options{})
	w.write("RPUSH", "jobs", strings.Repeat("j", 4<<20))
	for range 2 * delivery.Limit {
		k := taking{w.connect(), popRequests[0], "jobs"}
		release := w.holdWrites()
		k.request()
		k.awaitWrite()
		k.Close()
		k.awaitHangUp()
		release()
		w.awaitOutcome(k.worker)
	}
	w.admin.ask("LLEN jobs", ":1\r\n")
}
