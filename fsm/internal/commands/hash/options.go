package hash

import (
	"math"

	"github.com/trivetdb/trivet/fsm/internal/commands/syntax"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/resp"
)

var (
	errFieldsTwice     = resp.Err("ERR FIELDS keyword specified multiple times")
	errFieldsMissing   = resp.Err("ERR missing FIELDS argument")
	errFieldsEmpty     = resp.Err("ERR FIELDS requires at least numfields and one field argument")
	errFieldsFew       = resp.Err("ERR wrong number of arguments")
	errFieldsGreater   = resp.Err("ERR Parameter `numFields` should be greater than 0")
	errFieldsNumber    = resp.Err("ERR invalid number of fields")
	errFieldsExclusive = resp.Err("ERR Only one of FXX or FNX arguments can be specified")
	errFieldConditions = resp.Err("ERR Multiple condition flags specified")
	errExpireMissing   = resp.Err("ERR missing expire time")
	errFieldsWord      = resp.Err("ERR Mandatory argument FIELDS is missing or not at the right position")
	errFieldsPositive  = resp.Err("ERR Number of fields must be a positive integer")
	errFieldsMatch     = resp.Err("ERR The `numfields` parameter must match the number of arguments")
)

func errUnknownArgument(arg []byte) resp.Value {
	return resp.Err("ERR unknown argument: " + string(arg))
}

// errOneExpiry takes the command's alternative to a time: KEEPTTL or PERSIST.
func errOneExpiry(untimed string) resp.Value {
	return resp.Err("ERR Only one of EX, PX, EXAT, PXAT or " + untimed + " arguments can be specified")
}

// fieldOptions are the options of HEXPIRE and its variants, HGETEX and HSETEX. From level 4 on
// they may come in any order, before or after the fields.
type fieldOptions struct {
	fields   [][]byte // for HSETEX, each is followed by its value
	when     syntax.Conditions
	fnx, fxx bool
	untimed  bool // KEEPTTL or PERSIST
	timed    bool // at is the new deadline
	at       int64
}

// takeFields reads a number and that many fields of width arguments each, and returns what follows.
func (o *fieldOptions) takeFields(args [][]byte, width int64, badNumber resp.Value) (rest [][]byte, fail resp.Value) {
	n, ok := num.Parse(args[0])
	switch {
	case !ok || n < 1 || n > math.MaxInt32:
		return nil, badNumber
	case n*width >= int64(len(args)):
		return nil, errFieldsFew
	}
	o.fields = args[1 : 1+n*width]
	return args[1+n*width:], resp.Nil
}

// parseHExpire reads what follows the time of HEXPIRE or a variant.
func parseHExpire(tx *exec.Tx, args [][]byte) (opt fieldOptions, fail resp.Value) {
	if !tx.Has(level.FieldOptions) {
		return parseHExpireInOrder(args)
	}
	several := false
	for len(args) > 0 {
		word := args[:1]
		args = args[1:]
		switch when, notOne := syntax.ParseConditions(word); {
		case !notOne.IsError():
			several = several || opt.when != syntax.Conditions{} && opt.when != when
			opt.when = when
		case !resp.Is(word[0], "FIELDS"):
			return opt, errUnknownArgument(word[0])
		case opt.fields != nil:
			return opt, errFieldsTwice
		case len(args) < 2:
			return opt, errFieldsEmpty
		default:
			if args, fail = opt.takeFields(args, 1, errFieldsGreater); fail.IsError() {
				return opt, fail
			}
		}
	}
	switch {
	case opt.fields == nil:
		return opt, errFieldsMissing
	case several:
		return opt, errFieldConditions
	}
	return opt, resp.Nil
}

// A fieldSyntax says how the options of HGETEX and HSETEX differ.
type fieldSyntax struct {
	name    string
	untimed string   // the alternative to a time
	words   []string // all options that take no time
	width   int64    // arguments for each field
}

