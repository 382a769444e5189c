package admin

import (
	"fmt"
	"regexp"

	"github.com/trivetdb/trivet/cmd/trivet/internal/input"
)

// A hint says what to do about errors that match a pattern. go-redis reports most of these as
// plain text, so there is no type to match.
type hint struct {
	pattern *regexp.Regexp
	advice  string
}

var (
	hints = []hint{
		{regexp.MustCompile(`\bNOAUTH\b`), "The cluster needs a password: give it with --password, --password-file or TRIVET_PASSWORD. With --addr, a context's password is used only if you add --context."},
		{regexp.MustCompile("(?i)unknown command ['`]raft['`]"), `This server is not a trivet node; check --addr. To copy data from Redis, use "trivet import".`},
		{regexp.MustCompile(`"HTTP/1\.`), "This is an HTTP port. Use the node's Redis port, which is 6379 by default."},
	}
	tlsHint = hint{
		regexp.MustCompile(`(?s)` + input.NoNode + `.*(TLS handshake: context deadline exceeded|not look like a TLS handshake)`),
		"If the node is up and does not use TLS, remove --tls, or use redis:// instead of rediss://.",
	}
	plainHint = hint{
		regexp.MustCompile(`(?s)` + input.NoNode + `.*(EOF|connection reset|\\x15\\x03)`),
		"If the node uses TLS, add --tls. Otherwise check that this is its Redis port, not the peer port, and that it has not reached maxclients. On its machine, --addr DATA/trivet.sock works even then.",
	}
)

// Explain adds advice to an error that comes from connecting with the wrong address or settings.
// It returns other errors unchanged. tls says whether the client used TLS.
func Explain(err error, tls bool) error {
	if err == nil {
		return nil
	}
	last := plainHint
	if tls {
		last = tlsHint
	}
	for _, h := range append(hints[:len(hints):len(hints)], last) {
		if h.pattern.MatchString(err.Error()) {
			return fmt.Errorf("%w\n%s", err, h.advice)
		}
	}
	return err
}
