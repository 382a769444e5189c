//go:build redis

package server

import (
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/test/reference"
)

// TestUnknownGroupAsSentinel compares the replies about an unknown group with a real Sentinel's.
func TestUnknownGroupAsSentinel(t *testing.T) {
	group := reference.Setup{}.Group(t, "jobs", 0, time.Minute)
	for _, addr := range []string{group.Sentinels[0].Addr, start(t, Options{}).redis} {
		for _, protocol := range []string{"2", "3"} {
			w := dial(t, addr)
			w.value("HELLO " + protocol)
			for subcommand, want := range ofUnknownGroup {
				if strings.Contains(subcommand, "PRIMARY") { // only Valkey has these
					continue
				}
				if protocol == "3" && want == "*-1\r\n" {
					want = "_\r\n"
				}
				w.ask("SENTINEL "+subcommand+" JOBS", want)
			}
		}
	}
}
