package load

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/raw"
)

// errUnknown is the error of a request that may have been applied, or may still be.
var errUnknown = errors.New("no answer")

// unknown reports whether a request with this error may have been applied.
func unknown(err error) bool { return errors.Is(err, errUnknown) }

// A refusal is an error that a node answered: nothing was done.
type refusal string

func (r refusal) Error() string { return string(r) }

// expected are the codes of errors that a node may answer while the cluster is
// disturbed, and to the second client that makes a consumer group. Any other one is a violation.
var expected = map[string]bool{"LOADING": true, "MASTERDOWN": true, "MISCONF": true, "OOM": true, "EXECABORT": true, "BUSYGROUP": true}

// A client has one connection at a time, and sends nothing again.
type client struct {
	load         *Load
	id, place    int // place counts the clients of a kind from 0
	rand         *rand.Rand
	linearizable bool // reads
	timeout      time.Duration

	addr    string
	conn    *raw.Conn
	session int // counts connections
}

func (l *Load) client(id, place int) *client {
	c := &client{load: l, id: id, place: place, rand: rand.New(rand.NewPCG(l.config.Seed, uint64(id))), timeout: l.config.Timeout}
	c.addr = l.config.Addresses[id%len(l.config.Addresses)]
	return c
}

// next waits for the time of the next request, and reports whether there is one.
func (c *client) next() bool {
	pause := c.load.config.Pause
	if c.rand.IntN(500) == 0 {
		c.hangUp() // so that nodes that are back get clients again
	}
	return c.sleep(pause/2 + time.Duration(c.rand.Int64N(int64(pause))))
}

// sleep reports whether the work goes on after d.
func (c *client) sleep(d time.Duration) bool {
	select {
	case <-c.load.stop:
		return false
	case <-time.After(d):
		return true
	}
}

// stopped reports whether the work is over.
func (c *client) stopped() bool {
	select {
	case <-c.load.stop:
		return true
	default:
		return false
	}
}

// hangUp closes the connection. The next one goes to any node.
func (c *client) hangUp() {
	if c.conn != nil {
		c.conn.Close()
		c.conn = nil
	}
	c.addr = c.load.config.Addresses[c.rand.IntN(len(c.load.config.Addresses))]
}

// connect sees that there is a connection, which has said who it is.
func (c *client) connect() error {
	if c.conn != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	conn, err := c.load.config.Dial(ctx, "tcp", c.addr)
	if err != nil {
		c.hangUp()
		return fmt.Errorf("connect: %w", err)
	}
	c.conn = raw.New(conn)
	c.session++
	var hello [][]string
	if c.load.config.Password != "" {
		hello = append(hello, []string{"AUTH", c.load.config.Password})
	}
	reads := "local"
	if c.linearizable {
		reads = "linearizable"
	}
	hello = append(hello, []string{"CLIENT", "READS", reads})
	replies, err := c.exchange(2*time.Second, hello)
	for _, r := range replies {
		if r.IsError() {
			err = refusal(r.Str)
		}
	}
	if err != nil {
		c.hangUp()
		return fmt.Errorf("greet: %v", err) // not wrapped: the request was not sent
	}
	return nil
}

// do sends one command. An error that is not unknown means that nothing was done.
func (c *client) do(args ...string) (resp.Value, error) { return c.block(0, args...) }

// block is do for a command that may wait for something, for so long.
func (c *client) block(wait time.Duration, args ...string) (resp.Value, error) {
	replies, err := c.send(wait, args)
	if err != nil {
		return resp.Value{}, err
	}
	if replies[0].IsError() {
		return resp.Value{}, refusal(replies[0].Str)
	}
	return replies[0], nil
}

// all sends commands at once. With an error it returns the replies that came before; what
// became of the other commands is not known, or with an error that is not unknown, none was sent.
func (c *client) all(commands ...[]string) ([]resp.Value, error) { return c.send(0, commands...) }

// send notes how long the answer took, besides what the commands may wait.
func (c *client) send(wait time.Duration, commands ...[]string) ([]resp.Value, error) {
	began := c.load.since()
	err := c.connect()
	var replies []resp.Value
	if err == nil {
		replies, err = c.exchange(wait+c.timeout, commands)
		if err != nil {
			c.hangUp()
		}
	}
	ended := c.load.since()
	c.load.record.request(c, began, ended, max(ended-began-wait, 0), err)
	for i, r := range replies {
		if r.IsError() {
			c.load.record.refused(c, commands[i], r.Str, ended)
			c.sleep(c.load.config.Pause)
		}
	}
	if err != nil {
		c.sleep(50 * time.Millisecond)
	}
	return replies, err
}

func (c *client) exchange(within time.Duration, commands [][]string) (replies []resp.Value, err error) {
	c.conn.SetDeadline(time.Now().Add(within))
	if replies, err = c.conn.Pipeline(commands...); err != nil {
		err = fmt.Errorf("%w: %w", errUnknown, err)
	}
	return replies, err
}

// must tries a read until it is answered, or ctx ends.
func (c *client) must(ctx context.Context, args ...string) (resp.Value, error) {
	for {
		v, err := c.do(args...)
		if err == nil {
			return v, nil
		}
		select {
		case <-ctx.Done():
			return v, fmt.Errorf("%s %s, at the end: %w", args[0], args[1], err)
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// code is the first word of an error.
func code(text string) string {
	word, _, _ := strings.Cut(text, " ")
	return word
}
