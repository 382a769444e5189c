package queues

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

// The kinds of errors, for errors.Is. The errors themselves are sentences for the user.
var (
	ErrNotFound    = errors.New("no such queue or job")
	ErrInvalid     = errors.New("invalid request")
	ErrUnsupported = errors.New("not supported for this queue")
)

// A userError has one of the kinds above, but does not repeat its text.
type userError struct {
	kind error
	text string
}

func (e userError) Error() string { return e.text }
func (e userError) Unwrap() error { return e.kind }

func errorf(kind error, format string, args ...any) error {
	return userError{kind, fmt.Sprintf(format, args...)}
}

// printable returns a name for use in a sentence, quoted if it has anything but visible text.
func printable(name string) string {
	if quoted := strconv.QuoteToGraphic(name); name == "" || quoted[1:len(quoted)-1] != name {
		return quoted
	}
	return name
}

// denied reports whether an error means that the user may not do something.
func denied(err error) bool { return err != nil && strings.HasPrefix(err.Error(), "NOPERM") }

// replied reports whether an error is a reply of the server, which starts with a code such as
// ERR, and not a failure of the connection.
func replied(err error) bool {
	code, _, found := strings.Cut(err.Error(), " ")
	return found && code != "" && strings.Trim(code, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") == ""
}

func wrongType(err error) bool { return strings.HasPrefix(err.Error(), "WRONGTYPE") }

// tooLarge reports whether a read of the node's own was refused for its size.
func tooLarge(err error) bool { return spec.ErrorID("heavy-read").Matches(resp.Err(err.Error())) }

// failed reports whether an error is about the connection or the server, and not about one command.
func failed(err error) bool {
	return err != nil && (!replied(err) || strings.HasPrefix(err.Error(), "LOADING"))
}
