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

	"github.com/trivetdb/trivet/cmd/trivet/internal/process"
)

// A child is the process of one node.
type child struct {
	name                               string
	redis, classic, peer, gossip, http string
	log                                string
	cmd                                *exec.Cmd
	role                               string
	exit                               string // how the process ended; "" while it runs
}

// start starts the process. Its log goes to a file next to its data directory.
func (n *child) start(binary string, d *demo, join string) error {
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
	n.cmd = exec.Command(binary, "serve", "--name", n.name, "--data", dir,
		"--redis", n.redis, "--classic", n.classic, "--peer", n.peer, "--gossip", n.gossip, "--http", n.http,
		"--join", join, "--bootstrap-expect", strconv.Itoa(len(d.nodes)), "--on-follower", d.OnFollower)
	n.cmd.Stdout, n.cmd.Stderr = log, log
	// The user's TRIVET_* variables, such as a password, are meant for other nodes.
	n.cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "TRIVET_") })
	n.cmd.Env = append(n.cmd.Env, "TRIVET_PEER_SECRET="+d.secret)
	n.cmd.SysProcAttr = process.ChildAttributes()
	if err := n.cmd.Start(); err != nil {
		return err
	}
	go func() {
		n.cmd.Wait()
		d.exits <- n
	}()
	return nil
}

// ready asks the node's readiness probe.
func (n *child) ready(ctx context.Context) bool {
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
