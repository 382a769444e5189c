package catalog

import (
	"strings"

	"github.com/trivetdb/trivet/node/queues/internal/wire"
	"github.com/trivetdb/trivet/resp"
)

// cutWithBytes takes WITHBYTES off the end of QUEUE LIST's options. All others have a value.
func cutWithBytes(options []string) (rest []string, found bool) {
	last := len(options) - 1
	if len(options)%2 == 1 && strings.EqualFold(options[last], "WITHBYTES") {
		return options[:last], true
	}
	return options, false
}

// encodeWithBytes is encode with the queue's size at the end of each row, or null if the user may not read it.
func (a answer) encodeWithBytes(c *wire.Client) (resp.Value, error) {
	reply := a.encode()
	rows := reply.Elems[2].Elems
	for i, q := range a.Queues() {
		if err := q.MeasureBytes(c); err != nil {
			return resp.Nil, err
		}
		size := resp.Nil
		if q.Bytes != nil {
			size = resp.Int(*q.Bytes)
		}
		rows[i].Elems = append(rows[i].Elems, size)
	}
	return reply, nil
}
