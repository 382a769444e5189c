package str

import (
	"fmt"
	"slices"
	"strings"

	"github.com/zeebo/xxh3"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/commands/syntax"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

var (
	errDigest        = resp.Err("ERR must be exactly 16 hexadecimal characters")
	errCondition     = resp.Err("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE")
	errConditionType = resp.Err("ERR Key should be of string type if conditions are specified")
)

// setOptions are the options of SET and GETEX.
type setOptions struct {
	given []string // each option once
	unit  string   // EX, PX, EXAT or PXAT; empty for none
	when  []byte   // the argument of unit
	cond  condition
}

func (o *setOptions) has(word string) bool { return slices.Contains(o.given, word) }

// exclusive has groups of options of which only one may be given.
var exclusive = [][]string{
	append([]string{"NX", "XX"}, conditions...),
	{"EX", "PX", "EXAT", "PXAT", "KEEPTTL", "PERSIST"},
}

// parseSetOptions reads EX, PX, EXAT, PXAT and the options in words. Of the latter only
// conditions take an argument. Ok is false for a syntax error.
func parseSetOptions(args [][]byte, words ...string) (opt setOptions, ok bool) {
	for i := 0; i < len(args); i++ {
		word, takesTime := syntax.OptionOf(args[i], words)
		compares := slices.Contains(conditions, word)
		if word == "" || (takesTime || compares) && i+1 == len(args) || opt.clashes(word) {
			return opt, false
		}
		if !opt.has(word) {
			opt.given = append(opt.given, word)
		}
		switch {
		case takesTime:
			i++
			opt.unit, opt.when = word, args[i]
		case compares:
			i++
			opt.cond = condition{word, args[i]}
		}
	}
	return opt, true
}

// deadline returns the deadline in milliseconds since 1970, or 0 if no time was given. The
// error reply contains the command's name.
func (o *setOptions) deadline(tx *exec.Tx, name string) (int64, resp.Value) {
	if o.unit == "" {
		return 0, resp.Nil
	}
	return expiryOf(tx, o.unit, o.when, name)
}

// clashes reports whether word excludes an option that was given before. Repeating an
// option is allowed, and the last time counts. As in Redis, NX or XX may follow a condition.
func (o *setOptions) clashes(word string) bool {
	if word == "NX" || word == "XX" {
		return word == "NX" && o.has("XX") || word == "XX" && o.has("NX")
	}
	for _, set := range exclusive {
		if !slices.Contains(set, word) {
			continue
		}
		for _, given := range o.given {
			if given != word && slices.Contains(set, given) {
				return true
			}
		}
	}
	return false
}

// expiryOf returns the deadline for an option such as EX and its argument, in milliseconds
// since 1970, or an error reply.
func expiryOf(tx *exec.Tx, option string, arg []byte, name string) (int64, resp.Value) {
	n, ok := num.Parse(arg)
	if !ok {
		return 0, errs.NotInteger
	}
	at, ok := syntax.Deadline(tx, n, option == "EX" || option == "EXAT", option == "EX" || option == "PX")
	if !ok || n <= 0 {
		return 0, errs.ExpireTime(name)
	}
	return at, resp.Nil
}

// conditions are the options that compare the current string, or its digest, with their
// argument.
var conditions = []string{"IFEQ", "IFNE", "IFDEQ", "IFDNE"}

// A condition is one of conditions with its argument. The zero condition is always met.
type condition struct {
	word string
	arg  []byte
}

// met reports whether the string in o meets the condition. O is nil if the key is missing,
// which is equal to nothing.
func (c *condition) met(tx *exec.Tx, o *keyspace.Object) (ok bool, fail resp.Value) {
	wantEqual := c.word == "IFEQ" || c.word == "IFDEQ"
	switch {
	case c.word == "":
		return true, resp.Nil
	case o == nil:
		return !wantEqual, resp.Nil
	case !keyspace.IsString(o):
		return false, errs.WrongType
	}
	t := o.Text()
	tx.Charge(cost.Read(t.Len()))
	if c.word == "IFEQ" || c.word == "IFNE" {
		return wantEqual == (t.Len() == len(c.arg) && t.Holds(c.arg, 0)), resp.Nil
	}
	if len(c.arg) != digestSize {
		return false, errDigest
	}
	return wantEqual == resp.Is(c.arg, strings.ToUpper(digestOf(t))), resp.Nil
}

// digestSize is the length of a digest in hexadecimal digits.
const digestSize = 16

// digestOf returns the 64-bit XXH3 hash of a text in hexadecimal.
func digestOf(t value.Text) string {
	if t.Len() < value.LongFrom {
		return fmt.Sprintf("%0*x", digestSize, xxh3.HashString(t.String()))
	}
	h := xxh3.New()
	t.WriteTo(h)
	return fmt.Sprintf("%0*x", digestSize, h.Sum64())
}

func digest(tx *exec.Tx, args [][]byte) resp.Value {
	t, exists, fail := textAt(tx, args[1])
	if fail.IsError() || !exists {
		return fail
	}
	tx.Charge(cost.Read(t.Len()))
	return resp.Str(digestOf(t))
}

func delEX(tx *exec.Tx, args [][]byte) resp.Value {
	if len(args) != 2 && len(args) != 4 {
		return errs.Arity("delex")
	}
	if len(args) == 4 && tx.Has(level.Redis8Events) {
		tx.Missing(args[1])
	}
	o := tx.Get(args[1])
	if o == nil {
		return resp.Int(0)
	}
	c := condition{}
	if len(args) == 4 {
		at := syntax.Index(args[2], conditions...)
		switch {
		case !keyspace.IsString(o):
			return errConditionType
		case at < 0:
			return errCondition
		}
		c = condition{conditions[at], args[3]}
	}
	return removeIf(tx, args[1], o, c)
}

func delIfEq(tx *exec.Tx, args [][]byte) resp.Value {
	o := tx.Get(args[1])
	if o == nil {
		return resp.Int(0)
	}
	return removeIf(tx, args[1], o, condition{"IFEQ", args[2]})
}

// removeIf deletes a key, which holds o, if the condition is met.
func removeIf(tx *exec.Tx, key []byte, o *keyspace.Object, c condition) resp.Value {
	ok, fail := c.met(tx, o)
	switch {
	case fail.IsError():
		return fail
	case !ok:
		return resp.Int(0)
	}
	tx.Charge(cost.Insert)
	tx.Remove(key)
	tx.NotifyDeleted(key)
	return resp.Int(1)
}
