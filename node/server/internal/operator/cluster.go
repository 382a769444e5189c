package operator

import (
	"cmp"
	"crypto/sha1"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/node/server/internal/client"
	"github.com/trivetdb/trivet/node/server/internal/reply"
	"github.com/trivetdb/trivet/resp"
)

// To clients of Redis Cluster the cluster is one shard, which owns all slots and has the
// leader as its master.
var clusterCode = code{
	"CLUSTER|COUNTKEYSINSLOT": clusterRead("SLOT|COUNT"),
	"CLUSTER|GETKEYSINSLOT":   clusterRead("SLOT|KEYS"),
	"CLUSTER|INFO":            clusterInfo,
	"CLUSTER|KEYSLOT":         clusterKeySlot,
	"CLUSTER|LINKS":           clusterLinks,
	"CLUSTER|MYID":            clusterMyID,
	"CLUSTER|MYSHARDID":       clusterMyShardID,
	"CLUSTER|NODES":           topology(clusterNodes),
	"CLUSTER|REPLICAS":        withShard(clusterReplicas),
	"CLUSTER|SHARDS":          topology(clusterShards),
	"CLUSTER|SLAVES":          withShard(clusterReplicas),
	"CLUSTER|SLOT-STATS":      clusterSlotStats,
	"CLUSTER|SLOTS":           topology(clusterSlots),
}

var errClusterDown = resp.Err("CLUSTERDOWN The cluster is down")

// NodeID returns the ID of a node for Redis clients: 40 hexadecimal digits made from its
// raft ID.
func NodeID(raftID string) string {
	sum := sha1.Sum([]byte(raftID))
	return hex.EncodeToString(sum[:])
}

func clusterMyID(s *Session, _ [][]byte) resp.Value {
	return resp.Str(NodeID(s.Backend.Status().ID))
}

func clusterKeySlot(_ *Session, args [][]byte) resp.Value {
	return resp.Int(int64(fsm.SlotOf(string(args[2]))))
}

// clusterRead answers by an internal row of package fsm, which takes what follows the
// subcommand.
func clusterRead(row string) func(*Session, [][]byte) resp.Value {
	c := fsm.Lookup(row)
	return func(s *Session, args [][]byte) resp.Value {
		v, err := s.conn.Read(c, args[1:])
		s.conn.Fail(err)
		return v
	}
}

// A shardCommand is a command that describes the shard.
type shardCommand func(s *Session, nodes []backend.Member, args [][]byte) resp.Value

// topology is withShard for the commands by which Cluster clients find the leader. A client that
// only asks what kind of server this is uses INFO or CLUSTER INFO, and may not understand MOVED.
func topology(command shardCommand) func(*Session, [][]byte) resp.Value {
	return withShard(func(s *Session, nodes []backend.Member, args [][]byte) resp.Value {
		s.client.Set(func(who *client.Identity) { who.LeaderAware = true })
		return command(s, nodes, args)
	})
}

// withShard gives a command the nodes that clients can reach, the leader first. Without a leader
// the cluster is down.
func withShard(command shardCommand) func(*Session, [][]byte) resp.Value {
	return func(s *Session, args [][]byte) resp.Value {
		leader, ok := s.leading()
		if !ok {
			return errClusterDown
		}
		nodes := []backend.Member{leader}
		for _, m := range s.members() {
			if m.ID != leader.ID && m.Redis != "" && m.Alive {
				nodes = append(nodes, m)
			}
		}
		return command(s, nodes, args)
	}
}

func clusterSlots(s *Session, nodes []backend.Member, _ [][]byte) resp.Value {
	slots := resp.List(resp.Int(0), resp.Int(fsm.Slots-1))
	for _, m := range nodes {
		host, port := backend.SplitAddr(m.Redis)
		slots.Elems = append(slots.Elems, resp.List(resp.Str(host), resp.Int(port), resp.Str(NodeID(m.ID)), resp.List()))
	}
	return resp.List(slots)
}

