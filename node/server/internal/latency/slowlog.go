package latency

import (
	"time"

	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/node/internal/stats"
	"github.com/trivetdb/trivet/node/server/internal/client"
	"github.com/trivetdb/trivet/node/server/internal/command"
	"github.com/trivetdb/trivet/node/server/internal/reply"
	"github.com/trivetdb/trivet/resp"
)

// AddSlow logs a command and the number of others that went through the log with it.
func (m *Monitor) AddSlow(from *client.Conn, r *command.Row, took time.Duration, args [][]byte, more int) {
	c := stats.SlowCommand{
		At: time.Now(), Took: took, Command: r.FullName(), Keys: len(r.KeysOf(args)), More: more, Args: stats.SlowArgs(r.Redacted(args), more),
		Addr: from.Address(), Name: from.Who.Name, User: from.Who.User,
	}
	r.Stats.AddSlow(took)
	m.slowLog.Add(c, m.slowMaxLen.Load())
	if m.onSlow != nil {
		m.onSlow(c)
	}
}

func (m *Monitor) slowlogGet(args [][]byte) resp.Value {
	count := int64(10)
	if len(args) > 3 {
		return reply.SubcommandSyntax(args)
	}
	if len(args) == 3 {
		n, ok := num.Parse(args[2])
		switch {
		case !ok || n < -1:
			return errSlowCount
		case n == -1:
			n = int64(m.slowLog.Len())
		}
		count = n
	}
	list := resp.List()
	for _, c := range m.slowLog.Newest(count) {
		list.Elems = append(list.Elems, resp.List(
			resp.Int(c.ID), resp.Int(c.At.Unix()), resp.Int(c.Took.Microseconds()), resp.Strs(c.Args...),
			resp.Str(c.Addr), resp.Str(c.Name),
		))
	}
	return list
}

var errSlowCount = resp.Err("ERR count should be greater than or equal to -1")

func (m *Monitor) slowlogLen(_ [][]byte) resp.Value { return resp.Int(int64(m.slowLog.Len())) }

func (m *Monitor) slowlogReset(_ [][]byte) resp.Value {
	m.slowLog.Reset()
	return resp.OK
}
