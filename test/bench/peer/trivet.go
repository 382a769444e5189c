package peer

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/trivetdb/trivet/test/bench/load"
)

// Linearizable is the name of trivet with linearizable reads.
const Linearizable = "trivet-linear"

// Trivet is what this repository makes.
var Trivet = Kind{"trivet", "three nodes, fsync by a majority before each acknowledgement; local reads", trivet()}

// Defaults is trivet with its default settings, and clients at the leader.
var Defaults = TrivetWith("--reads", "linearizable")

// Recommended is trivet as the docs recommend it. Its clients may reach any node, and get the slower kind.
var Recommended = Kind{"trivet-follower", "clients at a follower, which forwards writes; linearizable reads", func(ctx context.Context, m Machine, s *Server) error {
	err := trivet("--reads", "linearizable")(ctx, m, s)
	if err == nil {
		s.Target = load.Redis{Addr: s.Addrs[s.Follower()], All: s.Addrs}
	}
	return err
}}

// Follower returns the index of a process that does not lead.
func (s *Server) Follower() int { return (s.Lead + 1) % len(s.Addrs) }

// Built is Trivet from another binary.
func Built(name, program string) Kind {
	return Kind{name, Trivet.What, func(ctx context.Context, m Machine, s *Server) error {
		m.Trivet = program
		return Trivet.run(ctx, m, s)
	}}
}

// TrivetWith is trivet with more flags.
func TrivetWith(flags ...string) Kind {
	return Kind{Trivet.Name, Trivet.What, trivet(flags...)}
}

// Zoned is trivet with a delay on each link between nodes, in each direction.
func Zoned(delay time.Duration) Kind {
	return Kind{"trivet-zoned", fmt.Sprint("trivet with a round trip of ", 2*delay, " between nodes"), trivetApart(delay)}
}

func trivet(flags ...string) func(ctx context.Context, m Machine, s *Server) error {
	return trivetApart(0, flags...)
}

func trivetApart(delay time.Duration, flags ...string) func(ctx context.Context, m Machine, s *Server) error {
	return func(ctx context.Context, m Machine, s *Server) error {
		const ports = 6
		nodes := 3
		if m.Single {
			nodes = 1
		}
		free, err := freeAddresses(nodes * ports)
		if err != nil {
			return err
		}
		flags := flags
		if delay > 0 {
			flags = append([]string{"--advertise", relayHost}, flags...)
		}
		for i := range nodes {
			a := free[i*ports:]
			if delay > 0 { // nodes advertise one host, where only the peer port is a relay
				a[0], a[3] = atRelayHost(a[0]), atRelayHost(a[3])
				stop, err := Relay(atRelayHost(a[2]), a[2], delay)
				if err != nil {
					return err
				}
				s.closers = append(s.closers, stop)
			}
			s.Addrs, s.Profiles = append(s.Addrs, a[0]), append(s.Profiles, a[5])
			s.HTTP = append(s.HTTP, a[4])
			if _, err := s.add(fmt.Sprintf("n%d", i+1), m.Trivet, func(p *Process) []string {
				return append([]string{"serve", "--name", p.Name, "--data", p.Dir, "--redis", a[0], "--classic", a[1], "--peer", a[2],
					"--gossip", a[3], "--http", a[4], "--pprof", a[5], "--join", free[3], "--bootstrap-expect", fmt.Sprint(nodes),
					"--on-follower", "forward", "--reads", "local", "--log-level", "warn"}, flags...)
			}); err != nil {
				return err
			}
		}
		if err := s.Settle(ctx); err != nil {
			return err
		}
		s.Target = load.Redis{Addr: s.Addrs[s.Lead], All: s.Addrs}
		return nil
	}
}

// A Status is what a node of trivet says of itself and the others.
type Status struct {
	Node struct {
		Role        string `json:"role"`
		Term        uint64 `json:"term"`
		NewestLevel uint64 `json:"newest_level"`
		SnapshotAt  uint64 `json:"snapshot_index"`
		AuditTime   int64  `json:"audit_time"`
	} `json:"node"`
	Members []struct {
		Voter   bool   `json:"voter"`
		Alive   bool   `json:"alive"`
		Redis   string `json:"redis"`
		Role    string `json:"role"`
		Level   uint64 `json:"level"`
		Applied uint64 `json:"applied"`
	} `json:"members"`
}

// Status asks the i-th node.
func (s *Server) Status(ctx context.Context, i int) (status Status, err error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	c, err := s.Dial(ctx, i)
	if err != nil {
		return status, err
	}
	defer c.Close()
	reply, err := c.Do("RAFT", "STATUS")
	if err != nil {
		return status, err
	}
	text, _ := reply.(string)
	return status, json.Unmarshal([]byte(text), &status)
}

// Settle waits until all nodes are voters that have applied the same, at the newest level, and notes
// who leads.
func (s *Server) Settle(ctx context.Context) error {
	return s.until(ctx, func(ctx context.Context) error {
		for i := range s.Addrs {
			status, err := s.Status(ctx, i)
			if err != nil {
				return err
			}
			if status.Node.Role != "leader" {
				continue
			}
			even := 0
			for _, m := range status.Members {
				if m.Voter && m.Alive && m.Level == status.Node.NewestLevel && m.Applied > 0 && m.Applied == status.Members[0].Applied {
					even++
				}
			}
			if even == len(s.Addrs) {
				s.Lead = i
				return nil
			}
			return fmt.Errorf("%d of %d nodes are voters and even", even, len(s.Addrs))
		}
		return fmt.Errorf("no node leads")
	})
}

// AwaitDigest waits until each node has finished the digest of its data that follows its start.
func (s *Server) AwaitDigest(ctx context.Context) error {
	if len(s.Processes) == 1 { // it has no other node to compare with
		return nil
	}
	return s.until(ctx, func(ctx context.Context) error {
		for i, p := range s.Processes {
			status, err := s.Status(ctx, i)
			if err != nil {
				return err
			}
			if status.Node.AuditTime == 0 {
				return fmt.Errorf("%s has not compared its data with the others", p.Name)
			}
		}
		return nil
	})
}
