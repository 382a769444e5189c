package client

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/trivetdb/trivet/resp"
)

// The clients of one application are connected to several nodes, and may ask any node about
// the others. So some commands are answered for all members: the node that is asked has the
// others run the same command, and merges the replies.

// askTime is how long other members may take. What they know is left out then.
const askTime = 250 * time.Millisecond

// Everywhere returns a command that runs on all members, and merges their replies. Run may
// not use the socket, and must return the same errors on all nodes.
func Everywhere(run Func, merge func(replies []resp.Value) resp.Value) Func {
	return func(c *Conn, args [][]byte) resp.Value {
		own := run(c, args)
		if c.Proxy || own.IsError() {
			return own
		}
		others, _ := c.elsewhere(args)
		return merge(append([]resp.Value{own}, others...))
	}
}

// elsewhere asks the other members on behalf of the client, and notes how long that took.
func (c *Conn) elsewhere(args [][]byte) (replies []resp.Value, silent int) {
	defer func(began time.Time) { c.Asked += time.Since(began) }(time.Now())
	return c.all.elsewhere(c.Ctx, args)
}

// elsewhere returns the replies of the other members to a command. It leaves out errors,
// since an older version may not know the command. Silent members may be running, but gave no answer in time.
func (r *Registry) elsewhere(ctx context.Context, args [][]byte) (replies []resp.Value, silent int) {
	ctx, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()
	words := resp.List()
	for _, arg := range args {
		words.Elems = append(words.Elems, resp.Str(string(arg)))
	}
	for _, answer := range r.Backend.Ask(ctx, words.Append(nil, resp.Canonical)) {
		if v, _, err := resp.ParseValue(answer, resp.NoLimits); err != nil {
			silent++
		} else if !v.IsError() {
			replies = append(replies, v)
		}
	}
	return replies, silent
}

// Union merges lists of names.
func Union(replies []resp.Value) resp.Value {
	var names []string
	for _, v := range replies {
		for _, e := range v.Elems {
			names = append(names, e.Str)
		}
	}
	slices.Sort(names)
	return resp.Strs(slices.Compact(names)...)
}

// first is for commands that answer the same on all members.
func first(replies []resp.Value) resp.Value { return replies[0] }

// Sum adds integers, also those that follow names in a list.
func Sum(replies []resp.Value) resp.Value {
	sum := replies[0]
	sum.Elems = slices.Clone(sum.Elems)
	for _, v := range replies[1:] {
		sum.Int += v.Int
		for i := range min(len(v.Elems), len(sum.Elems)) {
			sum.Elems[i].Int += v.Elems[i].Int
		}
	}
	return sum
}

// joined concatenates texts.
func joined(replies []resp.Value) resp.Value {
	var all strings.Builder
	for _, v := range replies {
		all.WriteString(v.Str)
	}
	return resp.Text(all.String())
}
