package clientmem

import (
	"net"
	"time"

	"github.com/trivetdb/trivet/node/internal/spool"
	"github.com/trivetdb/trivet/node/server/internal/admission"
	"github.com/trivetdb/trivet/node/server/internal/budget"
	"github.com/trivetdb/trivet/node/server/internal/client"
	"github.com/trivetdb/trivet/resp"
)

// A Client is the memory that the node holds for one connection. Only its session may use it, and any error ends that.
type Client struct {
	Refusal resp.Value    // of the request for which the reader has returned resp.ErrSkip
	Waited  time.Duration // in Take; the session resets it

	pool   *Pool
	conn   *client.Conn
	sender *admission.Client
	submit func() error // has the writes applied that were read before the request at hand
	tx     *Transaction

	request int         // bytes that were admitted for the request at hand
	file    *spool.File // has that request, if it was diverted
	granted int         // bytes that it or its transaction may have, since they fitted once; see awaitLargeJob
	kept    int         // bytes of its transaction when it was last admitted
}

// Open sets up c, and has it admit what the connection reads. All the arguments are parts of one session.
func (p *Pool) Open(c *Client, conn *client.Conn, sender *admission.Client, tx *Transaction, submit func() error) {
	*c = Client{pool: p, conn: conn, sender: sender, tx: tx, submit: submit}
	conn.Reader.Admit(c.admit)
}

// Close deletes what the client has in the spool, and stops counting its subscriptions.
func (c *Client) Close() {
	c.file.Remove()
	c.tx.End()
	c.CountSubscriptions(0)
}

// TryTake counts so many bytes for a use unless the client has to wait for them.
func (c *Client) TryTake(use budget.Use, n int) bool {
	if c.conn.Exempt() {
		c.conn.Usage.Set(use, n)
		return true
	}
	return c.conn.Usage.TryTake(use, n)
}

// Take is TryTake that waits. The session must have no slot for reads.
func (c *Client) Take(use budget.Use, n int) error {
	if c.TryTake(use, n) {
		return nil
	}
	return c.TakeUntil(use, n, c.conn.Ctx.Done())
}

// TakeUntil sends the replies so far, and waits for memory. It fails if cancel fires.
func (c *Client) TakeUntil(use budget.Use, n int, cancel <-chan struct{}) error {
	return c.takeWithin(budget.Whole, use, n, cancel)
}

func (c *Client) takeWithin(part budget.Part, use budget.Use, n int, cancel <-chan struct{}) error {
	if err := c.conn.Out.Flush(); err != nil {
		return err
	}
	began := time.Now()
	if !c.wait(part, use, n, cancel) {
		return net.ErrClosed
	}
	c.Waited += time.Since(began)
	return nil
}

// wait waits for memory until cancel fires, and reports whether it got it. That time is not held
// against the client, which may be unable to read before it has sent everything.
func (c *Client) wait(part budget.Part, use budget.Use, n int, cancel <-chan struct{}) bool {
	defer c.conn.Out.Heard(true)
	c.conn.Usage.Urge(c.sender.Role() == admission.Worker)
	return c.conn.Usage.TakeWithin(part, use, n, cancel)
}

// CountInput counts the requests that were read and not carried out, whether they fit or not.
func (c *Client) CountInput() { c.conn.Usage.Set(budget.Requests, c.inputBytes()) }

// AwaitInput waits until those fit, and reports false if cancel has fired first.
func (c *Client) AwaitInput(cancel <-chan struct{}) bool {
	return c.TryTake(budget.Requests, c.inputBytes()) || c.wait(budget.Whole, budget.Requests, c.inputBytes(), cancel)
}

func (c *Client) inputBytes() int { return c.request + c.conn.Ahead.Len() }

// Request returns the bytes that were admitted for the request at hand. That is 0 for a small one.
func (c *Client) Request() int { return c.request }

// Release gives back the memory of the request at hand, and of its reply.
func (c *Client) Release() {
	if c.file != nil {
		c.file.Remove()
		c.file = nil
	}
	if c.tx.words == 0 {
		c.granted = 0
	}
	c.request = 0
	c.CountInput()
	c.conn.Usage.Set(budget.Expected, 0)
}
