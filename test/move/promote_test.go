//go:build redis

package move

import (
	"context"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/test/reference"
)

// emptyProxy returns the address of a proxy without servers, which hangs up.
func emptyProxy(t *testing.T) string {
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for client, err := l.AcceptTCP(); err == nil; client, err = l.AcceptTCP() {
			_ = client.CloseWrite()            // it may have left
			_, _ = io.Copy(io.Discard, client) // so that it gets no reset
			client.Close()
		}
	}()
	return l.Addr().String()
}

func TestPromoteWaitsForThePrimaryToBeGone(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{primary, fullTrivet} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			ours, theirs := start(t, reference.Setup{}, emptyTrivet), start(t, reference.Setup{}, kind)
			both := []*side{ours, theirs}
			theirs.must(t, words("ACL SETUSER link on >word ~* +@all")...)
			trivet(t, ours.server, "import", "--follow", "--skip-users", "redis://link:word@"+theirs.addr).want(t, 0)
			refused(t, both, "Use trivet cutover", "promote")
			trivet(t, ours.server, "promote", "--force", "--dry-run").want(t, 0, "does not fence it")

			ours.must(t, "RAFT", "FOLLOW", theirs.addr, "AUTH", "link", "wrong")
			reference.Until(t, "the link is down", func(context.Context) bool { return strings.Contains(ours.info("link_detail"), "WRONGPASS") })
			refused(t, both, "WRONGPASS", "promote")

			theirs.stop()
			trivet(t, ours.server, "promote", "--dry-run").want(t, 0)
			ours.must(t, "RAFT", "FOLLOW", emptyProxy(t))
			trivet(t, ours.server, "promote").want(t, 0)
			if !ours.writable() {
				t.Error("the cluster is not writable")
			}
		})
	}
}
