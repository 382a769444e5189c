package console

import (
	"context"
	"errors"

	"github.com/trivetdb/trivet/resp"
)

// A rereader is a connection for reads that outlasts a reply that is too long. A queue's numbers must not depend on
// the size of its first job.
type rereader struct {
	cl       *client
	selected []string // the last SELECT
}

func (r *rereader) run(ctx context.Context, args ...string) (resp.Value, error) {
	cl := r.cl
	v, err := cl.run(ctx, args...)
	if args[0] == "SELECT" && !v.IsError() {
		r.selected = args
	}
	if !errors.Is(err, errTooBig) {
		return v, err
	}
	conn := cl.dial(cl.user)
	if conn == nil {
		return v, err
	}
	cl.close()
	cl.conn = &source{Conn: conn, all: cl.conn.all}
	cl.in = resp.NewReader(cl.conn, replyLimits)
	if r.selected != nil {
		if v, failure := cl.run(ctx, r.selected...); failure != nil || v.IsError() {
			cl.close()
			return resp.Nil, err
		}
	}
	return resp.Err("ERR " + err.Error()), nil
}
