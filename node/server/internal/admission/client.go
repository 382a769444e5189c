package admission

import (
	"context"
	"slices"
)

// A Role is what a node knows of a connection.
type Role uint8

// The roles.
const (
	Producer Role = iota // is refused at the limit
	Unknown              // could be either, so its jobs wait
	Worker               // may hold the only copy of a job
)

// A Conn is a client's connection.
type Conn interface {
	User() string
	DB() int
	Flush() error     // sends the replies so far
	ClientLeft() bool // the client has closed its end
	Ending() bool     // the node is about to close it
}

// A Client is the part of the decision that belongs to one connection. Only its goroutine may use it.
type Client struct {
	c    *Controller
	ctx  context.Context
	conn Conn
	host string

	took    bool
	credit  int   // jobs that it has taken and not put back
	granted int64 // bytes that it has stored as a Producer in a full cluster
}

// NewClient returns the client of a connection from an IP address, which ends with ctx. Call Close.
func (c *Controller) NewClient(ctx context.Context, conn Conn, host string) Client {
	return Client{c: c, ctx: ctx, conn: conn, host: host}
}

// Close is called when the connection ends.
func (c *Client) Close() {
	if c.took {
		c.c.hosts.leave(c.host)
	}
}

// Took notes that the client is about to learn that it has taken jobs. Its retry may reach another node at once, so
// if that could be refused, Took first has the cluster record a new address.
func (c *Client) Took(jobs int) {
	c.credit += jobs
	if len(c.c.workerUsers()) > 0 && !c.isWorker() {
		c.c.unlisted.add(c.host)
		c.c.warn("a user who is not in worker-users takes jobs, so a limit may refuse its retries", "user", c.conn.User(), "host", c.host)
	}
	if c.took {
		return
	}
	c.took = true
	if unrecorded := c.c.hosts.enter(c.host); unrecorded && c.c.limits() {
		c.c.hosts.record(c.ctx)
	}
}

// Role returns the client's present role.
func (c *Client) Role() Role {
	switch {
	case c.isWorker():
		return Worker
	case len(c.c.workerUsers()) == 0 && c.c.hosts.has(c.host):
		return Unknown
	}
	return Producer
}

func (c *Client) isWorker() bool {
	if users := c.c.workerUsers(); len(users) > 0 {
		return slices.Contains(users, c.conn.User())
	}
	return c.took
}
