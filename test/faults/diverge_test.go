//go:build faults

package faults

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"hash/crc64"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/backup"
	"github.com/trivetdb/trivet/node/server"
	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/older"
)

// flippingCluster starts three nodes. Each changes one byte when a client sets flip:NAME, where
// NAME is its own.
func flippingCluster(t *testing.T) *cluster.Cluster {
	c := cluster.Of(t, cluster.Build(t, "-tags", "failpoint"), "--on-follower", "forward", "--bootstrap-expect", "3")
	for range 3 {
		n := c.Add()
		n.Through = []string{"env", "TRIVET_FAILPOINT=flip=" + n.Name}
		n.Start()
	}
	c.Leveled()
	return c
}

// The value that flip sets, and what the failpoint makes of it.
const intact, flipped = "value0", "value1"

func flipOn(t *testing.T, via, n *cluster.Node) {
	t.Helper()
	mustDo(t, via, "SET", "flip:"+n.Name, intact)
}

func mustDo(t *testing.T, n *cluster.Node, args ...any) string {
	t.Helper()
	conn := n.Client()
	defer conn.Close()
	v, err := conn.Do(t.Context(), args...).Result()
	if err != nil {
		t.Fatalf("%s: %v: %v", n.Name, args, err)
	}
	return fmt.Sprint(v)
}

// awaitMembers waits until all three members are voters that pass a check.
func awaitMembers(c *cluster.Cluster, what string, ok func(server.Member) bool) (members []server.Member) {
	c.Until(what, cluster.Patience, func(ctx context.Context) bool {
		s, err := c.Leader().Status(ctx)
		members = s.Members
		return err == nil && len(members) == 3 && !slices.ContainsFunc(members, func(m server.Member) bool { return !m.Voter || !m.Alive || !ok(m) })
	})
	return members
}

// awaitAgreement waits until all members have compared their digests, and checks which of them
// were replaced so far.
func awaitAgreement(c *cluster.Cluster, replaced ...*cluster.Node) {
	awaitMembers(c, "the replicas agree, and the right ones have evidence", func(m server.Member) bool {
		want := slices.ContainsFunc(replaced, func(n *cluster.Node) bool { return n.Name == m.Name })
		return m.AuditTime > 0 && !m.Diverged && !m.Disputed && (m.EvidenceTime > 0) == want
	})
}

