package latency

import (
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/node/internal/stats"
	"github.com/trivetdb/trivet/node/server/internal/client"
	"github.com/trivetdb/trivet/node/server/internal/reply"
	"github.com/trivetdb/trivet/resp"
)

// SlowLogGet returns the function of SLOWLOG GET on the node with a name. With ALLNODES after the count, the reply has
// a pair of name and entries for each node that answers, and each entry ends with its user.
func (m *Monitor) SlowLogGet(node string) client.Func {
	everywhere := client.Everywhere(func(_ *client.Conn, args [][]byte) resp.Value {
		entries := m.newest(args[2], entryWithUser)
		if entries.IsError() {
			return entries
		}
		return resp.List(resp.List(resp.Str(node), entries))
	}, concatenate)
	return func(c *client.Conn, args [][]byte) resp.Value {
		switch {
		case len(args) == 2:
			return m.newest([]byte("10"), entry)
		case len(args) == 3:
			return m.newest(args[2], entry)
		case len(args) == 4 && resp.Is(args[3], "ALLNODES"):
			return everywhere(c, args)
		}
		return reply.SubcommandSyntax(args)
	}
}

var errSlowCount = resp.Err("ERR count should be greater than or equal to -1")

// newest returns so many entries, or all for -1.
func (m *Monitor) newest(count []byte, encode func(stats.SlowCommand) resp.Value) resp.Value {
	n, ok := num.Parse(count)
	if !ok || n < -1 {
		return errSlowCount
	}
	if n == -1 {
		n = int64(m.slowLog.Len())
	}
	list := resp.List()
	for _, c := range m.slowLog.Newest(n) {
		list.Elems = append(list.Elems, encode(c))
	}
	return list
}

func entry(c stats.SlowCommand) resp.Value {
	return resp.List(resp.Int(c.ID), resp.Int(c.At.Unix()), resp.Int(c.Took.Microseconds()), resp.Strs(c.Args...), resp.Str(c.Addr), resp.Str(c.Name))
}

func entryWithUser(c stats.SlowCommand) resp.Value {
	return resp.List(append(entry(c).Elems, resp.Str(c.User))...)
}

func concatenate(lists []resp.Value) resp.Value {
	all := resp.List()
	for _, list := range lists {
		all.Elems = append(all.Elems, list.Elems...)
	}
	return all
}

func (m *Monitor) slowlogLen(_ [][]byte) resp.Value { return resp.Int(int64(m.slowLog.Len())) }

func (m *Monitor) slowlogReset(_ [][]byte) resp.Value {
	m.slowLog.Reset()
	return resp.OK
}