var (
	hgetexSyntax = fieldSyntax{"hgetex", "PERSIST", []string{"FIELDS", "PERSIST"}, 1}
	hsetexSyntax = fieldSyntax{"hsetex", "KEEPTTL", []string{"FIELDS", "KEEPTTL", "FNX", "FXX"}, 2}
)

// parse reads what follows the key.
func (s *fieldSyntax) parse(tx *exec.Tx, args [][]byte) (opt fieldOptions, fail resp.Value) {
	for args = syntax.WithoutRepeats(tx, args); len(args) > 0 && !fail.IsError(); {
		arg := args[0]
		option, timed := syntax.OptionOf(arg, s.words)
		args = args[1:]
		switch {
		case option == "":
			fail = errUnknownArgument(arg)
		case option == "FIELDS" && opt.fields != nil:
			fail = errFieldsTwice
		case option == "FIELDS" && len(args) == 0:
			fail = errs.Arity(s.name)
		case option == "FIELDS" && !tx.Has(level.FieldOptions):
			return opt, opt.takeLastPairs(args)
		case option == "FIELDS":
			args, fail = opt.takeFields(args, s.width, errFieldsNumber)
		case option == "FNX" || option == "FXX":
			if opt.fnx || opt.fxx {
				fail = errFieldsExclusive
			}
			opt.fnx, opt.fxx = option == "FNX", option == "FXX"
		case opt.timed || opt.untimed:
			fail = errOneExpiry(s.untimed)
		case !timed:
			opt.untimed = true
		case len(args) == 0:
			fail = errExpireMissing
		default:
			opt.at, fail = fieldTime(tx, option, args[0], s.name)
			opt.timed, args = true, args[1:]
		}
	}
	if opt.fields == nil && !fail.IsError() {
		fail = errs.Arity(s.name)
	}
	return opt, fail
}

// fieldTime returns the deadline of fields for an option such as EX and its argument.
func fieldTime(tx *exec.Tx, option string, arg []byte, name string) (int64, resp.Value) {
	return syntax.FieldDeadline(tx, arg, option == "EX" || option == "EXAT", option == "EX" || option == "PX", name)
}

// parseHGetEX reads what follows the key of HGETEX.
func parseHGetEX(tx *exec.Tx, args [][]byte) (fieldOptions, resp.Value) {
	if !tx.Has(level.FieldOptions) {
		return parseHGetEXInOrder(tx, args)
	}
	return hgetexSyntax.parse(tx, args)
}

// Below level 4 the fields come last, and errors have other texts. The rest of this file
// replays such logs.

func parseHExpireInOrder(args [][]byte) (opt fieldOptions, fail resp.Value) {
	if !resp.Is(args[0], "FIELDS") {
		if opt.when, fail = syntax.ParseConditions(args[:1]); fail.IsError() {
			return opt, errFieldsWord
		}
		args = args[1:]
	}
	opt.fields, fail = parseFields(args, errFieldsGreater)
	return opt, fail
}

func parseHGetEXInOrder(tx *exec.Tx, args [][]byte) (opt fieldOptions, fail resp.Value) {
	switch option, timed := syntax.OptionOf(args[0], []string{"PERSIST"}); {
	case timed:
		if opt.at, fail = fieldTime(tx, option, args[1], "hgetex"); fail.IsError() {
			return opt, fail
		}
		opt.timed, args = true, args[2:]
	case option != "":
		opt.untimed, args = true, args[1:]
	}
	opt.fields, fail = parseFields(args, errFieldsPositive)
	return opt, fail
}

// takeLastPairs is takeFields for HSETEX if nothing may follow.
func (o *fieldOptions) takeLastPairs(args [][]byte) resp.Value {
	if len(args) < 3 {
		return errs.Arity("hsetex")
	}
	n, ok := num.Parse(args[0])
	switch {
	case !ok || n < 1:
		return errFieldsNumber
	case len(args)%2 == 0 || n != int64(len(args)/2):
		return errs.Arity("hsetex")
	}
	o.fields = args[1:]
	return resp.Nil
}
