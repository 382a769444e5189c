package operator

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/node/server/internal/reply"
	"github.com/trivetdb/trivet/resp"
)

// Every node answers as a Redis Sentinel would: the leader is the master, the others are
// its replicas, and all nodes are sentinels.
var sentinelCode = code{
	"SENTINEL|CKQUORUM":                 ofGroup(errNoSuchMaster, sentinelQuorum),
	"SENTINEL|CONFIG":                   sentinelConfig,
	"SENTINEL|FAILOVER":                 ofGroup(errNoSuchMaster, sentinelFailover),
	"SENTINEL|GET-PRIMARY-ADDR-BY-NAME": ofGroup(noAddress, sentinelAddr),
	"SENTINEL|GET-MASTER-ADDR-BY-NAME":  ofGroup(noAddress, sentinelAddr),
	"SENTINEL|MASTER":                   ofGroup(errNoSuchMaster, sentinelMaster),
	"SENTINEL|MASTERS":                  sentinelMasters,
	"SENTINEL|MYID":                     clusterMyID,
	"SENTINEL|PRIMARIES":                sentinelMasters,
	"SENTINEL|PRIMARY":                  ofGroup(errNoSuchMaster, sentinelMaster),
	"SENTINEL|REPLICAS":                 ofGroup(errNoSuchMaster, sentinelReplicas),
	"SENTINEL|RESET":                    sentinelReset,
	"SENTINEL|SENTINELS":                ofGroup(errNoSuchMaster, sentinelSentinels),
	"SENTINEL|SLAVES":                   ofGroup(errNoSuchMaster, sentinelReplicas),
}

// sentinelAddr is what clients of Sentinel ask before they connect. Null has them ask another
// node.
func sentinelAddr(s *Session, _ [][]byte) resp.Value {
	m, ok := s.leading()
	if !ok {
		return noAddress
	}
	host, _ := backend.SplitAddr(m.Redis)
	return resp.Strs(host, backend.PortOf(m.Redis))
}

// sentinelQuorum counts voters, since they decide who leads.
func sentinelQuorum(s *Session, _ [][]byte) resp.Value {
	voters, alive := 0, 0
	for _, m := range s.members() {
		if m.Voter {
			voters++
			if m.Alive {
				alive++
			}
		}
	}
	if alive <= voters/2 {
		return resp.Err(fmt.Sprintf("NOQUORUM %d usable Sentinels. Not enough available Sentinels to reach the specified quorum for this master", alive))
	}
	return resp.Status(fmt.Sprintf("OK %d usable Sentinels. Quorum and failover authorization can be reached", alive))
}

func sentinelMaster(s *Session, args [][]byte) resp.Value { return describeMaster(s, string(args[2])) }

// describeMaster describes this node while there is no leader, with flags that say that the
// master is down.
func describeMaster(s *Session, name string) resp.Value {
	members := s.members()
	m, ok := s.leading()
	flags := "master"
	if !ok { // clients understand these flags: they wait and ask again
		flags = "master,s_down,o_down"
		m = s.seen(s.Backend.Status().Member)
	}
	others := strconv.Itoa(max(0, len(members)-1))
	return describe(name, m.ID, m.Redis, flags,
		"role-reported", "master", "config-epoch", strconv.FormatUint(m.Term, 10), "num-slaves", others,
		"num-other-sentinels", others, "quorum", strconv.Itoa(len(members)/2+1),
		"failover-timeout", "180000", "parallel-syncs", "1")
}

// sentinelParameters are those of SENTINEL CONFIG GET.
var sentinelParameters = map[string]string{"announce-hostnames": "yes", "loglevel": "notice", "resolve-hostnames": "yes"}

func sentinelConfig(_ *Session, args [][]byte) resp.Value {
	if !resp.Is(args[2], "GET") {
		return reply.SubcommandSyntax(args)
	}
	d, names := resp.Dict(), fsm.NewMatcher(cost.Limit)
	for _, name := range slices.Sorted(maps.Keys(sentinelParameters)) {
		if slices.ContainsFunc(args[3:], func(pattern []byte) bool { return names.Match(strings.ToLower(string(pattern)), name) }) {
			d.Elems = append(d.Elems, resp.Str(name), resp.Str(sentinelParameters[name]))
		}
	}
	if fail := names.Err(); fail.IsError() {
		return fail
	}
	return d
}

// sentinelFailover transfers the leadership to the follower with the newest log.
func sentinelFailover(s *Session, _ [][]byte) resp.Value {
	return reply.Done(s.Backend.Transfer(s.ctx, ""))
}

func sentinelReset(s *Session, args [][]byte) resp.Value {
	name, ok := s.watched()
	names := fsm.NewMatcher(cost.Limit)
	if ok && names.Match(string(args[2]), name) {
		return resp.Int(1)
	}
	return resp.Int(0)
}

func sentinelMasters(s *Session, _ [][]byte) resp.Value {
	name, ok := s.watched()
	if !ok {
		return resp.List()
	}
	return resp.List(describeMaster(s, name))
}

func sentinelReplicas(s *Session, _ [][]byte) resp.Value {
	leader, _ := s.leading()
	host, _ := backend.SplitAddr(leader.Redis)
	list := resp.List()
	for _, m := range s.members() {
		if m.Redis == "" || m.ID == leader.ID {
			continue
		}
		flags, link := "slave", "ok"
		if !m.Alive {
			flags, link = "slave,s_down,disconnected", "err"
		}
		list.Elems = append(list.Elems, describe(m.Redis, m.ID, m.Redis, flags,
			"role-reported", "slave", "master-link-status", link, "master-host", host,
			"master-port", backend.PortOf(leader.Redis), "slave-priority", "100",
			"slave-repl-offset", strconv.FormatUint(m.Applied, 10)))
	}
	return list
}

func sentinelSentinels(s *Session, _ [][]byte) resp.Value {
	self := s.Backend.Status().ID
	list := resp.List()
	for _, m := range s.members() {
		addr := m.Redis
		if s.client.Sentinel {
			addr = m.SentinelFor(s.client.TLS)
		}
		if addr == "" || m.ID == self {
			continue
		}
		flags := "sentinel"
		if !m.Alive {
			flags = "sentinel,s_down,disconnected"
		}
		list.Elems = append(list.Elems, describe(NodeID(m.ID), m.ID, addr, flags,
			"last-hello-message", "0", "voted-leader", "?", "voted-leader-epoch", "0"))
	}
	return list
}

// describe returns the map by which a Sentinel describes an instance.
func describe(name, id, addr, flags string, more ...string) resp.Value {
	host, _ := backend.SplitAddr(addr)
	fields := append([]string{
		"name", name, "ip", host, "port", backend.PortOf(addr), "runid", NodeID(id), "flags", flags,
		"link-pending-commands", "0", "link-refcount", "1", "last-ping-sent", "0",
		"last-ok-ping-reply", "0", "last-ping-reply", "0", "down-after-milliseconds", "1000",
		"info-refresh", "0", "role-reported-time", "0",
	}, more...)
	v := resp.Strs(fields...)
	v.Kind = resp.Map
	return v
}
