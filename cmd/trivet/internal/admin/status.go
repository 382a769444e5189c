package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/trivetdb/trivet/cmd/trivet/internal/display"
	"github.com/trivetdb/trivet/node/server"
)

// Status returns one node's view of the cluster. raw is its reply as received, which may have
// fields that this version does not know.
func (c *Client) Status(ctx context.Context) (s server.ClusterStatus, raw string, err error) {
	v, err := c.membersView(ctx)
	return v.status, v.raw, err
}

// A view is the reply of the node at addr to RAFT STATUS.
type view struct {
	status    server.ClusterStatus
	raw, addr string
}

func (v view) ofMember() bool { return len(v.status.Members) > 0 && !v.status.Node.Removed }

// firstView asks the first node that answers.
func (c *Client) firstView(ctx context.Context) (v view, err error) {
	v.raw, v.addr, err = c.do(ctx, "RAFT", "STATUS")
	v.status, err = ParseStatus(v.raw, err)
	return v, err
}

// membersView asks the first member that answers, because other nodes know little of the cluster.
// If no member answers, it is firstView.
func (c *Client) membersView(ctx context.Context) (view, error) {
	first, err := c.firstView(ctx)
	if err != nil || first.ofMember() {
		return first, err
	}
	later := *c
	later.Addresses = c.Addresses[slices.Index(c.Addresses, first.addr)+1:]
	if v, err := later.membersView(ctx); err == nil && v.ofMember() {
		return v, nil
	}
	return first, nil
}

// ParseStatus decodes the reply to RAFT STATUS, or passes on the command's error.
func ParseStatus(reply string, err error) (s server.ClusterStatus, _ error) {
	if err == nil {
		err = json.Unmarshal([]byte(reply), &s)
	}
	return s, err
}

// Problems returns an error that lists what is wrong in s and how to fix it, or nil.
func Problems(s server.ClusterStatus) error { return errors.Join(NodeProblems(s), OtherProblems(s)) }

// OtherProblems returns the problems that are no reason to put off a restart, which may be their fix.
func OtherProblems(s server.ClusterStatus) error {
	errs := []error{LinkProblem(s.Node.Link)}
	for _, p := range Diagnose(s) {
		if p.Failure {
			errs = append(errs, fmt.Errorf("%s; %s", p.What, p.Advice))
		}
	}
	return errors.Join(errs...)
}

// Diagnose returns what the node has found. A node that finds nothing may be too old to look.
func Diagnose(s server.ClusterStatus) []server.Problem {
	if s.Problems != nil {
		return s.Problems
	}
	return s.Diagnose()
}

// Pause describes on which members CLIENT PAUSE holds back writes, if on any.
func Pause(members []server.Member) (pause server.Problem, paused bool) {
	var names []string
	for _, m := range members {
		if m.Alive && m.Paused != "" {
			names = append(names, m.Name)
		}
	}
	return server.Problem{
		Check:  "pause",
		What:   "writes are paused on " + strings.Join(names, ", "),
		Advice: "unless a cutover is under way, end that with CLIENT UNPAUSE",
	}, names != nil
}

