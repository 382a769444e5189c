//go:build redis

package redis

import (
	"context"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/test/certs"
	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/reference"
)

// Redis demands a client certificate. The node first has files of another authority, and reads the right ones without a restart.
func TestFollowsOverTLS(t *testing.T) {
	authority, here, there, addr := certs.New(t), t.TempDir(), t.TempDir(), reference.Closed(t)
	authority.Issue(t, there)
	certs.New(t).Issue(t, here)
	theirs := startRedis(t, noDelay, "tls-port "+reference.Port(addr),
		"tls-cert-file "+there+"/tls.crt", "tls-key-file "+there+"/tls.key", "tls-ca-cert-file "+there+"/ca.crt")
	c := cluster.Start(t, 1, "--primary-cert-file", filepath.Join(here, "tls.crt"),
		"--primary-key-file", filepath.Join(here, "tls.key"), "--primary-ca-cert-file", filepath.Join(here, "ca.crt"))
	ours := newestLevel(t, c)
	ours.must("RAFT", "FOLLOW", addr, "TLS")
	c.Until("the certificate is refused", time.Minute, func(context.Context) bool { return strings.Contains(ours.info("link_detail"), "unknown authority") })
	authority.Issue(t, here)
	awaitCopy(c, theirs, ours)

	url, files := "rediss://"+addr, []string{"--other-cacert", here + "/ca.crt", "--other-cert", here + "/tls.crt", "--other-key", here + "/tls.key"}
	wantText(t, trivet(t, 1, ours.addr(), "promote"), "it answers")
	trivet(t, 0, ours.addr(), "promote", "--force")
	wantText(t, trivet(t, 1, ours.addr(), "import", "--replace", url), "--other-cacert")
	wantText(t, trivet(t, 0, ours.addr(), append([]string{"import", "--replace", url}, files...)...), "1 key written")
}
