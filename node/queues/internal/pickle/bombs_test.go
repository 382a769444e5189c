package pickle

import (
	"encoding/json"
	"strings"
	"testing"
)

// Pickles come from clients. None may cost much, however its parts refer to one another.
func TestPickleBombs(t *testing.T) {
	laughs := "\x80\x02]q\x00" // a list of two lists that are the one before it, 60 times
	for i := range 60 {
		laughs += "]" + "q" + string(rune(i+1)) + "(h" + string(rune(i)) + "h" + string(rune(i)) + "e"
	}
	for name, data := range map[string]string{
		"shared lists":     laughs + ".",
		"a list of itself": "\x80\x02]q\x00h\x00a.",
		"deep":             "\x80\x02" + strings.Repeat("]", 30_000) + strings.Repeat("a", 29_999) + ".",
		"long":             "\x80\x02" + strings.Repeat("]", 100_000) + ".",
		"nonsense":         strings.Repeat("\x94\x81R", 1000),
		"huge count":       "\x80\x04\x95\xff\xff\xff\xff\xff\xff\xff\x7fB\xff\xff\xff\x7fabc.",
	} {
		t.Run(name, func(t *testing.T) {
			if b, err := json.Marshal(Decode(data)); err != nil || len(b) > 1<<20 {
				t.Errorf("%d bytes, %v", len(b), err)
			}
		})
	}
}
