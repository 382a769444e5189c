package server

import (
	"io"
	"strings"
	"testing"
)

// BenchmarkSession has one client send pipelines of GET and SET, and reads the replies.
func BenchmarkSession(b *testing.B) {
	for _, c := range []struct {
		name, request, reply string
		times                int
	}{
		{"get", "*2\r\n$3\r\nGET\r\n$1\r\na\r\n", "$-1\r\n", 1},
		{"get-pipelined", "*2\r\n$3\r\nGET\r\n$1\r\na\r\n", "$-1\r\n", 100},
		{"ping-pipelined", "*1\r\n$4\r\nPING\r\n", "+PONG\r\n", 100},
		{"set-pipelined", "*3\r\n$3\r\nSET\r\n$1\r\nb\r\n$1\r\nc\r\n", "+OK\r\n", 100},
	} {
		b.Run(c.name, func(b *testing.B) {
			f := start(b, Options{})
			w := dial(b, f.redis)
			in := w.In
			request, reply := strings.Repeat(c.request, c.times), int64(len(c.reply)*c.times)
			b.ReportAllocs()
			for b.Loop() {
				if _, err := io.WriteString(w.Conn, request); err != nil {
					b.Fatal(err)
				}
				if _, err := io.CopyN(io.Discard, in, reply); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
