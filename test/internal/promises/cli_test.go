//go:build history

package promises

import (
	"go/ast"
	"regexp"
	"strings"
	"testing"
)

var (
	commandLine = regexp.MustCompile(`(?m)^  ([a-z][a-z-]*) +[A-Z]`)
	flagLine    = regexp.MustCompile(`(?m)^  (?:(-\w), |    )(--[a-z0-9-]+)`)
)

// helps returns what --help says of each command of the program.
func helps(t *testing.T, v *version) map[string]string {
	var hidden []string // which no help lists
	each(v, func(p sourcePackage, literal *ast.CompositeLit) {
		if field(literal, "Hidden") == nil || field(literal, "Use") == nil {
			return
		}
		// A name that is not a constant belongs to no command of the program.
		if use := strings.Fields(p.text(field(literal, "Use"))); len(use) > 0 {
			hidden = append(hidden, use[0])
		}
	})
	all := map[string]string{}
	var visit func(command string)
	visit = func(command string) {
		help := output(t, "", v.program, append(strings.Fields(command)[1:], "--help")...)
		// For a command that it lacks, the program shows the help of the one above.
		if !regexp.MustCompile(`Usage:\n  ` + command + `\s`).MatchString(help) {
			return
		}
		all[command] = help
		listed := commandLine.FindAllStringSubmatch(help, -1)
		for _, m := range listed {
			visit(command + " " + m[1])
		}
		if len(listed) > 0 {
			for _, name := range hidden {
				visit(command + " " + name)
			}
		}
	}
	visit("trivet")
	return all
}

func commandsAndFlags(_ *testing.T, v *version) set {
	found := set{}
	for command, help := range v.help {
		found[command] = true
		for _, m := range flagLine.FindAllStringSubmatch(help, -1) {
			found[command+" "+m[2]] = true
			if m[1] != "" {
				found[command+" "+m[1]+" for "+m[2]] = true
			}
		}
	}
	return found
}
