//go:build history

package promises

import (
	"bytes"
	"cmp"
	"context"
	"go/ast"
	"os/exec"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/test/cluster"
)

// variables returns those that the source names, and those of flags. The program makes
// their names from the flags', so it is asked: it has read a variable if a wrong value
// changes its complaint. Flags that take any text are read by the same loop, unseen.
func variables(t *testing.T, v *version) set {
	found := set{}
	each(v, func(p sourcePackage, call *ast.CallExpr) {
		if callee := p.callee(call); callee == "os.Getenv" || callee == "os.LookupEnv" {
			if name := pattern(p, call.Args[0]); name != "*" {
				found[name] = true
			}
		}
	})
	// A wrong flag keeps serve from starting. A flag hides its own variable, so --log-level needs another.
	for _, args := range [][]string{{"serve", "--log-level=?"}, {"status", "--addr", v.node.Redis}} {
		for _, m := range flagLine.FindAllStringSubmatch(v.help["trivet "+args[0]], -1) {
			args := args
			if m[2] == "--log-level" {
				args = []string{"serve", "--log-format=?"}
			}
			name := "TRIVET_" + strings.ToUpper(strings.ReplaceAll(m[2][2:], "-", "_"))
			if complaint(t, v, args, name+"=?") != complaint(t, v, args) {
				found[name+" of "+args[0]] = true
			}
		}
	}
	return found
}

// pattern returns a string that is put together, with * for the parts that vary.
func pattern(p sourcePackage, e ast.Expr) string {
	if sum, ok := e.(*ast.BinaryExpr); ok {
		return pattern(p, sum.X) + pattern(p, sum.Y)
	}
	return cmp.Or(p.text(e), "*")
}

// complaint returns what the program writes to standard error, with no other variables than these.
func complaint(t *testing.T, v *version, args []string, env ...string) string {
	ctx, cancel := context.WithTimeout(t.Context(), cluster.Patience)
	defer cancel()
	var errs bytes.Buffer
	cmd := exec.CommandContext(ctx, v.program, args...)
	cmd.Dir, cmd.Stderr = v.node.Dir, &errs
	cmd.Env = append(env, "HOME="+v.node.Dir)
	if err := cmd.Run(); cmd.ProcessState == nil || ctx.Err() != nil {
		t.Fatalf("%s trivet %s: %v", env, args, err)
	}
	return errs.String()
}
