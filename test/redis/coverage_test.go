//go:build redis

package redis

import (
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/grammar"
)

// TestEverythingIsGenerated fails if TestSideBySide never draws a command that both servers have, or
// an option that Redis documents for it.
func TestEverythingIsGenerated(t *testing.T) {
	drawn := map[string]map[string]bool{} // command -> words
	g := grammar.New(*sideSeed, 0, sharedShapes+serverShapes+subscriberShapes+publisherShapes)
	for range 300_000 {
		args := g.Command()
		name := nameOf(args)
		if rowOf(args) == nil {
			continue
		}
		if drawn[name] == nil {
			drawn[name] = map[string]bool{}
		}
		for _, word := range args[1:] {
			drawn[name][strings.ToUpper(word)] = true
		}
	}
	compared := 0
	var check func(docs resp.Value)
	check = func(docs resp.Value) {
		for name, doc := range fields(docs) {
			name = strings.ToUpper(name)
			if spec.Lookup(name) == nil || notGenerated[name] != "" {
				continue
			}
			if sub, ok := fields(doc)["subcommands"]; ok {
				check(sub)
				continue
			}
			if compared++; drawn[name] == nil {
				t.Errorf("%s is never generated: add it to test/grammar or to testdata", name)
				continue
			}
			for _, option := range optionsOf(doc) {
				if !drawn[name][option] {
					t.Errorf("%s is never generated with %s", name, option)
				}
			}
		}
	}
	check(startRedis(t).do("COMMAND", "DOCS"))
	if compared < 300 {
		t.Errorf("only %d commands were found in COMMAND DOCS", compared)
	}
}

// fields returns a flat list of names and values as a map.
func fields(v resp.Value) map[string]resp.Value {
	all := map[string]resp.Value{}
	for i := 0; i+1 < len(v.Elems); i += 2 {
		all[v.Elems[i].Str] = v.Elems[i+1]
	}
	return all
}

// optionsOf returns the tokens in the documentation of a command or an argument.
func optionsOf(doc resp.Value) (options []string) {
	if token, ok := fields(doc)["token"]; ok {
		options = append(options, strings.ToUpper(token.Str))
	}
	for _, argument := range fields(doc)["arguments"].Elems {
		options = append(options, optionsOf(argument)...)
	}
	return options
}
