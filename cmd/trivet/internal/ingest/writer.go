package ingest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/cmd/trivet/internal/display"
	"github.com/trivetdb/trivet/cmd/trivet/internal/input"
)

// A Target is the trivet that is written to.
type Target struct {
	Addr    string                                  // of a node; a redirect leads to the leader
	Client  func(addr string, db int) *redis.Client // that retries nothing
	Replace bool                                    // overwrite keys and libraries that exist
}

// A Writer writes records, many in one pipeline. After a broken connection nothing is sent
// again: without --replace the node would refuse the keys that it has got.
type Writer struct {
	Target
	report  *Report
	clients map[int]*redis.Client // of Addr, by database
	batch   []*Record             // of one database
	bytes   int                   // of batch
	draft   *draft                // of the key whose next part is due, or nil
}

// A pipeline holds at most so much, or one key.
const (
	batchBytes = 1 << 20
	batchKeys  = 4000
)

// patience is how long commands are tried again that no node takes.
const patience = time.Minute

// Run writes all that a source yields. What it reports is right also where it
// returns an error, which says what ended it.
func Run(ctx context.Context, src Source, t Target, p *Progress) (*Report, error) {
	w := &Writer{Target: t, report: newReport(), clients: map[int]*redis.Client{}}
	defer w.hangUp()
	defer w.abandon(ctx)
	if err := w.connect(ctx); err != nil {
		return w.report, err
	}
	p.start()
	for {
		r, err := src.Next(ctx)
		switch {
		case err == io.EOF: // itself: a connection's end may be wrapped
			return w.report, w.flush(ctx)
		case err != nil:
			return w.report, errors.Join(err, w.flush(ctx))
		case ctx.Err() != nil:
			return w.report, ctx.Err()
		}
		if err := w.write(ctx, r); err != nil {
			return w.report, err
		}
		p.tell(func(seconds float64) string { return w.line(src.Done(), seconds) })
	}
}

func (w *Writer) line(done, seconds float64) string {
	n, bytes := w.report.total(), float64(w.report.Bytes)
	if w.draft != nil {
		bytes += float64(w.draft.bytes)
	}
	text := fmt.Sprintf("%d keys, %s, %.0f keys/s, %s/s", n, display.Bytes(bytes), float64(n)/seconds, display.Bytes(bytes/seconds))
	if done > 0 {
		text = fmt.Sprintf("%3.0f %%: %s", 100*done, text)
	}
	return text
}

// connect makes sure that the node answers.
func (w *Writer) connect(ctx context.Context) error {
	err := w.client(0).Ping(ctx).Err()
	if err == nil || refused(err) {
		return err
	}
	return input.Unreachable([]error{fmt.Errorf("%s: %w", w.Addr, err)})
}

func (w *Writer) client(db int) *redis.Client {
	if w.clients[db] == nil {
		w.clients[db] = w.Client(w.Addr, db)
	}
	return w.clients[db]
}

func (w *Writer) hangUp() {
	for _, c := range w.clients {
		c.Close()
	}
	clear(w.clients)
}

// exec sends a pipeline; then each command has its reply or its error. go-redis
// gives them none where the server refuses what a connection begins with.
func exec(ctx context.Context, pipe redis.Pipeliner) {
	commands, err := pipe.Exec(ctx)
	for _, c := range commands {
		if c.Err() != nil {
			return
		}
	}
	for _, c := range commands {
		c.SetErr(err)
	}
}

// refused reports whether an error is a server's reply.
func refused(err error) bool { return replyText(err) != "" }

// replyText is what a server replied, "" where an error is none.
func replyText(err error) string {
	var reply redis.Error
	if errors.As(err, &reply) {
		return reply.Error()
	}
	return ""
}

// write takes a record, and sends those before it when they are enough.
func (w *Writer) write(ctx context.Context, r *Record) error {
	switch {
	case w.draft != nil:
		return w.part(ctx, r)
	case r.Skip != "":
		w.report.skip(r, r.Skip)
		return nil
	case r.Fault != "":
		w.report.fail(r, r.Fault)
		return nil
	case r.Library != "":
		return w.library(ctx, r)
	case r.Value != nil:
		if err := w.flush(ctx); err != nil {
			return err
		}
		w.draft = newDraft(w, r)
		return w.part(ctx, r)
	}
	full := w.bytes+len(r.Payload) > batchBytes || len(w.batch) == batchKeys
	if len(w.batch) > 0 && (full || w.batch[0].DB != r.DB) {
		if err := w.flush(ctx); err != nil {
			return err
		}
	}
	w.batch = append(w.batch, r)
	w.bytes += len(r.Payload) + len(r.Key)
	return nil
}

// part adds a record to the draft, and ends the draft with the key's last record.
func (w *Writer) part(ctx context.Context, r *Record) error {
	if err := w.draft.write(ctx, r); err != nil {
		return err
	}
	if !r.more {
		w.draft = nil
	}
	return nil
}

// abandonTimeout is how long an import that ends early tries to remove its draft.
const abandonTimeout = 5 * time.Second

// abandon removes the draft of an import that ends early, since it may take a lot of space. If
// that fails, the draft expires.
func (w *Writer) abandon(ctx context.Context) {
	if w.draft == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abandonTimeout)
	defer cancel()
	w.draft.fail(ctx, "the import ended before the whole key was written")
}

