package clientmem

import (
	"cmp"
	"io"
	"net"
	"time"

	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/node/server/internal/admission"
	"github.com/trivetdb/trivet/node/server/internal/budget"
	"github.com/trivetdb/trivet/node/server/internal/counters"
	"github.com/trivetdb/trivet/resp"
)

// SurelyFits is a number of bytes that any node has for one client.
const SurelyFits = 1 << 20

// admit is the reader's resp.Reader.Admit.
func (c *Client) admit(length, memory int) error {
	if err := c.check(length); err != nil {
		return err
	}
	if !c.conn.Who.Authed { // a stranger gets no turn
		c.request = memory
		c.CountInput()
		if c.conn.Usage.Short() {
			c.conn.EndFor(counters.EndedByMemory)
			return net.ErrClosed
		}
		return nil
	}
	c.conn.ComeIn() // a wait is not the client's fault
	part, n := c.uploadPart(), memory+c.conn.Ahead.Len()
	if !c.tryUpload(part, budget.Requests, n) {
		if c.divert(part) {
			return nil
		}
		if err := c.takeUpload(part, budget.Requests, n); err != nil {
			return err
		}
	}
	c.grow(memory)
	return nil
}

// check returns resp.ErrSkip if the node cannot have a request of that length. Otherwise it submits those before it.
func (c *Client) check(length int) error {
	if err := c.awaitLargeJob(length); err != nil {
		return err
	}
	c.Refusal = c.beyondMemory(length)
	if c.Refusal.IsError() {
		c.Release()
		return resp.ErrSkip
	}
	return c.submit()
}

// grow notes what the account has got for the request at hand, and waits for the heap to have that.
func (c *Client) grow(memory int) {
	c.pool.cfg.Views.Await(c.conn.Ctx, 2*int64(memory-c.request)) // with its copy in the log
	c.request = memory
}

// beyondMemory returns an error if a request or a transaction of so many bytes could kill the node.
// Otherwise it has the node make room.
func (c *Client) beyondMemory(bytes int) resp.Value {
	cfg := &c.pool.cfg
	if bytes <= SurelyFits || cfg.LargestWrite == nil {
		return resp.Nil
	}
	if most, _ := cfg.LargestWrite(); bytes > max(most, c.granted) {
		return spec.ErrorID("large-memory").Reply(most >> 20)
	}
	if cfg.Expect != nil {
		cfg.Expect(bytes)
	}
	return resp.Nil
}

// awaitLargeJob leaves a long argument unread while the data leave no memory for it, if it may be a worker's only copy
// of a job that was accepted when they did. Some libraries store each job again as soon as they have taken it.
func (c *Client) awaitLargeJob(length int) error {
	const poll = 100 * time.Millisecond
	conn, cfg, bytes := c.conn, &c.pool.cfg, c.tx.weight()+length
	if bytes <= SurelyFits || bytes > admission.MaxJob || c.tx.weight()+c.request > SurelyFits || // a batch must not hold its memory
		cfg.LargestWrite == nil || !conn.Who.Authed || c.sender.Role() == admission.Producer {
		return nil
	}
	conn.ComeIn()
	for began := time.Now(); ; conn.Out.Heard(true) {
		switch now, empty := cfg.LargestWrite(); {
		case bytes > empty:
			return nil
		case bytes <= now:
			c.granted = bytes + SurelyFits
			return nil
		}
		if err := cmp.Or(c.submit(), conn.Out.Flush()); err != nil {
			return err
		}
		c.sender.RemindOfWait(time.Since(began))
		if conn.Ending() || conn.Out.ClientLeft() || task.Sleep(conn.Ctx, poll) != nil {
			return net.ErrClosed
		}
	}
}

// An upload is a request or a transaction that is still arriving. Its client decides how long that takes, so it gets
// only a part of the memory for clients, and goes to the spool beyond that.

// uploadPart returns that part.
func (c *Client) uploadPart() budget.Part {
	return [...]budget.Part{admission.Producer: budget.Quarter, admission.Unknown: budget.Half, admission.Worker: budget.Whole}[c.sender.Role()]
}

// tryUpload takes memory if there is some to spare.
func (c *Client) tryUpload(part budget.Part, use budget.Use, n int) bool {
	if c.conn.Exempt() {
		return c.TryTake(use, n)
	}
	return c.conn.Usage.TryAdvance(max(part, budget.Half), use, n)
}

// takeUpload waits for memory, if the spool is no option.
func (c *Client) takeUpload(part budget.Part, use budget.Use, n int) error {
	if c.pool.Blocked() >= time.Second && c.pool.heldUploads.due() {
		c.pool.cfg.Log.Warn("large requests wait for memory, and cannot be received on disk meanwhile; look for slow producers in CLIENT LIST, or add disk space")
	}
	return c.takeWithin(part, use, n, c.conn.Ctx.Done())
}

// maySpool reports whether an upload may go to disk. With thousands of clients only a worker's may: each file takes
// memory in the kernel, and the connections may have all that is left.
func (p *Pool) maySpool(part budget.Part) bool {
	return p.cfg.Spool != nil && (part == budget.Whole || p.Small() >= budget.Small/4)
}

// spoolFault logs an error in reading the spool, which ends a session, and returns it.
func (p *Pool) spoolFault(err error) error {
	if err != nil {
		p.cfg.Log.Error("cannot read a request back from the disk, so it is not run and its client is disconnected; check the disk", "err", err)
	}
	return err
}

// divert reports whether the request at hand goes to the spool. It gets one try.
func (c *Client) divert(part budget.Part) bool {
	if c.file != nil || !c.pool.maySpool(part) || !c.conn.Reader.Divert(diverted{c}) {
		return false
	}
	c.file = c.pool.cfg.Spool.NewFile(part == budget.Whole)
	return true
}

// diverted is the resp.Spool for a client's request at hand.
type diverted struct{ *Client }

func (c diverted) Append(p []byte) bool {
	if _, err := c.file.Write(p); err != nil {
		return false
	}
	c.request = 0
	c.CountInput()
	return true
}

func (c diverted) Admit(length, memory int) error {
	arriving := c.file.Err() != nil || c.tx.file.Err() != nil // then its transaction keeps it in memory
	err := c.check(length)
	switch n := memory + c.conn.Ahead.Len(); {
	case err != nil:
	case arriving:
		err = c.takeUpload(c.uploadPart(), budget.Requests, n)
	default:
		err = c.Take(budget.Requests, n)
	}
	if err == nil {
		c.grow(memory)
	}
	return err
}

func (c diverted) Load(p []byte) error {
	defer c.file.Remove()
	_, err := io.ReadFull(c.file, p)
	return c.pool.spoolFault(err)
}
