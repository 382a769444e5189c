package demo

import (
	"context"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/trivetdb/trivet/cmd/trivet/internal/process"
)

// A child is the process of one node.
type child struct {
	name                               string
	redis, classic, peer, gossip, http string
	log                                string
	cmd                                *exec.Cmd
	role                               string
	exit                               string    // how the process ended; "" while it runs
	restartAt                          time.Time // zero unless it is about to be restarted
	returning                          bool      // it was restarted, and has not caught up yet
}

// start starts the process. Its log goes to a file next to its data directory.
func (n *child) start(d *demo) error {
	binary, err := os.Executable()
	if err != nil {
		return err
	}
	dir := filepath.Join(d.DataDir, n.name)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	n.log = filepath.Join(d.DataDir, n.name+".log")
	log, err := os.OpenFile(n.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	cmd := exec.Command(binary, "serve", "--name", n.name, "--data", dir,
		"--redis", n.redis, "--classic", n.classic, "--peer", n.peer, "--gossip", n.gossip, "--http", n.http,
		"--join", d.nodes[0].gossip, "--bootstrap-expect", strconv.Itoa(len(d.nodes)), "--on-follower", d.OnFollower)
	cmd.Stdout, cmd.Stderr = log, log
	// The user's TRIVET_* variables, such as a password, are meant for other nodes.
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "TRIVET_") })
	cmd.Env = append(cmd.Env, "TRIVET_PEER_SECRET="+d.secret)
	cmd.SysProcAttr = process.ChildAttributes()
	if err := cmd.Start(); err != nil {
		return err
	}
	n.cmd = cmd
	go func() {
		cmd.Wait()
		d.exits <- n
	}()
	return nil
}

// ready asks the node's readiness probe.
func (n *child) ready(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+n.http+"/readyz", nil)
	if err != nil {
		return false
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return false
	}
	resp.Body.Close()
	return resp.StatusCode == http.StatusOK
}

// lastLine returns the last line of a log, which says why a node did not start.
func lastLine(path string) string {
	b, err := os.ReadFile(path)
	if err != nil {
		return err.Error()
	}
	text := strings.TrimRight(string(b), "\n")
	return text[strings.LastIndexByte(text, '\n')+1:]
}
