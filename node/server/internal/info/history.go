package info

import (
	"context"
	"encoding/json"
	"time"

	"github.com/trivetdb/trivet/node/internal/stats"
	"github.com/trivetdb/trivet/node/memory"
	"github.com/trivetdb/trivet/node/server/internal/client"
	"github.com/trivetdb/trivet/resp"
)

// KeepHistory takes a sample every ten seconds until ctx ends.
func (s *Reporter) KeepHistory(ctx context.Context) {
	ticker := time.NewTicker(stats.HistoryStep)
	defer ticker.Stop()
	for now := time.Now(); ; {
		times := new(stats.Counts)
		for _, c := range s.Counts.ByCommand {
			if h := c.Times.Load(); h != nil {
				times.Add(h)
			}
		}
		s.history.Add(now, s.Counts.Commands.Load(), times, int64(s.Clients.Total()), memory.ReadHeap().Used)
		select {
		case now = <-ticker.C:
		case <-ctx.Done():
			return
		}
	}
}

// History answers RAFT HISTORY for this node.
func (s *Reporter) History(*client.Conn, [][]byte) resp.Value {
	text, err := json.Marshal([]stats.History{s.history.History(s.Clients.Node)})
	if err != nil {
		return resp.Err("ERR " + err.Error())
	}
	return resp.Str(string(text))
}

// JoinHistories joins the members' lists.
func JoinHistories(replies []resp.Value) resp.Value {
	var all []json.RawMessage
	for _, v := range replies {
		var one []json.RawMessage
		if json.Unmarshal([]byte(v.Str), &one) == nil {
			all = append(all, one...)
		}
	}
	text, err := json.Marshal(all)
	if err != nil {
		return resp.Err("ERR " + err.Error())
	}
	return resp.Str(string(text))
}
