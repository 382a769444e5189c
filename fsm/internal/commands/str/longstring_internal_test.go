package str

import (
	"fmt"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm/value"
)

// TestDigestInParts has a string in parts give the digest of the same one in one piece.
func TestDigestInParts(t *testing.T) {
	l := value.NewLongString("", 1)
	whole := ""
	for i := range 40 {
		piece := strings.Repeat(fmt.Sprint(i), 1000+i*997)
		l.Patch(len(whole), []byte(piece))
		whole += piece
		if got, want := digestOf(l.Text()), digestOf(value.TextOf(whole)); got != want {
			t.Fatalf("%d bytes: got %s, want %s", len(whole), got, want)
		}
	}
}
