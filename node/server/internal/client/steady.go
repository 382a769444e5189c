package client

import (
	"time"

	"github.com/trivetdb/trivet/resp"
)

// A client that is not connected may have ended, or may have lost its node. CLIENT LIST STEADY tells those apart.

// listSteady replies for how many milliseconds all members have been serving clients, and the list. The time is 0 if a
// member does not answer.
func listSteady(c *Conn, args [][]byte) resp.Value {
	steady, lists := c.all.Serving(), []resp.Value{clientList(c, args[:2])}
	if c.Proxy {
		return resp.List(resp.Int(steady.Milliseconds()), lists[0])
	}
	others, _ := c.elsewhere(args)
	for _, answer := range others {
		if len(answer.Elems) == 2 {
			steady = min(steady, time.Duration(answer.Elems[0].Int)*time.Millisecond)
			lists = append(lists, answer.Elems[1])
		}
	}
	if len(lists) < c.all.Members() {
		steady = 0
	}
	return resp.List(resp.Int(steady.Milliseconds()), joined(lists))
}
