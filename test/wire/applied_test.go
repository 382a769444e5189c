//go:build servers

package wire

import (
	"bufio"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"
)

// talk returns a function that sends a command, and returns all that arrives up to a line.
func talk(t *testing.T, addr string) func(command, last string) string {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	lines := bufio.NewScanner(conn)
	return func(command, last string) (all string) {
		conn.SetDeadline(time.Now().Add(time.Minute))
		fmt.Fprintf(conn, "%s\r\n", command)
		for lines.Scan() {
			if all += lines.Text() + " "; strings.HasPrefix(lines.Text(), last) {
				return all
			}
		}
		t.Fatalf("%s: got %q, %v", command, all, lines.Err())
		return ""
	}
}

// A follower answers a write before it has applied it, which no later command may show.
func TestLocalCommandsFollowWrites(t *testing.T) {
	_, follower, _ := roles(t)
	writer, reader := talk(t, follower.Redis), talk(t, follower.Redis)
	writer("SELECT 13", "+")
	defer writer("FLUSHDB", "+")
	reader("HELLO 3\r\nSELECT 13\r\nCLIENT TRACKING ON\r\nPING", "+PONG")
	wrong := map[string]int{}
	expect := func(got, text string, want bool, what string) {
		if strings.Contains(got, text) != want {
			wrong[what]++
		}
	}
	for i := range 100 {
		writer("PUBLISH applied early", ":")
		reader("SUBSCRIBE applied", ":")
		writer("PUBLISH applied counted", ":")
		got := reader("UNSUBSCRIBE applied", ":")
		expect(got, "early", false, "SUBSCRIBE")
		expect(got, "counted", true, "UNSUBSCRIBE")

		writer(fmt.Sprintf("SET k%d 1", i), "+")
		expect(writer("INFO keyspace\r\nPING", "+PONG"), fmt.Sprintf("db13:keys=%d,", i+1), true, "INFO")

		reader("EXISTS k0", ":")
		writer("SET k0 1", "+")
		expect(reader("PING", "+PONG"), "invalidate", true, "PING")
	}
	if len(wrong) > 0 {
		t.Errorf("of 100, these came before the write: %v", wrong)
	}
}