// flush sends the batch.
func (w *Writer) flush(ctx context.Context) error {
	if len(w.batch) == 0 {
		return nil
	}
	batch := w.batch
	w.batch, w.bytes = nil, 0
	replies, err := w.restore(ctx, batch)
	var expiries [][]any
	var of []*Record
	for i, r := range batch {
		switch fault := replies[i].Err(); {
		case fault == nil:
			w.report.wrote(r, len(r.Payload))
			for _, f := range r.Fields {
				expiries, of = append(expiries, f.command(r.Key)), append(of, r)
			}
		case final(fault):
			w.report.fail(r, reason(fault))
		default:
			w.report.fail(r, unknown)
		}
	}
	if err == nil {
		err = w.expireFields(ctx, expiries, of)
	}
	if err != nil {
		for _, r := range slices.Compact(of) {
			w.report.last(r, ended)
		}
	}
	return err
}

// restore sends the payloads of records of one database.
func (w *Writer) restore(ctx context.Context, batch []*Record) ([]*redis.Cmd, error) {
	commands := make([][]any, len(batch))
	for i, r := range batch {
		commands[i] = []any{"RESTORE", r.Key, r.ExpireAt, r.Payload, "ABSTTL"}
		if w.Replace {
			commands[i] = append(commands[i], "REPLACE")
		}
	}
	return w.do(ctx, batch[0].DB, commands)
}

// unknown is the fate of what was sent when a connection ended.
const (
	unknown = "may or may not be written: " + ended
	ended   = "the import ended before the node answered"
)

const busy = "BUSYKEY there is a key of that name; --replace overwrites such keys"

// reason is what a report says of a node's refusal.
func reason(err error) string {
	text := replyText(err)
	if strings.HasPrefix(text, "BUSYKEY ") {
		return busy
	}
	return text
}

// final reports whether an error is the node's last word on a command.
func final(err error) bool {
	text := replyText(err)
	return text != "" && !strings.HasPrefix(text, "MOVED ") && !strings.HasPrefix(text, "LOADING ")
}

// do sends commands in one pipeline and returns their replies. It goes where the
// leader is, and tries again while there is none. After an error, replies hold
// what is known. Commands that begin with MULTI are one transaction, and are only repeated together.
func (w *Writer) do(ctx context.Context, db int, commands [][]any) ([]*redis.Cmd, error) {
	replies := make([]*redis.Cmd, len(commands))
	left := make([]int, len(commands)) // to be sent, by index
	for i := range left {
		left[i] = i
	}
	for begun := time.Now(); ; {
		pipe := w.client(db).Pipeline()
		for _, i := range left {
			replies[i] = pipe.Do(ctx, commands[i]...)
		}
		exec(ctx, pipe)
		var again []int
		var fault error
		for _, i := range left {
			err := replies[i].Err()
			switch {
			case err == nil || final(err):
			case !refused(err):
				return replies, fmt.Errorf("connection to %s: %w", w.Addr, err)
			default:
				again, fault = append(again, i), err
			}
		}
		if len(again) == 0 {
			return replies, nil
		}
		if commands[0][0] == "MULTI" {
			again = left
		}
		if len(again) < len(left) {
			begun = time.Now()
		}
		if time.Since(begun) > patience {
			return replies, fmt.Errorf("no node accepted a command for %v: %w", patience, fault)
		}
		left = again
		if err := w.follow(ctx, fault); err != nil {
			return replies, err
		}
	}
}

// follow goes to the node that a reply names, or waits a little for a leader. Replies to
// other commands of the pipeline may name the same node.
func (w *Writer) follow(ctx context.Context, reply error) error {
	if to, ok := strings.CutPrefix(replyText(reply), "MOVED 0 "); ok && to != w.Addr {
		w.hangUp()
		w.Addr = to
		return nil
	}
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(200 * time.Millisecond):
		return nil
	}
}

// library loads a library of functions. One that is there already, with the same
// code, is left as it is.
func (w *Writer) library(ctx context.Context, r *Record) error {
	load := []any{"FUNCTION", "LOAD"}
	if w.Replace {
		load = append(load, "REPLACE")
	}
	replies, err := w.do(ctx, 0, [][]any{append(load, r.Library)})
	if err != nil {
		return err
	}
	fault := replies[0].Err()
	if fault == nil {
		w.report.wrote(r, len(r.Library))
		return nil
	}
	replies, err = w.do(ctx, 0, [][]any{{"FUNCTION", "LIST", "LIBRARYNAME", libraryName(r.Library), "WITHCODE"}})
	if err == nil && holds(replies[0].Val(), r.Library) {
		w.report.skip(r, "library that is there already")
	} else {
		w.report.fail(r, reason(fault))
	}
	return err
}

// holds reports whether a string is somewhere in a reply.
func holds(reply any, s string) bool {
	switch v := reply.(type) {
	case string:
		return v == s
	case []any:
		return slices.ContainsFunc(v, func(e any) bool { return holds(e, s) })
	case map[any]any:
		return holds(slices.Collect(maps.Values(v)), s)
	}
	return false
}