// inEvidence returns the value of a key in the state that a node saved as evidence.
func inEvidence(t *testing.T, n *cluster.Node, key string) string {
	t.Helper()
	f, err := os.Open(filepath.Join(n.Dir, "evidence", "state.backup"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := backup.Read(f); err != nil {
		t.Fatal(err)
	}
	s, err := fsm.Decode(f)
	if err != nil {
		t.Fatal(err)
	}
	return s.Read(fsm.Request{Command: fsm.Lookup("GET"), Args: [][]byte{nil, []byte(key)}}).Str
}

// TestDivergedNodeHeals changes one byte on a follower and then on the leader, under load. Each
// is found and replaced, and no acknowledged write is lost. The failpoint would strike again if
// the new member replayed the log, so this also shows that it starts from a new snapshot.
func TestDivergedNodeHeals(t *testing.T) {
	c := flippingCluster(t)
	awaitAgreement(c)
	l := startLoad(t, c.Nodes, 2)
	var replaced []*cluster.Node
	for _, role := range []string{"follower", "leader"} {
		l.untilAck(c.Nodes...)
		victim := c.Leader()
		if role == "follower" {
			victim = c.Others(victim)[0]
		} else if victim == replaced[0] { // which would have to wait for its second replacement
			victim = c.Others(victim)[0]
			mustDo(t, victim, "RAFT", "TRANSFER", victim.Name)
		}
		witness, key := c.Others(victim)[0], "flip:"+victim.Name
		l.mayFail(victim, true)
		flipOn(t, witness, victim)
		mustDo(t, witness, "SET", key, intact, "NX", "GET") // changes nothing, and replies with the value
		replaced = append(replaced, victim)
		awaitAgreement(c, replaced...)
		l.back(victim)
		if got := mustDo(t, victim, "GET", key); got != intact {
			t.Errorf("the %s has %q after its replacement", role, got)
		}
		if got := inEvidence(t, victim, key); got != flipped {
			t.Errorf("the evidence of the %s has %q", role, got)
		}
	}
	l.finish(c)
	if out, _, _ := cluster.Run(t, "doctor", "--addr", c.Leader().Redis); !strings.Contains(out, "evidence") {
		t.Errorf("the doctor does not mention the evidence:\n%s", out)
	}
}

// TestDivergedWithoutMajority gives three nodes three different copies. All keep serving and say
// so, until an operator keeps one. Its state cannot be rebuilt from the log.
func TestDivergedWithoutMajority(t *testing.T) {
	c := flippingCluster(t)
	awaitAgreement(c)
	leader := c.Leader()
	kept, third := c.Others(leader)[0], c.Others(leader)[1]
	flipOn(t, leader, kept)
	flipOn(t, leader, third)
	third.Stop() // its start makes the nodes compare their digests
	third.Start()
	awaitMembers(c, "all are in dispute", func(m server.Member) bool { return m.Disputed && m.EvidenceTime == 0 })
	if _, stderr, status := cluster.Run(t, "status", "--addr", leader.Redis); status != 1 || !strings.Contains(stderr, "trivet members keep") {
		t.Errorf("trivet status: exit status %d: %s", status, stderr)
	}
	for _, n := range c.Nodes {
		if _, body := get(t, n, "/metrics"); !strings.Contains(body, "\ntrivet_replica_disputed 1\n") {
			t.Errorf("the metrics of %s do not show the dispute", n.Name)
		}
	}
	l := startLoad(t, c.Nodes, 2)
	l.untilAck(c.Nodes...)
	l.mayFail(leader, true)
	l.mayFail(third, true)
	if _, stderr, status := cluster.Run(t, "members", "keep", kept.Name, "--addr", third.Redis+","+kept.Redis); status != 0 {
		t.Fatalf("trivet members keep: exit status %d: %s", status, stderr)
	}
	awaitAgreement(c, leader, third)
	l.back(leader, third)
	l.finish(c)
	for _, n := range c.Nodes {
		if got := mustDo(t, n, "MGET", "flip:"+kept.Name, "flip:"+third.Name); got != fmt.Sprint([]string{flipped, intact}) {
			t.Errorf("%s has %s", n.Name, got)
		}
	}
}

// TestDivergedBeforeUpgrade changes one byte in a node's snapshot while each release runs. Then
// only that node is upgraded. The two versions must compare their data, and replace it.
func TestDivergedBeforeUpgrade(t *testing.T) {
	older.EachRolling(t, func(t *testing.T, before older.Release) {
		u := newUpgrade(t, before)
		c, victim := u.c, u.c.Nodes[1]
		mustDo(t, c.Leader(), "SET", "key", intact)
		mustDo(t, c.Leader(), "SET", "later", "write")
		c.Settled()
		mustDo(t, victim, "SAVE")
		victim.Stop()
		snapshots, _ := filepath.Glob(filepath.Join(victim.Dir, "snapshots", "*[0-9]"))
		for _, dir := range snapshots {
			flipInSnapshot(t, dir)
		}
		u.new(victim, "")
		victim.Start()
		awaitAgreement(c, victim)
		c.SameState()
		if got := mustDo(t, victim, "GET", "key"); got != intact {
			t.Errorf("%q after the replacement", got)
		}
	})
}

// flipInSnapshot changes the value in a snapshot, and corrects the checksums of the state and of
// raft, as if the node had computed that state.
func flipInSnapshot(t *testing.T, dir string) {
	t.Helper()
	edit := func(name string, change func([]byte) []byte) {
		b, err := os.ReadFile(filepath.Join(dir, name))
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, name), change(b), 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	sum := crc64.New(crc64.MakeTable(crc64.ECMA))
	edit("state.bin", func(b []byte) []byte {
		b = bytes.Replace(b[:len(b)-4], []byte(intact), []byte(flipped), 1)
		state := b[bytes.Index(b, []byte("trivet state")):]
		b = binary.LittleEndian.AppendUint32(b, crc32.Checksum(state, crc32.MakeTable(crc32.Castagnoli)))
		sum.Write(b)
		return b
	})
	edit("meta.json", func(b []byte) []byte {
		return regexp.MustCompile(`"CRC":"[^"]*"`).ReplaceAllLiteral(b, fmt.Appendf(nil, `"CRC":%q`, base64.StdEncoding.EncodeToString(sum.Sum(nil))))
	})
}
