package server

import (
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/server/internal/command"
	"github.com/trivetdb/trivet/node/server/internal/usage"
)

// notation writes arguments as a usage has them.
func notation(args []usage.Argument) string {
	if len(args) == 1 && args[0].Kind == "oneof" && !args[0].Optional {
		return strings.Trim(notationOf(&args[0]), "<>")
	}
	var words []string
	for _, a := range args {
		words = append(words, notationOf(&a))
	}
	return strings.Join(words, " ")
}

func notationOf(a *usage.Argument) string {
	text, ahead := a.Name, ""
	if a.Token != "" {
		ahead = a.Token + " "
	}
	switch a.Kind {
	case "pure-token":
		text, ahead = a.Token, ""
	case "block":
		text = notation(a.Parts)
	case "oneof":
		var ways []string
		for _, way := range a.Parts {
			ways = append(ways, notationOf(&way))
		}
		text = strings.Join(ways, "|")
		if strings.Contains(text, " ") {
			text = strings.Join(ways, " | ")
			if !a.Optional || a.Multiple {
				text = "<" + text + ">"
			}
		}
	}
	switch {
	case a.TokenRepeats:
		text = ahead + text + " [" + ahead + text + " ...]"
	case a.Multiple && a.Optional && a.Kind != "block":
		text = ahead + text + " ..."
	case a.Multiple:
		text = ahead + text + " [" + text + " ...]"
	default:
		text = ahead + text
	}
	if a.Optional {
		return "[" + text + "]"
	}
	return text
}

// fewest returns how many words the arguments are at least, and whether they are
// never more.
func fewest(args []usage.Argument) (n int, always bool) {
	always = true
	for _, a := range args {
		words, same := 1, true
		switch a.Kind {
		case "block":
			words, same = fewest(a.Parts)
		case "oneof":
			words, same = fewest(a.Parts[:1])
			for i := range a.Parts[1:] {
				other, sameToo := fewest(a.Parts[i+1 : i+2])
				words, same = min(words, other), same && sameToo && other == words
			}
		}
		if a.Token != "" && a.Kind != "pure-token" {
			words++
		}
		always = always && same && !a.Optional && !a.Multiple
		if !a.Optional {
			n += words
		}
	}
	return n, always
}

// looser are the rows whose arity says less than their usage.
var looser = map[string]string{
	"CLIENT|KILL": "filters are options, but one there must be",
	"PSYNC":       "what follows is ignored",
	"QUIT":        "what follows is ignored",
}

func TestUsagesFitTheirRows(t *testing.T) {
	for _, r := range command.NewTable().All {
		args := usage.Parse(r.Usage)
		if got := notation(args); got != r.Usage {
			t.Errorf("%s: %q is read as %q", r.Name, r.Usage, got)
		}
		if r.Flags&(spec.Container|spec.ClassicOnly) != 0 || looser[r.Name] != "" {
			continue
		}
		n, always := fewest(args)
		n += 1 + strings.Count(r.Name, "|")
		if n != max(r.Arity, -r.Arity) || always != (r.Arity > 0) {
			t.Errorf("%s: arity %d does not fit the usage %q", r.Name, r.Arity, r.Usage)
		}
	}
}
