package clientmem

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"
	"slices"

	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/internal/spool"
	"github.com/trivetdb/trivet/node/server/internal/budget"
	"github.com/trivetdb/trivet/node/server/internal/command"
	"github.com/trivetdb/trivet/resp"
)

// WordBytes is about what an argument or a name takes besides its bytes.
const WordBytes = 64

// A Queued is a command of a transaction.
type Queued struct {
	Row   *command.Row
	Args  [][]byte
	Typed []bool
}

// A Transaction has what MULTI has queued. If there is no memory to spare, the first commands are in a file: each
// as the number of its arguments, and then those with their lengths.
type Transaction struct {
	Queue []Queued // the commands in memory

	bytes    int // about what all commands and the watched keys take
	words    int // arguments of all commands
	reserved int // bytes that the account has for it

	file         *spool.File // nil before the first store
	spooled      int         // commands
	spooledBytes int         // their part of bytes
}

// Len returns the number of commands.
func (tx *Transaction) Len() int { return tx.spooled + len(tx.Queue) }

// Spooled reports whether Queue lacks some of them.
func (tx *Transaction) Spooled() bool { return tx.spooled > 0 }

// Resident returns about how many bytes it has in memory.
func (tx *Transaction) Resident() int { return tx.bytes - tx.spooledBytes }

// Watch counts the name of a watched key, and Unwatch ends that.
func (tx *Transaction) Watch(key string)   { tx.bytes += len(key) + WordBytes }
func (tx *Transaction) Unwatch(key string) { tx.bytes -= len(key) + WordBytes }

// End replaces the transaction by an empty one.
func (tx *Transaction) End() {
	tx.file.Remove()
	*tx = Transaction{}
}

// weight returns the size of a write that needs as much memory. Unlike the bytes of arguments, the queue's
// overhead is not copied twice more.
func (tx *Transaction) weight() int { return tx.bytes - tx.words*WordBytes/3*2 }

// CannotKeep returns an error if the node has no memory for these arguments beside the client's transaction.
func (c *Client) CannotKeep(args [][]byte) resp.Value {
	bytes := c.tx.weight()
	for _, arg := range args {
		bytes += len(arg)
	}
	return c.beyondMemory(bytes)
}

// Enqueue adds the request at hand to the transaction.
func (c *Client) Enqueue(r *command.Row, args [][]byte, typed []bool) {
	kept := make([][]byte, len(args))
	for i, arg := range args {
		kept[i] = arg
		if len(arg) < max(SurelyFits, c.request/8*7) || c.request == 0 { // or the reader has let go of it
			kept[i] = resp.AppendLong(nil, arg)
		}
		c.tx.bytes += len(arg) + WordBytes
	}
	c.tx.words += len(args)
	c.tx.Queue = append(c.tx.Queue, Queued{r, kept, slices.Clone(typed)})
}

// CountKept counts the transaction, whether it fits or not.
func (c *Client) CountKept() {
	if c.tx.words == 0 {
		c.tx.reserved = 0
		c.kept = min(c.kept, c.tx.bytes)
	}
	c.conn.Gauges.Commands.Store(int64(c.tx.Len()))
	c.conn.Gauges.Queue.Store(int64(c.tx.Resident()))
	c.conn.Usage.Set(budget.Queue, max(c.tx.Resident(), c.tx.reserved))
}

// AdmitKept finds memory for it before the session reads on, since it grows command by command.
func (c *Client) AdmitKept() error {
	tx := c.tx
	before, bytes := c.kept, tx.Resident()
	c.kept = bytes
	if c.kept <= max(before, c.pool.Small()) {
		return nil
	}
	part := c.uploadPart()
	switch {
	case bytes <= tx.reserved || c.tryUpload(part, budget.Queue, bytes):
		return nil
	case c.pool.maySpool(part) && !c.conn.Classic && tx.store(c.pool, part):
		c.CountKept()
		c.kept = tx.Resident()
		return nil
	}
	// If each got just enough for one more command, many would grow side by side, and only one could finish.
	tx.reserved = bytes + int(c.pool.Limit()/32)
	return c.takeUpload(part, budget.Queue, tx.reserved)
}

// store moves the commands to the spool, and reports whether it could.
func (tx *Transaction) store(p *Pool, part budget.Part) bool {
	if len(tx.Queue) == 0 || tx.file.Err() != nil {
		return false
	}
	if tx.file == nil {
		tx.file = p.cfg.Spool.NewFile(part == budget.Whole)
	}
	w, bytes := bufio.NewWriterSize(tx.file, p.Small()), 0
	for _, q := range tx.Queue { // Flush has the first error
		_, _ = w.Write(binary.AppendUvarint(w.AvailableBuffer(), uint64(len(q.Args))))
		for _, arg := range q.Args {
			_, _ = w.Write(binary.AppendUvarint(w.AvailableBuffer(), uint64(len(arg))))
			_, _ = w.Write(arg)
			bytes += len(arg) + WordBytes
		}
	}
	if w.Flush() != nil {
		return false
	}
	tx.spooled += len(tx.Queue)
	tx.spooledBytes += bytes
	tx.Queue = nil
	return true
}

// Restore waits for the memory of the whole transaction, and puts its spooled commands back. The reply refuses
// the transaction.
func (c *Client) Restore(table *command.Table) (resp.Value, error) {
	tx := c.tx
	if !tx.Spooled() {
		return resp.Nil, nil
	}
	if err := c.Take(budget.Queue, tx.bytes); err != nil {
		return resp.Nil, err
	}
	if fail := c.CannotKeep(nil); fail.IsError() {
		return fail, nil
	}
	c.pool.cfg.Views.Await(c.conn.Ctx, 2*int64(tx.spooledBytes)) // with its copy in the log
	queue := make([]Queued, tx.spooled, tx.Len())
	if err := tx.load(queue); err != nil {
		return resp.Nil, c.pool.spoolFault(err)
	}
	for i, q := range queue {
		r := table.Find(q.Args[0], false)
		if r.Flags&spec.Container != 0 && len(q.Args) > 1 {
			r = r.Sub(q.Args[1])
		}
		queue[i].Row = r
	}
	tx.Queue = append(queue, tx.Queue...)
	tx.spooled, tx.spooledBytes = 0, 0
	return resp.Nil, nil
}

// load reads the arguments of all commands.
func (tx *Transaction) load(queue []Queued) (err error) {
	r, left := bufio.NewReaderSize(tx.file, budget.Small), tx.spooledBytes
	count := func(unit int) int { // the checksum is only known at the end
		n, fault := binary.ReadUvarint(r)
		if fault == nil && n > uint64(left/unit) {
			fault = errors.New("a length is damaged")
		}
		if fault != nil {
			err = fault
			return 0
		}
		left -= int(n) * unit
		return int(n)
	}
	for i := 0; i < len(queue) && err == nil; i++ {
		args := make([][]byte, count(WordBytes))
		for j := 0; j < len(args) && err == nil; j++ {
			if args[j] = make([]byte, count(1)); err == nil {
				_, err = io.ReadFull(r, args[j])
			}
		}
		queue[i].Args = args
	}
	if err == nil {
		_, err = io.Copy(io.Discard, r) // what a failed store has left
	}
	return err
}
