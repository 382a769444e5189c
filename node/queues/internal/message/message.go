// Package message has the kinds of errors of package queues, and helps to word them.
package message

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// The kinds of errors, for errors.Is. The errors themselves are sentences for the user.
var (
	ErrNotFound    = errors.New("no such queue or job")
	ErrInvalid     = errors.New("invalid request")
	ErrUnsupported = errors.New("not supported for this queue")
)

// A UserError has one of the kinds above, but does not repeat its text.
type UserError struct {
	Kind error
	Text string
}

func (e UserError) Error() string { return e.Text }
func (e UserError) Unwrap() error { return e.Kind }

func Errorf(kind error, format string, args ...any) error {
	return UserError{kind, fmt.Sprintf(format, args...)}
}

// Printable returns a name for use in a sentence, quoted if it has anything but visible text.
func Printable(name string) string {
	if quoted := strconv.QuoteToGraphic(name); name == "" || quoted[1:len(quoted)-1] != name {
		return quoted
	}
	return name
}

// Plural returns a number with its noun, such as "1 job" or "2 jobs".
func Plural(n int64, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprintf("%d %s", n, noun)
}

// SomeOf lists the first few names.
func SomeOf(names []string) string {
	const shown = 5
	if len(names) > shown {
		names = append(names[:shown:shown], "...")
	}
	return strings.Join(names, ", ")
}

// TypeName returns what people call a reply of TYPE.
func TypeName(kind string) string {
	if kind == "zset" {
		return "sorted set"
	}
	return kind
}
