//go:build history

package promises

import (
	"go/ast"
	"strings"
	"testing"
)

// redisCommands returns the commands and subcommands that a node lists, and those of the
// classic port's dialects, which only the table has.
func redisCommands(t *testing.T, v *version) set {
	conn := v.node.Client()
	defer conn.Close()
	listed, err := conn.CommandList(t.Context(), nil).Result()
	if err != nil {
		t.Fatal(err)
	}
	found := set{}
	for _, name := range listed {
		found[strings.ToUpper(name)] = true
	}
	each(v, func(p sourcePackage, literal *ast.CompositeLit) {
		name := p.text(field(literal, "Name"))
		if name == "" && len(literal.Elts) > 0 {
			name = p.text(literal.Elts[0]) // a row without the names of its fields
		}
		if strings.HasPrefix(name, "CLASSIC|") || strings.HasPrefix(name, "SIMPLEDB|") {
			found[name] = true
		}
	})
	plausible(t, v, "commands that are not listed", len(found)-len(listed), 6)
	return found
}
