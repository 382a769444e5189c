package spec

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/resp"
)

// Every error is recognized in each form that it takes on its way, and only by the rows that are meant to cover it.
func TestErrorsMatch(t *testing.T) {
	covers := func(general, id ErrorID) bool {
		fixed, _, _ := strings.Cut(errorTexts[id], variable)
		return general == id || general+"+" == id || general == "reply-size" && id == "reply-over-data" ||
			(general == "at-limit" || general == "large-dropped") && strings.HasPrefix(fixed, general.Reply("").Str)
	}
	for id, text := range errorTexts {
		var args []any
		want := []string{}
		for i := range strings.Count(text, variable) {
			want = append(want, fmt.Sprintf("part %d, with %%s and %s", i, variable))
			args = append(args, want[i])
		}
		reply := id.Reply(args...)
		for _, failure := range []any{reply, errors.New(reply.Str), errors.New(id.Text(args...)), fmt.Errorf("n1: %w", errors.New(reply.Str))} {
			if got := id.Parts(failure); got == nil || !slices.Equal(got, want) {
				t.Errorf("%s: parts of %v are %q", id, failure, got)
			}
			for other := range errorTexts {
				if other.Matches(failure) != covers(other, id) {
					t.Errorf("%s matches %v: %v", other, failure, !covers(other, id))
				}
			}
		}
		for _, other := range []any{nil, error(nil), resp.Str(reply.Str), resp.OK, resp.Err("ERR"), errors.New("")} {
			if id.Matches(other) {
				t.Errorf("%s matches %v", id, other)
			}
		}
	}
}

// These are the texts by which programs of one release recognize the errors of another.
func TestReleasedErrors(t *testing.T) {
	for id, text := range map[ErrorID]string{
		"restore-has-keys":    "ERR there are keys already: restore into an empty cluster, or with FORCE to replace all that is there",
		"link-has-keys":       "ERR there are keys already, which the primary's data would replace",
		"link-incomplete":     "ERR the full sync has not finished, so the data are incomplete: wait for it, or force the promotion",
		"large-dropped":       "ERR command not carried out: parts of it are missing on the way through the cluster, send it again",
		"removal-unconfirmed": "ERR not without YES: it leads",
		"at-limit":            "ERR command ended without effect: its reply would be larger than 128 MB script: f, on @user_script:1.",
	} {
		if !id.Matches(resp.Err(text)) {
			t.Errorf("%s does not match %q", id, text)
		}
		if id.Matches(resp.Err("ERR unknown command '" + text + "'")) {
			t.Errorf("%s matches an error that only quotes it", id)
		}
	}
}

func TestRewordedError(t *testing.T) {
	const id = ErrorID("large-size")
	errorTexts[id+"+"] = "ERR the limit is … MB"
	defer delete(errorTexts, id+"+")
	before, after := id.Reply(7), (id + "+").Reply(7)
	if before.Str != "ERR command or transaction refused: it has more than 7 MB" || after.Str != "ERR the limit is 7 MB" {
		t.Fatalf("got %q and %q", before.Str, after.Str)
	}
	for _, v := range []resp.Value{before, after} {
		if got := id.Parts(v); !slices.Equal(got, []string{"7"}) {
			t.Errorf("parts of %q are %q", v.Str, got)
		}
	}
}
