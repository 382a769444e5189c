package server

import (
	"strings"

	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/resp"
)

var lolwutCode = code{
	"LOLWUT": lolwut,
}

// lolwut draws a trivet with as many feet as were asked for, three to nine.
func lolwut(s *session, args [][]byte) resp.Value {
	args = args[1:]
	if len(args) >= 2 && resp.Is(args[0], "VERSION") {
		if _, ok := num.Parse(args[1]); !ok {
			return errNotInteger
		}
		args = args[2:]
	}
	feet := int64(3)
	if len(args) > 0 {
		n, ok := num.Parse(args[0])
		if !ok {
			return errNotInteger
		}
		feet = min(max(n, 3), 9)
	}
	width := int(feet)*6 - 5
	var b strings.Builder
	b.WriteString("  " + strings.Repeat("_", width+2) + "\n")
	b.WriteString(" (" + strings.Repeat("_", width+2) + ")\n")
	for _, leg := range []string{"|", "|", "^"} {
		b.WriteString("   ")
		for i := range feet {
			if i > 0 {
				b.WriteString("     ")
			}
			b.WriteString(leg)
		}
		b.WriteByte('\n')
	}
	b.WriteString("\nRedis ver. " + s.srv.redisVersion() + ", trivet " + s.srv.opts.Version + "\n")
	return resp.Text(b.String())
}
