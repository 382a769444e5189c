package console

import (
	"encoding/json"
	"testing"

	"github.com/trivetdb/trivet/resp"
)

// The page asks for confirmation if an error has consequences.
func TestConsequences(t *testing.T) {
	for text, want := range map[string]string{
		"ERR not without YES: it leads": `{"error":"ERR not without YES: it leads","consequences":"it leads"}`,
		"ERR no such member":            `{"error":"ERR no such member"}`,
	} {
		if got, err := json.Marshal(plain(resp.Err(text))); err != nil || string(got) != want {
			t.Errorf("got %s, %v; want %s", got, err, want)
		}
	}
}
