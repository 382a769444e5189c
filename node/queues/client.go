package queues

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// A Do runs a command on one connection, as go-redis does: replies are strings, int64, float64,
// []any, map[any]any and nil, and an error that the server replied is an error. The connection
// is at database 0, where this package leaves it.
type Do func(ctx context.Context, args ...any) (any, error)

// A Conn is one connection to a server.
type Conn struct {
	Do Do
	// Pipeline sends all commands and then returns a reply for each, in which the server's error
	// replies are elements of type error. It is optional, but makes searches much faster.
	Pipeline func(ctx context.Context, commands [][]any) ([]any, error)
}

// A client uses a connection for one call of this package.
type client struct {
	Conn
	ctx      context.Context
	db       int    // that commands are for
	selected int    // a connection is at database 0 whenever no client uses it
	queue    *Queue // whose jobs are decoded

	received int            // bytes of all replies
	fetched  map[string]any // replies that prefetch has read, by commandKey
	types    map[string]any // the same for TYPE, during measureAll
	failure  error          // the last error; decoders do not return theirs

	unlimited  bool            // the server has no limits for queues
	elsewhere  map[string]bool // see routesElsewhere
	bindings   []string        // of the other Celery queues
	restricted bool            // a command was denied
	leased     map[string]bool // the lists with leases in leasedDB; nil until they are needed
	leasedDB   int
}

// open returns a client for the queue's database. The caller must call leave.
func (q *Queue) open(ctx context.Context, conn Conn) *client {
	return &client{Conn: conn, ctx: ctx, db: q.DB, queue: q}
}

// leave ends the use of the connection.
func (c *client) leave() {
	if c.selected != 0 {
		_, _ = c.Do(context.WithoutCancel(c.ctx), "SELECT", 0) // if it fails, so will what follows
	}
}

func (c *client) selectDB() error {
	if c.selected != c.db {
		if _, err := c.Do(c.ctx, "SELECT", c.db); err != nil {
			return err
		}
		c.selected = c.db
	}
	return c.ctx.Err()
}

func (c *client) call(args ...any) (v any, err error) {
	found := false
	if len(c.types) > 0 && args[0] == "TYPE" {
		v, found = c.types[commandKey(args)]
	} else if len(c.fetched) > 0 {
		v, found = c.fetched[commandKey(args)]
	}
	if failure, failed := v.(error); failed {
		v, err = nil, failure
	}
	if !found {
		if err = c.selectDB(); err == nil {
			v, err = c.Do(c.ctx, args...)
			c.received += replySize(v)
		}
	}
	if denied(err) && strings.Contains(err.Error(), " key") { // the server does not say which
		err = fmt.Errorf("%w: %s", err, printable(keyOf(args)))
	}
	if err != nil {
		c.failure, c.restricted = err, c.restricted || denied(err)
	}
	return v, err
}

// keyOf returns the first key of a command that this package sends.
func keyOf(args []any) string {
	at := 1
	if args[0] == "QUEUE" || args[0] == "XINFO" {
		at = 2
	}
	return text(args[min(at, len(args)-1)])
}

// prefetch sends commands in one round trip, if the connection can. Until forget, call answers
// the same commands from memory.
func (c *client) prefetch(commands [][]any) error {
	if c.Pipeline == nil || len(commands) < 2 {
		return nil
	}
	if err := c.selectDB(); err != nil {
		return err
	}
	replies, err := c.Pipeline(c.ctx, commands)
	if err != nil {
		return err
	}
	c.fetched = make(map[string]any, len(commands))
	for i, v := range replies[:min(len(replies), len(commands))] {
		c.fetched[commandKey(commands[i])] = v
		c.received += replySize(v)
	}
	return nil
}

func (c *client) forget() { c.fetched = nil }

// callEach sends the commands for each key, in one round trip if it can, and returns their replies
// by key. A key of another type counts as missing.
func (c *client) callEach(keys []string, commandsFor func(key string) [][]any) ([][]any, error) {
	commands := make([][][]any, len(keys))
	for i, key := range keys {
		commands[i] = commandsFor(key)
	}
	if err := c.prefetch(slices.Concat(commands...)); err != nil {
		return nil, err
	}
	defer c.forget()
	replies := make([][]any, len(keys))
	for i := range keys {
		for _, args := range commands[i] {
			v, err := c.call(args...)
			if err != nil && !wrongType(err) {
				return nil, err
			}
			replies[i] = append(replies[i], v)
		}
	}
	return replies, nil
}

func commandKey(args []any) string {
	var key []byte
	for _, arg := range args {
		word := text(arg)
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

func (c *client) integer(args ...any) (int64, error) {
	v, err := c.call(args...)
	n, _ := v.(int64)
	return n, err
}

func (c *client) text(args ...any) (string, error) {
	v, err := c.call(args...)
	return text(v), err
}

func (c *client) texts(args ...any) ([]string, error) {
	v, err := c.call(args...)
	return texts(v), err
}

// texts returns the elements of a list, and the names and values of a map.
func texts(v any) (all []string) {
	switch v := v.(type) {
	case []any:
		all = slices.Grow(all, len(v))
		for _, e := range v {
			all = append(all, text(e))
		}
	case map[any]any:
		for name, value := range v {
			all = append(all, text(name), text(value))
		}
	}
	return all
}

func text(v any) string {
	switch v := v.(type) {
	case nil:
		return ""
	case string:
		return v
	}
	return fmt.Sprint(v)
}

// pairs returns a map that may have come as a list.
func pairs(v any) map[string]any {
	all := map[string]any{}
	switch v := v.(type) {
	case []any:
		for i := 0; i+1 < len(v); i += 2 {
			all[text(v[i])] = v[i+1]
		}
	case map[any]any:
		for name, value := range v {
			all[text(name)] = value
		}
	}
	return all
}

// hash returns the fields of a hash.
func (c *client) hash(key string) (map[string]string, error) {
	v, err := c.call("HGETALL", key)
	all := map[string]string{}
	for name, value := range pairs(v) {
		all[name] = text(value)
	}
	return all, err
}

// page returns the cursor and the elements of a reply to a command such as HSCAN, and "" for any other reply.
func page(v any) (cursor string, elements []string) {
	if parts, ok := v.([]any); ok && len(parts) == 2 {
		return text(parts[0]), texts(parts[1])
	}
	return "", nil
}

func decimal(v any) (float64, bool) {
	f, err := strconv.ParseFloat(text(v), 64)
	return f, err == nil
}
