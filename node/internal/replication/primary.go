package replication

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/psync"
)

// Credentials are how the leader logs in to a primary.
type Credentials struct {
	User, Password string
	TLS            *tls.Config // nil for none
}

// A primary is a connection on which a server takes this node for its replica.
type primary struct {
	*psync.Conn
	trivet  bool
	cluster string // a trivet's identity; "" if it is too old to tell
}

// greetTime is how long a primary may take to accept the connection, and to answer each step before PSYNC.
const greetTime = 5 * time.Second

// connect returns a connection that is logged in, and closes when ctx ends.
func connect(ctx context.Context, addr string, c Credentials) (*primary, error) {
	dial := (&net.Dialer{Timeout: greetTime}).DialContext
	if c.TLS != nil {
		dial = (&tls.Dialer{NetDialer: &net.Dialer{Timeout: greetTime}, Config: c.TLS}).DialContext
	}
	conn, err := dial(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { conn.Close() })
	p := &primary{Conn: psync.NewConn(conn, greetTime)}
	if err := p.LogIn(c.User, c.Password); err != nil {
		return nil, fmt.Errorf("log in: %w", err)
	}
	return p, nil
}

// greet prepares the connection for PSYNC, and finds out whether the primary is a trivet.
func (p *primary) greet(cluster string) (err error) {
	if err := p.Greet(); err != nil {
		return err
	}
	if p.trivet, err = p.Configure("trivet-cluster", cluster); !p.trivet {
		return err
	}
	if p.cluster, err = p.Ask("REPLCONF", "trivet-id", "?"); errors.As(err, new(psync.Refusal)) {
		return nil
	}
	return err
}

var errLacksWrites = errors.New("the primary is a replica that lacks some of this cluster's writes")

// resume asks for the stream after a position. It returns where the stream will begin, and whether a full
// sync comes first.
func (p *primary) resume(from fsm.Position) (at fsm.Position, full bool, err error) {
	o, err := p.Resume(from.ID, from.Offset)
	switch at = (fsm.Position{ID: o.ID, Offset: o.Offset}); {
	case err != nil:
		return at, false, err
	case !at.Valid():
		return at, false, fmt.Errorf("the primary answers PSYNC with the ID %.100q and the offset %d", at.ID, at.Offset)
	case o.Full && at.ID == from.ID && at.Offset < from.Offset:
		return at, false, errLacksWrites
	}
	return at, o.Full, nil
}

// receive copies the data of a full sync to w.
func (p *primary) receive(w io.Writer) error {
	data, err := p.Snapshot()
	if err == nil {
		_, err = data.WriteTo(w)
	}
	return err
}
