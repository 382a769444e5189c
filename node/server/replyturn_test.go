package server

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

var popForms = []struct {
	text    string
	replies int
}{
	{"LPOP q\r\n", 1},
	{"BLPOP q 0\r\n", 1},
	{"LPOP q\r\nINCR n\r\n", 2},
	{"MULTI\r\nLPOP q\r\nEXEC\r\n", 3},
	{encoded("EVAL", "return redis.call('LPOP', 'q')", "0"), 1},
}

// Workers take more than the cluster can protect at once, and leave before they have read it.
func TestSlowWorkersLoseNothing(t *testing.T) {
	const jobs = 8
	large := strings.Repeat(job, 24)
	for _, form := range popForms {
		synctest.Test(t, func(t *testing.T) {
			f := startInMemory(t, Options{ClientMemory: 1 << 30}) // as if each were at a node of its own
			var slow []*wire
			for i := range jobs {
				f.write("RPUSH", "q", fmt.Sprint(i, large)) // equal ones would share a count of failures
				slow = append(slow, f.patientClient())
				go io.WriteString(slow[i], form.text)
				synctest.Wait()
			}
			for _, w := range slow {
				w.Close()
			}
			time.Sleep(10 * time.Second)
			if left := f.patientClient().exchange("LLEN q\r\n", 1).Int; left != jobs {
				t.Errorf("%q: %d of %d jobs are left", form.text, left, jobs)
			}
		})
	}
}

func TestSmallerJobsPassSlowWorkers(t *testing.T) {
	for _, form := range popForms {
		withTightMemory(t, func(t *testing.T, f *fixture) {
			for i := range 8 {
				f.write("RPUSH", fmt.Sprint(i), job+job)
				fmt.Fprintf(f.patientClient(), "LPOP %d\r\n", i)
				synctest.Wait()
			}
			for _, size := range []int{1, 30_000, 100_000} {
				f.write("RPUSH", "q", job[:size])
				began := time.Now()
				f.patientClient().exchange(form.text, form.replies)
				if took := time.Since(began); took > time.Second || !f.waits() {
					t.Errorf("%q of %d bytes took %v, and others wait: %v", form.text, size, took, f.waits())
				}
			}
			for _, se := range f.conns.List() {
				se.Kill()
			}
		})
	}
}

// A client that reads nothing until it has sent everything must not wait for its own pops to be confirmed.
func TestPipelineOfMorePopsThanAreKept(t *testing.T) {
	for _, pops := range []int{150_000, 400_000} {
		synctest.Test(t, func(t *testing.T) {
			f := startInMemory(t, Options{})
			f.write("RPUSH", strings.Fields("q"+strings.Repeat(" j", pops-1)+" last")...)
			if v := f.patientClient().exchange(strings.Repeat("LPOP q\r\n", pops), pops); v.Str != "last" || f.ended() > 0 {
				t.Errorf("the last of %d pops got %q", pops, v.Str)
			}
		})
	}
}

// A library discards half a pipeline, so all of it returns if the node ends a client that has stopped reading.
func TestAbortedPipelineReturnsWhole(t *testing.T) {
	const jobs = 40
	for _, form := range popForms {
		for _, between := range []string{"", "LLEN q\r\n"} {
			synctest.Test(t, func(t *testing.T) {
				f := startInMemory(t, Options{})
				for range jobs {
					f.write("RPUSH", "q", job)
				}
				f.patientClient().exchange(strings.Repeat(form.text+between, jobs), 10)
				time.Sleep(time.Minute)
				if left := f.patientClient().exchange("LLEN q\r\n", 1).Int; left != jobs {
					t.Errorf("%q: %d of %d jobs are left", form.text+between, left, jobs)
				}
			})
		}
	}
}

// A worker times out while the rest of its pipeline waits behind slow workers. That rest may find jobs or none.
func TestAbandonedPipelineReturnsWhole(t *testing.T) {
	const small = 9
	for _, last := range []string{"LPOP q", "LPOP other", "GET result", "BLPOP none 0"} {
		withTightMemory(t, func(t *testing.T, f *fixture) {
			f.write("RPUSH", append(strings.Fields("q "+strings.Repeat("j ", small)), job+job)...)
			f.write("SET", "result", job+job)
			f.write("RPUSH", "other", job+job)
			for i := range 8 {
				f.write("RPUSH", fmt.Sprint(i), job+job)
				fmt.Fprintf(f.patientClient(), "LPOP %d\r\n", i)
				synctest.Wait()
			}
			w := f.patientClient()
			w.exchange(strings.Repeat("LPOP q\r\n", small)+last+"\r\n", small)
			time.Sleep(5 * time.Second)
			w.Close()
			f.write("DEL", "other")
			time.Sleep(5 * time.Minute)
			if left := f.patientClient().exchange("LLEN q\r\n", 1).Int; left != small+1 {
				t.Errorf("%s: %d of %d jobs are left", last, left, small+1)
			}
		})
	}
}

// Workers block for one job and take a batch behind it, but never read that.
func TestBatchBehindBlockingPopReturns(t *testing.T) {
	const workers, batch = 8, 500
	synctest.Test(t, func(t *testing.T) {
		f := startInMemory(t, Options{})
		job := strings.Repeat("j", 50_000)
		for range workers * (batch + 1) {
			f.write("RPUSH", "q", job)
		}
		for range workers {
			fmt.Fprintf(f.patientClient(), "BRPOP q 1\r\nRPOP q %d\r\n", batch)
			synctest.Wait()
		}
		time.Sleep(30 * time.Minute)
		if left := f.patientClient().exchange("LLEN q\r\n", 1).Int; left != workers*(batch+1) {
			t.Errorf("%d jobs are left", left)
		}
	})
}
