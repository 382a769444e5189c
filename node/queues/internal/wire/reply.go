package wire

import (
	"context"
	"errors"

	"github.com/trivetdb/trivet/resp"
)

// A Run runs a command and returns its reply, which may be an error of the server.
type Run func(ctx context.Context, args ...string) (resp.Value, error)

// Do returns a Do for where replies are Values.
func (run Run) Do(ctx context.Context, args ...any) (any, error) {
	v, err := run(ctx, Texts(args)...)
	switch {
	case err != nil:
		return nil, err
	case v.IsError():
		return nil, errors.New(v.Str)
	}
	return native(v), nil
}

// A RunAll sends commands together, and returns a reply for each.
type RunAll func(ctx context.Context, commands [][]string) ([]resp.Value, error)

// Pipeline adapts run for [Conn].
func (run RunAll) Pipeline(ctx context.Context, commands [][]any) ([]any, error) {
	words := make([][]string, len(commands))
	for i, args := range commands {
		words[i] = Texts(args)
	}
	values, err := run(ctx, words)
	if err != nil {
		return nil, err
	}
	replies := make([]any, len(values))
	for i, v := range values {
		if v.IsError() {
			replies[i] = errors.New(v.Str)
		} else {
			replies[i] = native(v)
		}
	}
	return replies, nil
}

// native returns a Value as go-redis has it. Maps are lists.
func native(v resp.Value) any {
	switch v.Kind {
	case resp.Null, resp.NullArray:
		return nil
	case resp.Integer, resp.Bool:
		return v.Int
	case resp.Double:
		return v.Float()
	case resp.Array, resp.Map, resp.Set, resp.Pairs, resp.Keyed, resp.Push:
		list := make([]any, len(v.Elems))
		for i := range v.Elems {
			list[i] = native(v.Elems[i])
		}
		return list
	}
	return v.Str
}
