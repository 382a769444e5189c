package console

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"math"
	"net/http"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

// A word is an argument: a string, or {"base64": "..."} for one that is not UTF-8.
type word string

// UnmarshalJSON implements json.Unmarshaler.
func (w *word) UnmarshalJSON(text []byte) error {
	if text[0] != '{' {
		return json.Unmarshal(text, (*string)(w))
	}
	var binary struct{ Base64 []byte }
	err := json.Unmarshal(text, &binary)
	*w = word(binary.Base64)
	return err
}

func texts(words []word) []string {
	all := make([]string, len(words))
	for i, w := range words {
		all[i] = string(w)
	}
	return all
}

// command runs commands in order, and answers a list of their replies.
func (c *Console) command(w http.ResponseWriter, r *http.Request, cl *client) {
	cl.keeps = true
	var request struct {
		DB       int
		Commands [][]word
	}
	if !decode(w, r, &request) {
		return
	}
	if !cl.selectDB(w, r, request.DB) {
		return
	}
	replies := make([]any, len(request.Commands))
	var broken error // ends the connection, so the rest is not run
	for i, words := range request.Commands {
		var v resp.Value
		if broken == nil {
			v, broken = cl.run(r.Context(), texts(words)...)
		}
		if replies[i] = plain(v); broken != nil {
			replies[i] = failure{Error: broken.Error(), TooLarge: errors.Is(broken, errTooBig)}
		}
	}
	answer(w, http.StatusOK, replies)
}

// maxExact is the largest integer that JavaScript's numbers represent, and all below it.
const maxExact = 1<<53 - 1

// plain returns a reply as JSON has it:
//
//	strings              a string; {"base64": "..."} if it is not UTF-8
//	integers, doubles    a number; a string if JavaScript's numbers lack it
//	lists, sets          an array
//	maps                 an array of pairs, since any value may be a key
//	errors               {"error": "..."}
func plain(v resp.Value) any {
	switch v.Kind {
	case resp.Null, resp.NullArray:
		return nil
	case resp.Error:
		return failure{Error: v.Str, Consequences: strings.Join(spec.ErrorID("removal-unconfirmed").Parts(v), ""), TooLarge: spec.ErrorID("at-limit").Matches(v)}
	case resp.Integer:
		if v.Int > maxExact || v.Int < -maxExact {
			return strconv.FormatInt(v.Int, 10)
		}
		return v.Int
	case resp.Double:
		if f := v.Float(); !math.IsInf(f, 0) && !math.IsNaN(f) {
			return f
		}
		return strconv.FormatFloat(v.Float(), 'g', -1, 64)
	case resp.Bool:
		return v.Int != 0
	case resp.Map, resp.Keyed, resp.Pairs:
		pairs := make([]any, 0, len(v.Elems)/2)
		for i := 0; i+1 < len(v.Elems); i += 2 {
			pairs = append(pairs, []any{plain(v.Elems[i]), plain(v.Elems[i+1])})
		}
		return pairs
	case resp.Array, resp.Set, resp.Push:
		list := make([]any, len(v.Elems))
		for i, e := range v.Elems {
			list[i] = plain(e)
		}
		return list
	}
	if !utf8.ValidString(v.Str) {
		return map[string]string{"base64": base64.StdEncoding.EncodeToString([]byte(v.Str))}
	}
	return v.Str
}

// refusals answers for each command why the user may not run it, "" where nothing
// forbids it.
func (c *Console) refusals(w http.ResponseWriter, r *http.Request, cl *client) {
	var commands [][]string
	if decode(w, r, &commands) {
		answer(w, http.StatusOK, c.opts.Refusals(cl.user, commands))
	}
}

// session answers who the user is.
func (c *Console) session(w http.ResponseWriter, r *http.Request, cl *client) {
	answer(w, http.StatusOK, map[string]any{"user": cl.user, "node": c.opts.Name, "login": c.loginOf(r) != nil})
}