func clusterShards(s *Session, nodes []backend.Member, _ [][]byte) resp.Value {
	list, kind := resp.List(), "port"
	if s.client.RedisTLS {
		kind = "tls-port"
	}
	for i, m := range nodes {
		host, port := backend.SplitAddr(m.Redis)
		role := "replica"
		if i == 0 {
			role = "master"
		}
		list.Elems = append(list.Elems, resp.Dict(
			resp.Str("id"), resp.Str(NodeID(m.ID)), resp.Str(kind), resp.Int(port),
			resp.Str("ip"), resp.Str(host), resp.Str("endpoint"), resp.Str(host),
			resp.Str("role"), resp.Str(role), resp.Str("replication-offset"), resp.Int(int64(m.Applied)),
			resp.Str("health"), resp.Str("online")))
	}
	return resp.List(resp.Dict(
		resp.Str("slots"), resp.List(resp.Int(0), resp.Int(fsm.Slots-1)),
		resp.Str("nodes"), list))
}

// clusterLinks lists the nodes that this one reaches. The sizes of buffers are not known.
func clusterLinks(s *Session, _ [][]byte) resp.Value {
	self, list := s.Backend.Status().ID, resp.List()
	for _, m := range s.members() {
		if m.ID == self || !m.Alive {
			continue
		}
		list.Elems = append(list.Elems, resp.Dict(
			resp.Str("direction"), resp.Str("to"), resp.Str("node"), resp.Str(NodeID(m.ID)),
			resp.Str("create-time"), resp.Int(s.Counts.Started.UnixMilli()), resp.Str("events"), resp.Str("rw"),
			resp.Str("send-buffer-allocated"), resp.Int(0), resp.Str("send-buffer-used"), resp.Int(0)))
	}
	return list
}

// clusterMyShardID answers the same on all nodes, as there is one shard.
func clusterMyShardID(s *Session, _ [][]byte) resp.Value {
	return resp.Str(NodeID(s.Backend.Status().Cluster))
}

func clusterReplicas(s *Session, nodes []backend.Member, args [][]byte) resp.Value {
	at := slices.IndexFunc(nodes, func(m backend.Member) bool { return NodeID(m.ID) == string(args[2]) })
	switch {
	case at < 0:
		return resp.Err(fmt.Sprintf("ERR Unknown node %s", reply.Shown(args[2], reply.MaxShown)))
	case at > 0:
		return resp.Err("ERR The specified node is not a master")
	}
	lines := resp.List()
	for _, line := range s.nodeLines(nodes)[1:] {
		lines.Elems = append(lines.Elems, resp.Str(line))
	}
	return lines
}

func clusterNodes(s *Session, nodes []backend.Member, _ [][]byte) resp.Value {
	return resp.Text(strings.Join(s.nodeLines(nodes), "\n") + "\n")
}

// nodeLines returns the lines of CLUSTER NODES. Redis wants a port of the cluster bus behind
// the @. It is made up: clients never use it.
func (s *Service) nodeLines(nodes []backend.Member) (lines []string) {
	self := s.Backend.Status().ID
	for i, m := range nodes {
		host, port := backend.SplitAddr(m.Redis)
		flags, master, slots := "slave", NodeID(nodes[0].ID), ""
		if i == 0 {
			flags, master, slots = "master", "-", fmt.Sprintf(" 0-%d", fsm.Slots-1)
		}
		if m.ID == self {
			flags = "myself," + flags
		}
		lines = append(lines, fmt.Sprintf("%s %s:%d@%d %s %s 0 0 %d connected%s", NodeID(m.ID), host, port, port+10000, flags, master, m.Term, slots))
	}
	return lines
}

func clusterInfo(s *Session, _ [][]byte) resp.Value {
	_, ok := s.leading()
	state := "ok"
	if !ok {
		state = "fail"
	}
	status := s.Backend.Status()
	return resp.Text(strings.Join([]string{
		"cluster_state:" + state, "cluster_slots_assigned:16384", "cluster_slots_ok:16384",
		"cluster_slots_pfail:0", "cluster_slots_fail:0", fmt.Sprintf("cluster_known_nodes:%d", status.Peers+1),
		"cluster_size:1", fmt.Sprintf("cluster_current_epoch:%d", status.Term), fmt.Sprintf("cluster_my_epoch:%d", status.Term), "",
	}, "\r\n"))
}

