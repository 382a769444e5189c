package classic

import (
	"strconv"
	"strings"

	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

// What the original classic server says, and what only a classic port has to say.
var (
	errRequest = resp.Err("Request must be list or simple string.")
	errMissing = resp.Err("Missing command")
	errName    = resp.Err("Command name must be a string.")
	errKey     = spec.ErrorID("classic-key").Reply()
	errValue   = spec.ErrorID("classic-value").Reply()
)

// Parse returns the elements of a request, a list or a string that is split at white space,
// and the arguments that they stand for. Types are still to be checked, see Encode.
func Parse(v resp.Value) (request []resp.Value, args [][]byte, fail resp.Value) {
	request = v.Elems
	switch v.Kind {
	case resp.Array:
	case resp.Simple, resp.Bulk, resp.BigNumber:
		for _, word := range strings.Fields(v.Str) {
			request = append(request, resp.Str(word))
		}
	default:
		return nil, nil, errRequest
	}
	if len(request) == 0 {
		return nil, nil, errMissing
	}
	if _, ok := text(request[0]); !ok {
		return nil, nil, errName
	}
	args = make([][]byte, len(request))
	for i, elem := range request {
		args[i], _ = text(elem)
	}
	return request, args, resp.Nil
}

// text returns the bytes that a string or an integer stands for.
func text(v resp.Value) ([]byte, bool) {
	switch v.Kind {
	case resp.Bulk, resp.Simple, resp.BigNumber:
		return []byte(v.Str), true
	case resp.Integer:
		return strconv.AppendInt(nil, v.Int, 10), true
	}
	return nil, false
}

// Encode replaces the arguments that are no strings by their canonical encoding, as far as
// the command takes such. Typed tells which ones these are.
func Encode(about *spec.Row, request []resp.Value, args [][]byte) (typed []bool, fail resp.Value) {
	isKey := make([]bool, len(args))
	for _, i := range about.KeysOf(args) {
		isKey[i] = true
	}
	keep := about.Flags&spec.Typed != 0
	if keep {
		typed = make([]bool, len(args))
	}
	for i, v := range request {
		_, isText := text(v)
		switch {
		case i == 0, isKey[i] && isText:
		case isKey[i]:
			return nil, errKey
		case keep && v.Kind != resp.Bulk && v.Kind != resp.Simple && v.Kind != resp.BigNumber:
			args[i] = v.Append(nil, resp.Canonical)
			typed[i] = true
		case !isText:
			return nil, errValue
		}
	}
	return typed, resp.Nil
}
