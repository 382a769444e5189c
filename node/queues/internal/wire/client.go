// Package wire sends the commands of package queues on one connection, and reads their replies.
package wire

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/queues/internal/message"
	"github.com/trivetdb/trivet/resp"
)

// A Do runs a command on one connection, as go-redis does: replies are strings, int64, float64,
// []any, map[any]any and nil, and an error that the server replied is an error. The connection
// is at database 0, where this package leaves it; see [Selection] for users who may not return there.
type Do func(ctx context.Context, args ...any) (any, error)

// A Conn is one connection to a server.
type Conn struct {
	Do Do
	// Pipeline sends all commands and then returns a reply for each, in which the server's error
	// replies are elements of type error. It is optional, but makes searches much faster.
	Pipeline func(ctx context.Context, commands [][]any) ([]any, error)
}

// A Client uses a connection for one call of package queues.
type Client struct {
	Conn
	Context  context.Context
	DB       int // that commands are for
	Selected int // a connection is at database 0 whenever no client uses it

	Received   int   // bytes of all replies
	Failure    error // the last error; decoders do not return theirs
	Restricted bool  // a command was denied
	Unlimited  bool  // the server has no limits for queues

	Fetched map[string]any // replies that Prefetch has read, by commandKey
	Types   map[string]any // the same for TYPE, which outlasts Forget
	memos   map[any]any    // see Once
}

// Once calls read only the first time that a client is asked for a key. Each use has its own type of key.
func Once[T any](c *Client, key any, read func() (T, error)) (T, error) {
	if c.memos == nil {
		c.memos = map[any]any{}
	}
	if c.memos[key] == nil {
		c.memos[key] = sync.OnceValues(read)
	}
	return c.memos[key].(func() (T, error))()
}

// Leave ends the use of the connection.
func (c *Client) Leave() {
	if c.Selected != 0 {
		_, _ = c.Do(context.WithoutCancel(c.Context), "SELECT", 0) // if it fails, so will what follows
	}
}

func (c *Client) SelectDB() error {
	if c.Selected != c.DB {
		if _, err := c.Do(c.Context, "SELECT", c.DB); err != nil {
			return c.nameDatabase(err)
		}
		c.Selected = c.DB
	}
	return c.Context.Err()
}

// nameDatabase adds the database to an error that denies it, since the server does not say which.
func (c *Client) nameDatabase(err error) error {
	if DeniedDatabase(err) {
		return fmt.Errorf("%w %d", err, c.DB)
	}
	return err
}

func (c *Client) Call(args ...any) (v any, err error) {
	found := false
	if len(c.Types) > 0 && args[0] == "TYPE" {
		v, found = c.Types[commandKey(args)]
	} else if len(c.Fetched) > 0 {
		v, found = c.Fetched[commandKey(args)]
	}
	if failure, failed := v.(error); failed {
		v, err = nil, failure
	}
	if !found {
		if err = c.SelectDB(); err == nil {
			v, err = c.Do(c.Context, args...)
			c.Received += replySize(v)
			if args[0] != "CLIENT" { // which needs all databases
				err = c.nameDatabase(err)
			}
		}
	}
	if Denied(err) && strings.Contains(err.Error(), " key") { // the server does not say which
		err = fmt.Errorf("%w: %s", err, message.Printable(keyOf(args)))
	}
	if err != nil {
		c.Failure, c.Restricted = err, c.Restricted || Denied(err)
	}
	return v, err
}

// keyOf returns the first key of a command that this package sends.
func keyOf(args []any) string {
	at := 1
	if args[0] == "QUEUE" || args[0] == "XINFO" {
		at = 2
	}
	return Text(args[min(at, len(args)-1)])
}

// Prefetch sends commands in one round trip, if the connection can. Until Forget, Call answers
// the same commands from memory.
func (c *Client) Prefetch(commands [][]any) error {
	if c.Pipeline == nil || len(commands) < 2 {
		return nil
	}
	if err := c.SelectDB(); err != nil {
		return err
	}
	replies, err := c.Pipeline(c.Context, commands)
	if err != nil {
		return err
	}
	c.Fetched = make(map[string]any, len(commands))
	for i, v := range replies[:min(len(replies), len(commands))] {
		c.Fetched[commandKey(commands[i])] = v
		c.Received += replySize(v)
	}
	return nil
}

func (c *Client) Forget() { c.Fetched = nil }