var slotCounts = fsm.Lookup("SLOT|COUNTS")

// A slotStat is a hash slot with its number of keys. Nothing else is counted by slot; Redis
// shows no more either if cluster-slot-stats-enabled is no.
type slotStat struct {
	slot int
	keys int64
}

func clusterSlotStats(s *Session, args [][]byte) resp.Value {
	first, last, most := 0, fsm.Slots-1, fsm.Slots
	var order func(a, b slotStat) int
	var fail resp.Value
	switch {
	case len(args) == 5 && resp.Is(args[2], "SLOTSRANGE"):
		first, last, fail = parseSlots(args[3], args[4])
	case resp.Is(args[2], "ORDERBY"):
		most, order, fail = parseSlotOrder(args[3:])
	default:
		fail = reply.SubcommandSyntax(args)
	}
	if fail.IsError() {
		return fail
	}
	v, err := s.conn.Read(slotCounts, [][]byte{nil, strconv.AppendInt(nil, int64(first), 10), strconv.AppendInt(nil, int64(last), 10)})
	if err != nil || v.IsError() {
		s.conn.Fail(err)
		return v
	}
	stats := make([]slotStat, len(v.Elems))
	for i, n := range v.Elems {
		stats[i] = slotStat{first + i, n.Int}
	}
	if order != nil {
		slices.SortStableFunc(stats, order)
	}
	list := resp.List()
	for _, st := range stats[:min(len(stats), most)] {
		list.Elems = append(list.Elems, resp.List(resp.Int(int64(st.slot)), resp.Dict(resp.Str("key-count"), resp.Int(st.keys))))
	}
	return list
}

func parseSlots(from, to []byte) (first, last int, fail resp.Value) {
	a, ok := num.Parse(from)
	b, ok2 := num.Parse(to)
	switch {
	case !ok || !ok2 || min(a, b) < 0 || max(a, b) >= fsm.Slots:
		return 0, 0, resp.Err("ERR Invalid or out of range slot")
	case a > b:
		return 0, 0, resp.Err(fmt.Sprintf("ERR Start slot number %d is greater than end slot number %d", a, b))
	}
	return int(a), int(b), resp.Nil
}

// parseSlotOrder reads: metric [LIMIT n] [ASC|DESC].
func parseSlotOrder(args [][]byte) (most int, order func(a, b slotStat) int, fail resp.Value) {
	descending := func(a, b slotStat) int { return cmp.Compare(b.keys, a.keys) }
	ascending := func(a, b slotStat) int { return cmp.Compare(a.keys, b.keys) }
	if !resp.Is(args[0], "KEY-COUNT") {
		return 0, nil, resp.Err("ERR Unrecognized sort metric for ORDERBY.")
	}
	for args = args[1:]; len(args) > 0; args = args[1:] {
		switch {
		case resp.Is(args[0], "LIMIT") && len(args) > 1:
			n, ok := num.Parse(args[1])
			switch {
			case most != 0:
				return 0, nil, errSlotFilters
			case !ok || n < 1 || n > fsm.Slots:
				return 0, nil, resp.Err("ERR Limit has to lie in between 1 and 16384 (maximum number of slots).")
			}
			most, args = int(n), args[1:]
		case !resp.Is(args[0], "ASC") && !resp.Is(args[0], "DESC"):
			return 0, nil, reply.Syntax
		case order != nil:
			return 0, nil, errSlotFilters
		case resp.Is(args[0], "ASC"):
			order = ascending
		default:
			order = descending
		}
	}
	if order == nil {
		order = descending
	}
	return cmp.Or(most, fsm.Slots), order, resp.Nil
}

var errSlotFilters = resp.Err("ERR Multiple filters of the same type are disallowed.")
