package admin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/cmd/trivet/internal/input"
)

func TestExplain(t *testing.T) {
	redis := startFake(t, map[string]string{"RAFT STATUS": "-ERR unknown command 'RAFT', with args beginning with: 'STATUS' \r\n"})
	_, _, notTrivet := (&Client{Addresses: []string{redis.addr}}).Status(t.Context())
	for _, c := range []struct {
		err  error
		tls  bool
		want string
	}{
		{notTrivet, false, "not a trivet node"},
		{input.Unreachable([]error{io.EOF}), false, "add --tls"},
		{input.Unreachable([]error{fmt.Errorf("TLS handshake: %w", context.DeadlineExceeded)}), true, "remove --tls"},
	} {
		if got := Explain(c.err, c.tls); !errors.Is(got, c.err) || !strings.Contains(got.Error(), c.want) {
			t.Errorf("got %v, want %q", got, c.want)
		}
	}
	if got := Explain(io.EOF, false); got != io.EOF {
		t.Errorf("an unrelated error becomes %v", got)
	}
	down := input.Unreachable([]error{&net.OpError{Op: "dial", Net: "tcp", Err: os.ErrDeadlineExceeded}})
	if got := Explain(down, true); got != down {
		t.Errorf("TLS is blamed for a machine that is down: %v", got)
	}
}
