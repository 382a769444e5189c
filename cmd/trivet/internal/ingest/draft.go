package ingest

import (
	"context"
	"crypto/rand"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/fsm/rdb"
)

// partTime is how long an unfinished key stays, after the last part of it.
const partTime = time.Hour

// A draft is a key that is too large for one request. It grows under a temporary name, and gets
// its own once it is whole. Its methods return an error only if the import cannot go on.
type draft struct {
	w    *Writer
	key  *Record // without a value
	kind rdb.Kind
	name string

	bytes    int
	count    int    // of the elements that were added
	expiring int    // fields with a deadline, which may be gone by the end
	lasting  string // why fields did not get their deadlines, or ""
	checked  bool   // whether the name is taken
	settled  bool   // the report has the key, and further parts are ignored
}

func newDraft(w *Writer, first *Record) *draft {
	key := &Record{DB: first.DB, Key: first.Key, ExpireAt: first.ExpireAt}
	return &draft{w: w, key: key, kind: first.Value.Kind, name: "trivet-import:" + rand.Text()}
}

// write adds a record of the key, and publishes the key after the last one.
func (d *draft) write(ctx context.Context, r *Record) error {
	switch {
	case d.settled:
		return nil
	case r.Skip != "":
		return d.skip(ctx, r.Skip)
	case r.Fault != "":
		d.key.Fault = r.Fault
		return d.fail(ctx, r.Fault)
	case late(r.ExpireAt):
		return d.skip(ctx, expired)
	}
	if why := tooLarge(r); why != "" {
		d.key.Fault = why
		return d.fail(ctx, why)
	}
	d.key.Losses = append(d.key.Losses, r.Losses...)
	steps := []func(context.Context, *Record) error{d.add, d.expireFields}
	if r.more {
		steps = append(steps, d.checkName)
	} else {
		steps = append(steps, d.addStreamState, d.verify, d.publish)
	}
	for _, step := range steps {
		if err := step(ctx, r); err != nil || d.settled {
			return err
		}
	}
	return nil
}

func (d *draft) add(ctx context.Context, r *Record) error {
	for request := range additions(d.name, r.Value) {
		replies, err := d.extend(ctx, request)
		if err != nil || d.settled {
			return err
		}
		if r.repeats {
			added, _ := replies[0].Int()
			d.count += added
		}
	}
	if !r.repeats {
		d.count += elements(r.Value)
	}
	d.bytes += valueBytes(r.Value)
	return nil
}

// extend sends commands that add to the draft, and renews its deadline. Several commands go into
// a transaction, so that a retry after a failover cannot change their order.
func (d *draft) extend(ctx context.Context, commands [][]any) ([]*redis.Cmd, error) {
	renew := []any{"PEXPIRE", d.name, partTime.Milliseconds()}
	if len(commands) == 1 {
		return d.send(ctx, commands[0], renew)
	}
	return d.send(ctx, slices.Concat([][]any{{"MULTI"}}, commands, [][]any{renew, {"EXEC"}})...)
}

func (d *draft) expireFields(ctx context.Context, r *Record) error {
	d.expiring += len(r.Fields)
	for fields := range slices.Chunk(r.Fields, batchKeys) {
		if d.lasting != "" {
			break
		}
		var commands [][]any
		for _, f := range fields {
			commands = append(commands, f.command(d.name))
		}
		replies, err := d.w.do(ctx, d.key.DB, commands)
		if err != nil {
			return err
		}
		if err := firstError(replies); err != nil {
			d.lasting = reason(err)
		}
	}
	return nil
}

// checkName fails a key that exists after its first part, instead of after gigabytes.
func (d *draft) checkName(ctx context.Context, _ *Record) error {
	if d.w.Replace || d.checked {
		return nil
	}
	d.checked = true
	replies, err := d.w.do(ctx, d.key.DB, [][]any{{"EXISTS", d.key.Key}})
	if err == nil && replies[0].Val() == int64(1) {
		return d.fail(ctx, busy)
	}
	return err
}

// verify counts the elements, in case the draft has expired or was changed.
func (d *draft) verify(ctx context.Context, _ *Record) error {
	replies, err := d.extend(ctx, [][]any{{kinds[d.kind].count, d.name}})
	if err != nil || d.settled {
		return err
	}
	switch n, _ := replies[0].Int(); {
	case n > d.count || n < d.count-d.expiring:
		return d.fail(ctx, "the key changed while it was written in parts")
	case n == 0 && d.kind == rdb.Hash:
		return d.skip(ctx, expired)
	}
	return nil
}

// publish gives the draft the key's deadline and name.
func (d *draft) publish(ctx context.Context, _ *Record) error {
	deadline, rename := []any{"PERSIST", d.name}, []any{"RENAMENX", d.name, d.key.Key}
	if d.key.ExpireAt != 0 {
		deadline = []any{"PEXPIREAT", d.name, d.key.ExpireAt}
	}
	if d.w.Replace {
		rename[0] = "RENAME"
	}
	if _, err := d.send(ctx, deadline); err != nil || d.settled {
		return err
	}
	if late(d.key.ExpireAt) {
		return d.skip(ctx, expired)
	}
	replies, err := d.send(ctx, rename)
	switch {
	case d.settled:
		return err
	case err != nil:
		d.fail(ctx, unknown) // the first error is the one to report
		return err
	case replies[0].Val() == int64(0):
		return d.fail(ctx, busy)
	}
	d.settled = true
	d.w.report.wrote(d.key, d.bytes)
	if d.lasting != "" {
		d.w.report.last(d.key, d.lasting)
	}
	return nil
}

// send runs commands, and fails the key if a node refuses one.
func (d *draft) send(ctx context.Context, commands ...[]any) ([]*redis.Cmd, error) {
	replies, err := d.w.do(ctx, d.key.DB, commands)
	if err != nil {
		return nil, err
	}
	if err := firstError(replies); err != nil {
		return nil, d.fail(ctx, reason(err))
	}
	return replies, nil
}

// firstError returns the first error in replies, including those within the reply to EXEC.
func firstError(replies []*redis.Cmd) error {
	for _, reply := range replies {
		if err := reply.Err(); err != nil {
			return err
		}
		nested, _ := reply.Val().([]any)
		for _, v := range nested {
			if err, ok := v.(error); ok {
				return err
			}
		}
	}
	return nil
}

func (d *draft) fail(ctx context.Context, why string) error {
	return d.discard(ctx, d.w.report.fail, why)
}

func (d *draft) skip(ctx context.Context, why string) error {
	return d.discard(ctx, d.w.report.skip, why)
}

// discard reports why the key is not written, unless it is reported already, and removes the draft.
func (d *draft) discard(ctx context.Context, report func(*Record, string), why string) error {
	if !d.settled {
		d.settled = true
		report(d.key, why)
	}
	_, err := d.w.do(ctx, d.key.DB, [][]any{{"UNLINK", d.name}})
	return err
}
