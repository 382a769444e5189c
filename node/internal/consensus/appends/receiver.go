package appends

import (
	"bufio"
	"context"
	"net"

	"github.com/hashicorp/raft"
)

// readBuffer is how many bytes of a request come with the first system call.
const readBuffer = 32 << 10

// A Receiver answers the requests of [Sender]s.
type Receiver struct {
	Handle  func(raft.RPC) // gives raft a request; called concurrently
	Clients func() bool    // whether clients are connected to this node
	Pace    func(int)      // is told the bytes of a request's entries, and may wait; nil for none
}

// Serve serves the connections of a listener until that is closed, and then closes them.
func (r Receiver) Serve(l net.Listener) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	for {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		go r.serve(ctx, conn)
	}
}

// serve ends at the first error. The sender gets one, too, and raft logs that.
func (r Receiver) serve(ctx context.Context, conn net.Conn) {
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	in, responses := bufio.NewReaderSize(conn, readBuffer), make(chan raft.RPCResponse, 1)
	var out []byte
	for {
		q, err := readRequest(in)
		if err != nil {
			return
		}
		if r.Pace != nil {
			for _, e := range q.Entries {
				r.Pace(len(e.Data))
			}
		}
		r.Handle(raft.RPC{Command: q, RespChan: responses})
		a := Answer{Clients: r.Clients()}
		select {
		case response := <-responses:
			if response.Error != nil {
				a.fault = response.Error.Error()
			} else {
				a.AppendEntriesResponse = *response.Response.(*raft.AppendEntriesResponse)
			}
		case <-ctx.Done():
			return
		}
		out = encodeAnswer(out, &a)
		if _, err := conn.Write(out); err != nil {
			return
		}
	}
}