// NodeProblems returns the problems that make it unsafe to stop a node.
func NodeProblems(s server.ClusterStatus) error {
	if s.Node.Removed {
		return fmt.Errorf("%s was removed from the cluster and serves no clients; these are the members it last knew. Restart it to rejoin", s.Node.Name)
	}
	if len(s.Members) == 0 {
		return fmt.Errorf("%s has not joined a cluster yet; its log says what it is waiting for", s.Node.Name)
	}
	if s.Node.Rejection != "" { // so the others only seem to be down
		return fmt.Errorf("%s cannot take part in its cluster, since %s", s.Node.Name, display.Escape(s.Node.Rejection))
	}
	var errs []error
	if s.Node.LeaderID == "" {
		errs = append(errs, noLeader(s))
	} else if stalled(s.Members) {
		errs = append(errs, errors.New("no reads or writes are answered, because too many voters are down or have no disk space to catch up: start them, or enlarge their volumes"))
	}
	if names := s.Node.Strangers; len(names) > 0 {
		errs = append(errs, fmt.Errorf("there are two clusters or more: %s is in one, but not %s. Each may have accepted writes. Back up those that you give up, then restart their nodes with empty data directories", s.Node.Name, strings.Join(names, ", ")))
	}
	var disputed []string
	for _, m := range s.Members {
		if m.Disputed {
			disputed = append(disputed, m.Name)
		}
		if m.Diverged {
			errs = append(errs, fmt.Errorf("%s has diverged from the majority and serves no clients: it is getting a fresh copy; if this persists, check its log", m.Name))
		}
		if m.Damaged {
			errs = append(errs, fmt.Errorf("%s has damaged data and serves no clients: it still votes, and gets a fresh copy once an intact node leads; if this persists, start any voter that is down, and check its disk", m.Name))
		}
		if !m.Alive {
			errs = append(errs, noAnswer(m, s.Node.LeaderID != ""))
		} else if !m.Voter {
			errs = append(errs, fmt.Errorf("%s is new, and gets its vote once it has caught up: do not stop another node until then", m.Name))
		}
		if m.Stranded {
			errs = append(errs, fmt.Errorf("%s has fallen behind, and has no disk space for the leader's data: enlarge its volume, and start any voter that is down", m.Name))
		}
	}
	if len(disputed) > 0 {
		errs = append(errs, fmt.Errorf("the data on %s differs, and no copy has a majority: start any voter that is down, or choose a copy: trivet members keep NAME", strings.Join(disputed, ", ")))
	}
	return errors.Join(errs...)
}

// CatchingUp returns the names of the voters that answer, but cannot help the leader to commit yet.
func CatchingUp(members []server.Member) (names []string) {
	if !slices.ContainsFunc(members, func(m server.Member) bool { return m.Role == "leader" }) {
		return nil
	}
	for _, m := range members {
		if m.Voter && m.Alive && m.Behind && !m.Stranded && m.Role != "leader" {
			names = append(names, m.Name)
		}
	}
	return names
}

// stalled reports whether a majority that answers needs a member that is stranded.
func stalled(members []server.Member) bool {
	voters, working, stranded := 0, 0, false
	for _, m := range members {
		if m.Voter {
			if voters++; m.Alive && !m.Stranded {
				working++
			}
			stranded = stranded || m.Stranded
		}
	}
	return stranded && working <= voters/2
}

// noLeader says how a cluster gets a leader again.
func noLeader(s server.ClusterStatus) error {
	voters, alive, lost, survivor := 0, 0, 0, server.Member{Name: "NAME"}
	for _, m := range s.Members {
		if !m.Voter {
			continue
		}
		if voters++; m.Displaced {
			lost++
		}
		if m.Alive {
			alive++
		}
		if m.Alive && !m.Damaged && (!survivor.Alive || m.Applied > survivor.Applied) {
			survivor = m
		}
	}
	recovery := fmt.Sprintf("restart %s with --recover %s:TOKEN; first read \"Recover from a lost quorum\" in docs/backup.md", survivor.Name, survivor.Name)
	if voters-lost <= voters/2 {
		return fmt.Errorf("there is no leader, and too few voters have their data to elect one: start them with the data directories that they last voted with, or %s", recovery)
	}
	if alive > voters/2 {
		return errors.New("there is no leader, although most voters answer. If that lasts, check that they can reach each other, and that none runs on an outdated data directory")
	}
	return fmt.Errorf("there is no leader: start the voters that do not answer; a majority of them elects one. "+
		"If they are running, ask one of them for its status, since only this node may be cut off or have the wrong peer secret. "+
		"If a majority is lost for good, %s", recovery)
}

// noAnswer says what to do about a member that does not answer. Only a leader can remove it.
func noAnswer(m server.Member, hasLeader bool) error {
	switch {
	case m.Displaced:
		return fmt.Errorf("%s runs without its data, or another node has its address: it cannot vote until a leader admits it as a new member", m.Name)
	case hasLeader:
		return fmt.Errorf("%s does not answer: start it, with an empty data directory if its disk is lost. To do without it: trivet members remove %[1]s", m.Name)
	}
	return fmt.Errorf("%s does not answer: start it, or check its log", m.Name)
}