// CallEach sends the commands for each key, in few round trips, and returns their replies by key. A key of another
// type counts as missing.
func (c *Client) CallEach(keys []string, commandsFor func(key string) [][]any) (replies [][]any, _ error) {
	const together = 1000
	defer c.Forget()
	for some := range slices.Chunk(keys, together) {
		var commands [][][]any
		for _, key := range some {
			commands = append(commands, commandsFor(key))
		}
		if err := c.Prefetch(slices.Concat(commands...)); err != nil {
			return nil, err
		}
		for _, ofKey := range commands {
			values := make([]any, len(ofKey))
			for i, args := range ofKey {
				v, err := c.Call(args...)
				if err != nil && !WrongType(err) {
					return nil, err
				}
				values[i] = v
			}
			replies = append(replies, values)
		}
	}
	return replies, nil
}

// Field returns a field of many hashes, by the names that follow a prefix in their keys. It is "" if it is missing.
func (c *Client) Field(field, prefix string, names []string) (map[string]string, error) {
	replies, err := c.CallEach(names, func(name string) [][]any { return [][]any{{"HMGET", prefix + name, field}} })
	values := map[string]string{}
	for i, reply := range replies {
		values[names[i]] = strings.Join(Texts(reply[0]), "")
	}
	return values, err
}

func commandKey(args []any) string {
	var key []byte
	for _, arg := range args {
		word := Text(arg)
		key = append(binary.AppendUvarint(key, uint64(len(word))), word...)
	}
	return string(key)
}

// replySize returns the number of bytes in the strings of a reply.
func replySize(v any) (size int) {
	switch v := v.(type) {
	case string:
		size = len(v)
	case []any:
		for _, e := range v {
			size += replySize(e)
		}
	case map[any]any:
		for name, value := range v {
			size += replySize(name) + replySize(value)
		}
	}
	return size
}

func (c *Client) Integer(args ...any) (int64, error) {
	v, err := c.Call(args...)
	n, _ := v.(int64)
	return n, err
}

func (c *Client) Text(args ...any) (string, error) {
	v, err := c.Call(args...)
	return Text(v), err
}

func (c *Client) Texts(args ...any) ([]string, error) {
	v, err := c.Call(args...)
	return Texts(v), err
}

// Texts returns the elements of a list, and the names and values of a map.
func Texts(v any) (all []string) {
	switch v := v.(type) {
	case []any:
		all = slices.Grow(all, len(v))
		for _, e := range v {
			all = append(all, Text(e))
		}
	case map[any]any:
		for name, value := range v {
			all = append(all, Text(name), Text(value))
		}
	}
	return all
}

func Text(v any) string {
	switch v := v.(type) {
	case nil:
		return ""
	case string:
		return v
	}
	return fmt.Sprint(v)
}

// Pairs returns a map that may have come as a list.
func Pairs(v any) map[string]any {
	all := map[string]any{}
	switch v := v.(type) {
	case []any:
		for i := 0; i+1 < len(v); i += 2 {
			all[Text(v[i])] = v[i+1]
		}
	case map[any]any:
		for name, value := range v {
			all[Text(name)] = value
		}
	}
	return all
}

// Hash returns the fields of a hash.
func (c *Client) Hash(key string) (map[string]string, error) {
	v, err := c.Call("HGETALL", key)
	all := map[string]string{}
	for name, value := range Pairs(v) {
		all[name] = Text(value)
	}
	return all, err
}

// Page returns the cursor and the elements of a reply to a command such as HSCAN, and "" for any other reply.
func Page(v any) (cursor string, elements []string) {
	if parts, ok := v.([]any); ok && len(parts) == 2 {
		return Text(parts[0]), Texts(parts[1])
	}
	return "", nil
}

func Decimal(v any) (float64, bool) {
	f, err := strconv.ParseFloat(Text(v), 64)
	return f, err == nil
}

// Denied reports whether an error means that the user may not do something.
func Denied(err error) bool { return err != nil && strings.HasPrefix(err.Error(), "NOPERM") }

// Replied reports whether an error is a reply of the server, which starts with a code such as
// ERR, and not a failure of the connection.
func Replied(err error) bool {
	code, _, found := strings.Cut(err.Error(), " ")
	return found && code != "" && strings.Trim(code, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") == ""
}

func WrongType(err error) bool { return strings.HasPrefix(err.Error(), "WRONGTYPE") }

// Fatal reports whether an error is about the connection or the server, and not about one command.
func Fatal(err error) bool {
	return err != nil && (!Replied(err) || strings.HasPrefix(err.Error(), "LOADING"))
}

// IsReply reports whether an error is a certain reply of the server.
func IsReply(err error, id spec.ErrorID) bool { return err != nil && id.Matches(resp.Err(err.Error())) }

// Use has commands go to a database, until the function is called.
func (c *Client) Use(db int) (done func()) {
	before := c.DB
	c.DB = db
	return func() { c.DB = before }
}
