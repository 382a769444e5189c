package pickle

import (
	_ "embed"
	"encoding/hex"
	"encoding/json"
	"strings"
	"testing"
)

//go:embed testdata/pickles.txt
var samples string

func eachSample(yield func(data, want string) bool) {
	for line := range strings.Lines(samples) {
		digits, want, _ := strings.Cut(strings.TrimSpace(line), " ")
		if data, _ := hex.DecodeString(digits); !yield(string(data), want) {
			return
		}
	}
}

func TestPythonsOwnPickles(t *testing.T) {
	for data, want := range eachSample {
		got, err := json.Marshal(Decode(data))
		if !strings.Contains(string(got), want) || !strings.HasSuffix(string(got), ",987654321]") {
			t.Errorf("%q: got %s, %v; want %s", data, got, err, want)
		}
		if !HasNumber(data[:len(data)-1], func(text string) bool { return text == "987654321" }) {
			t.Errorf("%q: the number is not found", data)
		}
	}
}

func FuzzDecode(f *testing.F) {
	for data := range eachSample {
		f.Add(data)
	}
	f.Fuzz(func(t *testing.T, data string) {
		HasNumber(data, func(string) bool { return false })
		if got, err := json.Marshal(Decode(data)); err != nil || len(got) > 8*maxOutput {
			t.Errorf("%d bytes, %v", len(got), err)
		}
	})
}
