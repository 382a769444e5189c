package consensus

import (
	"errors"
	"io"
	"time"

	"github.com/hashicorp/raft"
)

var errSnapshotStalled = errors.New("the leader has stopped sending its snapshot")

// receiveSnapshot calls handle with a request whose reader fails if the leader stops sending. Raft's main loop reads
// a snapshot without a deadline, and until it has ended the node can neither vote nor stop.
func receiveSnapshot(rpc raft.RPC, handle func(raft.RPC)) {
	r, w := io.Pipe()
	responses := make(chan raft.RPCResponse, 1)
	go func() {
		_, err := io.Copy(discarding{w}, stallWatcher{rpc.Reader, func() { w.CloseWithError(errSnapshotStalled) }})
		w.CloseWithError(err)
		// Only now, because the transport then reads the connection's next message.
		if response, ok := <-responses; ok {
			rpc.RespChan <- response
		}
	}()
	defer close(responses)
	defer r.Close()
	handle(raft.RPC{Command: rpc.Command, Reader: r, RespChan: responses})
}

// A stallWatcher calls stalled if a read takes longer than messageTimeout.
type stallWatcher struct {
	from    io.Reader
	stalled func()
}

func (s stallWatcher) Read(b []byte) (int, error) {
	defer time.AfterFunc(messageTimeout, s.stalled).Stop()
	return s.from.Read(b)
}

// discarding drops what a closed pipe does not take.
type discarding struct{ to *io.PipeWriter }

func (d discarding) Write(b []byte) (int, error) {
	_, _ = d.to.Write(b)
	return len(b), nil
}
