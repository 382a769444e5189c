package resp

import (
	"fmt"
	"io"
	"strings"
	"testing"
)

// TestUpcoming cuts a pipeline at each byte. A look ahead must show the whole commands before the cut, and change nothing.
func TestUpcoming(t *testing.T) {
	commands := [][]string{{"GET", "a"}, {"HGET", "long\r\nkey", "f"}, {"PING"}, {"GET", ""}, {"MGET", "b", "c"}, {"GET", "d"}}
	const width = 3
	var stream string
	var ends []int
	for _, c := range commands {
		stream += fmt.Sprintf("*%d\r\n", len(c))
		for _, arg := range c {
			stream += fmt.Sprintf("$%d\r\n%s\r\n", len(arg), arg)
		}
		ends = append(ends, len(stream))
	}
	for cut := ends[0]; cut <= len(stream); cut++ {
		r := NewReader(io.MultiReader(strings.NewReader(stream[:cut]), strings.NewReader(stream[cut:])), DefaultLimits)
		for i, c := range commands {
			args, err := r.ReadCommand()
			if err != nil {
				t.Fatalf("cut at %d: %v", cut, err)
			}
			var want []string
			for next := i + 1; next < len(commands) && len(want) < width && (ends[next] <= cut || ends[i] > cut); next++ {
				want = append(want, append(commands[next], "")[1])
			}
			got := r.Upcoming(make([][]byte, 0, width))
			if fmt.Sprintf("%q %q", args, got) != fmt.Sprintf("%q %q", c, want) {
				t.Fatalf("cut at %d: read %q and saw %q, want %q and %q", cut, args, got, c, want)
			}
		}
	}
}

func TestUpcomingLeavesOthersAlone(t *testing.T) {
	for _, rest := range []string{"GET \"a\\x41\"\r\n", "*1\r\n:1\r\n", "*x\r\n"} {
		var results [2]string
		for look := range results {
			r := NewReader(strings.NewReader("PING\r\n"+rest), DefaultLimits)
			if _, err := r.ReadCommand(); err != nil {
				t.Fatal(err)
			}
			if keys := r.Upcoming(make([][]byte, 0, look)); len(keys) > 0 {
				t.Errorf("%q: saw %q", rest, keys)
			}
			args, err := r.ReadCommand()
			results[look] = fmt.Sprintf("%q %v", args, err)
		}
		if results[0] != results[1] {
			t.Errorf("%q: %s, but after a look ahead %s", rest, results[0], results[1])
		}
	}
}
