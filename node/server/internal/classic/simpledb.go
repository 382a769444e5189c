package classic

import (
	"fmt"
	"strings"

	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

// What simpledb's server says.
var (
	ErrSimple        = resp.Err("Unhandled server error")
	errSimpleRequest = resp.Err("Unrecognized request type.")
	errSimpleName    = resp.Err("First parameter must be command name.")
)

// ParseSimple returns the elements of a request to simpledb, a list or a line of words. The
// first is a string.
func ParseSimple(v resp.Value) (request []resp.Value, fail resp.Value) {
	request = v.Elems
	switch v.Kind {
	case resp.Array:
	case resp.Bulk, resp.Verbatim:
		for _, word := range strings.FieldsFunc(v.Str, func(c rune) bool { return c == ' ' || c >= '\t' && c <= '\r' }) {
			request = append(request, resp.Value{Kind: v.Kind, Str: word})
		}
	default:
		return nil, errSimpleRequest
	}
	switch {
	case len(request) == 0:
		return nil, ErrSimple
	case request[0].Kind != resp.Bulk && request[0].Kind != resp.Verbatim:
		return nil, errSimpleName
	}
	return request, resp.Nil
}

// SimpleArgs returns the arguments of a request as its command wants them: strings if the
// node answers it itself, else values as AppendPlain writes them. The entries of MSET's
// dictionary become separate arguments, so that its keys are where keys usually are.
func SimpleArgs(about *spec.Row, request []resp.Value) (args [][]byte, ok bool) {
	args = [][]byte{[]byte(request[0].Str)}
	rest := request[1:]
	switch about.Name {
	case spec.SimpleName("MSET"):
		if len(rest) == 1 && rest[0].Kind == resp.Null {
			rest = nil
		}
		if len(rest) > 0 {
			if rest, ok = rest[0].Entries(); !ok || len(request) > 2 {
				return nil, false
			}
		}
	case spec.SimpleName("MSETEX"):
		if len(rest) != 2 || rest[0].Kind != resp.Map {
			return nil, false
		}
		rest = append([]resp.Value{rest[1]}, rest[0].Elems...)
	}
	for _, v := range rest {
		switch {
		case about.Flags&spec.Local == 0:
			args = append(args, v.AppendPlain(nil))
		case v.Kind == resp.Bulk || v.Kind == resp.Verbatim:
			args = append(args, []byte(v.Str))
		default:
			return nil, false
		}
	}
	for _, i := range about.KeysOf(args) {
		if resp.PlainContainer(args[i]) {
			return nil, false
		}
	}
	return args, true
}

// maxShown bounds what an error text repeats of a request.
const maxShown = 128

// ErrUnknownSimple shows an unknown command's name as Python does: text as it is, bytes as
// b'...'.
func ErrUnknownSimple(name resp.Value) resp.Value {
	text := name.Str[:min(len(name.Str), maxShown)]
	if name.Kind == resp.Verbatim {
		return resp.Err("Unrecognized command: " + strings.ToUpper(text))
	}
	quote := "'"
	if strings.Contains(text, "'") && !strings.Contains(text, `"`) {
		quote = `"`
	}
	var b strings.Builder
	for _, c := range []byte(text) {
		if c >= 'a' && c <= 'z' {
			c -= 'a' - 'A'
		}
		switch {
		case c == '\t':
			b.WriteString(`\t`)
		case c == '\n':
			b.WriteString(`\n`)
		case c == '\r':
			b.WriteString(`\r`)
		case c == '\\' || c == quote[0]:
			b.WriteString(`\` + string(rune(c)))
		case c < ' ' || c > '~':
			fmt.Fprintf(&b, `\x%02x`, c)
		default:
			b.WriteByte(c)
		}
	}
	return resp.Err("Unrecognized command: b" + quote + b.String() + quote)
}
