package stats

import (
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/acl"
)

// What anybody can have the node keep is small.
func TestBounds(t *testing.T) {
	var codes ErrorCodes
	codes.Add(CodeOf(strings.Repeat("E", 1<<20)), 1)
	for code := range codes.Counts() {
		if len(code) > maxCode {
			t.Errorf("a code of %d bytes is kept", len(code))
		}
	}
	var log ACLLog
	long, client := strings.Repeat("n", 513), strings.Repeat("c", 1<<20)
	for range 2 * fsm.MaxDenied {
		log.Add(acl.Refusal{User: "u", Reason: acl.DeniedKey, Object: long}, "toplevel", client, 3)
		long += "n"
	}
	if got := log.Newest(1000); len(got) != 3 || len(got[0].Client) > maxClient || len(got[0].Object) > maxName {
		t.Errorf("%d denials are kept, the first with %d bytes", len(got), len(got[0].Client))
	}
}
