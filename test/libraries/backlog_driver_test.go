//go:build libraries

package libraries

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"
)

// stepTimeout catches a hang. It says nothing about speed.
const stepTimeout = 10 * time.Minute

var errStillRunning = errors.New("the driver is still running")

// A driver is a small program that calls one library. It gets the name of a step and a number of
// jobs as arguments, and the server's address in NODES. There are two kinds of steps:
//
//   - A backlog's step leaves one job in some state, and prints "done" and the job's ID.
//   - An operation's step connects, prints "ready" and waits for a line of input. Then it calls
//     the library and prints "done".
//
// A driver exits at the first error. It raises the library's timeouts and turns off its retries,
// so that a slow call is measured and not repeated.
type driver struct {
	library   string
	command   []string
	env       []string
	templates map[backlog]*jobTemplate
}

// template returns the data that the library stores for one job of a backlog.
func (d *driver) template(t *testing.T, b backlog) *jobTemplate {
	if d.templates[b] == nil {
		scratch := startReference(t)
		step := d.start(t, scratch.addr, b.step, 1)
		id, err := step.await("done", stepTimeout)
		step.kill()
		if err != nil {
			t.Fatalf("make a job that is %s: %v", b.step, err)
		}
		d.templates[b] = readTemplate(t, scratch.client, id, b.key)
	}
	return d.templates[b]
}

// A driverStep is a running driver.
type driverStep struct {
	cmd    *exec.Cmd
	input  io.Writer
	lines  chan string // its output; closed when it has exited
	errors bytes.Buffer
}

func (d *driver) start(t *testing.T, addr, step string, jobs int) *driverStep {
	s := &driverStep{cmd: exec.Command(d.command[0], d.command[1:]...), lines: make(chan string)}
	s.cmd.Args = append(s.cmd.Args, step, strconv.Itoa(jobs))
	s.cmd.Dir = t.TempDir()
	s.cmd.Env = append(append(os.Environ(), d.env...), "NODES="+addr)
	s.cmd.Stderr = &s.errors
	input, err1 := s.cmd.StdinPipe()
	output, err2 := s.cmd.StdoutPipe()
	if err := errors.Join(err1, err2, s.cmd.Start()); err != nil {
		t.Fatal(err)
	}
	s.input = input
	go func() {
		for lines := bufio.NewScanner(output); lines.Scan(); {
			s.lines <- lines.Text()
		}
		s.cmd.Wait()
		close(s.lines)
	}()
	return s
}

// await waits for a line that starts with word, and returns the rest of it.
func (s *driverStep) await(word string, within time.Duration) (string, error) {
	timeout := time.After(within)
	var others strings.Builder
	for {
		select {
		case line, open := <-s.lines:
			if !open {
				return "", fmt.Errorf("the driver has ended with %v:\n%.4000s", s.cmd.ProcessState, others.String()+s.errors.String())
			}
			if rest, ok := strings.CutPrefix(line, word); ok {
				return strings.TrimSpace(rest), nil
			}
			fmt.Fprintln(&others, line)
		case <-timeout:
			return "", errStillRunning
		}
	}
}

// proceed lets a driver that is ready start its operation. If it has died, await reports that.
func (s *driverStep) proceed() { fmt.Fprintln(s.input) }

func (s *driverStep) kill() {
	s.cmd.Process.Kill()
	for range s.lines {
	}
}
