package replication

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/psync"
	"github.com/trivetdb/trivet/resp"
)

// probeLimits bound the replies to a probe.
var probeLimits = func() resp.Limits {
	l := resp.DefaultLimits
	l.Bulk, l.Total = 1<<20, 2<<20
	return l
}()

// Probe reaches a server as a link would, and changes nothing on either side. It returns fields in the form of
// INFO: the server's own, as far as the link's user may see them, and replication_refused if it would not serve
// this cluster. A link without an address stands for the cluster's own, and gives no_answer if its primary is silent.
func (f *Follower) Probe(ctx context.Context, l fsm.Link) (string, error) {
	if l.Addr != "" {
		return f.probe(ctx, l)
	}
	own := f.cfg.Replica.Link()
	if own.Addr == "" {
		return "", errors.New("the cluster follows no primary")
	}
	fields, err := f.probe(ctx, own)
	if isSilence(err) {
		return "no_answer:1\r\n", nil
	}
	return fields, err
}

// isSilence reports whether an error says that no server has answered. A proxy without servers hangs up.
func isSilence(err error) bool {
	var op *net.OpError
	if errors.As(err, &op) && op.Op != "remote error" { // which is an alert of TLS
		return true
	}
	return errors.Is(err, psync.ErrHungUp) || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, context.DeadlineExceeded)
}

func (f *Follower) probe(ctx context.Context, l fsm.Link) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*greetTime)
	defer cancel()
	credentials, err := f.cfg.Credentials(l)
	if err != nil {
		return "", err
	}
	p, err := connect(ctx, l.Addr, credentials)
	if err != nil {
		return "", err
	}
	var fields strings.Builder
	refused := p.greet(f.cfg.Cluster())
	if refused == nil {
		refused = p.tryPSYNC()
	}
	if reply := psync.Refusal(""); errors.As(refused, &reply) && !strings.HasPrefix(string(reply), "NOAUTH") {
		fmt.Fprintf(&fields, "replication_refused:%.300s\r\n", string(reply))
	} else if refused != nil {
		return "", refused
	}
	err = p.describe(&fields)
	return fields.String(), err
}

// tryPSYNC sends a PSYNC that every server rejects without starting a sync, and looks at the reason.
func (p *primary) tryPSYNC() error {
	_, err := p.Ask("PSYNC", "none", "none", "FAILOVER")
	var reply psync.Refusal
	if errors.As(err, &reply) && !strings.Contains(string(reply), "unknown") {
		for _, reason := range []string{"PSYNC FAILOVER", "not an integer", "wrong number of arguments"} {
			if strings.Contains(string(reply), reason) {
				return nil
			}
		}
	}
	return err
}

// call sends a command whose reply may have several lines. Nothing else may be on its way.
func (p *primary) call(words ...string) (resp.Value, error) {
	if err := p.Send(words...); err != nil {
		return resp.Nil, err
	}
	return resp.NewReader(p.Reader, probeLimits).ReadValue()
}

// runsSince reports whether a Redis says that it has started before a time.
func (p *primary) runsSince(t time.Time) (bool, error) {
	info, err := p.call("INFO", "server")
	return infoNumber(info.Str, "uptime_in_seconds")-1 > int64(time.Since(t).Seconds()), err
}

// checkReached fails if a Redis says that it is behind a position in the same stream. PSYNC would tell that too,
// but only after the Redis has forked for a full sync.
func (p *primary) checkReached(at fsm.Position) error {
	info, err := p.call("INFO", "replication")
	if strings.Contains(info.Str, "\nmaster_replid:"+at.ID+"\r") && infoNumber(info.Str, "master_repl_offset") < at.Offset {
		return errLacksWrites
	}
	return err
}

// infoNumber returns a field of INFO, or 0 if the user may not run that.
func infoNumber(info, name string) (n int64) {
	_, rest, _ := strings.Cut(info, "\n"+name+":")
	_, _ = fmt.Sscanf(rest, "%d", &n)
	return n
}

// describe writes the server's INFO. If the user may not run that, HELLO still tells the most important facts.
func (p *primary) describe(fields *strings.Builder) error {
	if p.trivet {
		fmt.Fprintf(fields, "trivet_version:unknown\r\ncluster_id:%s\r\n", p.cluster)
	}
	info, err := p.call("INFO")
	if err == nil && !info.IsError() {
		fields.WriteString(info.Str)
		return nil
	}
	if err != nil || p.trivet {
		return err
	}
	hello, err := p.call("HELLO", "2")
	names := map[string]string{"mode": "redis_mode", "version": "redis_version", "role": "role"}
	for pair := range slices.Chunk(hello.Elems, 2) {
		if name := names[pair[0].Str]; name != "" && len(pair) == 2 {
			fmt.Fprintf(fields, "%s:%s\r\n", name, pair[1].Str)
		}
	}
	return err
}
