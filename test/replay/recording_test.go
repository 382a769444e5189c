package replay

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// A request is a command, or the commands of a transaction.
type request struct {
	at       int64 // milliseconds since 1970
	commands [][][]byte
	atomic   bool
}

var (
	monitorLine = regexp.MustCompile(`^(\d+\.\d+) \[0 (\S+)\] (".*)$`)
	quoted      = regexp.MustCompile(`"(?:[^"\\]|\\.)*"`)
)

// parse reads the output of MONITOR, which has the commands in the order in which Redis ran them.
func parse(text string) (requests []request, err error) {
	open := map[string]*request{} // transactions, by client
	for line := range strings.Lines(text) {
		m := monitorLine.FindStringSubmatch(strings.TrimSpace(line))
		if m == nil {
			return nil, fmt.Errorf("not a command in database 0: %.100q", line)
		}
		seconds, _ := strconv.ParseFloat(m[1], 64)
		client, at := m[2], int64(seconds*1000)
		var args [][]byte
		for _, word := range quoted.FindAllString(m[3], -1) {
			if word, err = strconv.Unquote(word); err != nil {
				return nil, fmt.Errorf("%w: %.100q", err, line)
			}
			args = append(args, []byte(word))
		}
		switch name, tx := strings.ToUpper(string(args[0])), open[client]; {
		case client == "lua":
		case name == "MULTI":
			open[client] = &request{at: at, atomic: true}
		case name == "EXEC" && tx != nil:
			requests = append(requests, *tx)
			delete(open, client)
		case tx != nil:
			tx.commands = append(tx.commands, args)
		default:
			requests = append(requests, request{at: at, commands: [][][]byte{args}})
		}
	}
	return requests, nil
}

func TestParse(t *testing.T) {
	requests, err := parse(`1.5 [0 127.0.0.1:1] "multi"
1.5 [0 127.0.0.1:2] "EVAL" "a \"b\"\n" "0"
1.5 [0 lua] "GET" "k"
1.5 [0 127.0.0.1:1] "SET" "k" "\xff\\"
1.5 [0 127.0.0.1:1] "EXEC"
`)
	var got []string
	for _, r := range requests {
		got = append(got, fmt.Sprintf("%d %v %q", r.at, r.atomic, r.commands))
	}
	if want := []string{`1500 false [["EVAL" "a \"b\"\n" "0"]]`, `1500 true [["SET" "k" "\xff\\"]]`}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %s, %v; want %s", got, err, want)
	}
}
