//go:build history

package promises

import (
	"go/ast"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"github.com/trivetdb/trivet/test/cluster"
)

// exercise does what some metrics wait for.
func exercise(t *testing.T, n *cluster.Node) {
	conn := n.Client()
	defer conn.Close()
	for _, args := range [][]any{{"RPUSH", "jobs", "a"}, {"SADD", "queues", "mail"}, {"LPUSH", "queue:mail", `{"class":"Mail"}`}, {"SAVE"}} {
		if err := conn.Do(t.Context(), args...).Err(); err != nil {
			t.Fatal(args, err)
		}
	}
}

var metricName = regexp.MustCompile(`^trivet_[a-z0-9_]*[a-z0-9]$`)

// metrics returns names, types and labels as a node shows them, but for those of Go's
// runtime, which come and go with Go, and for deprecated ones. What shows only after a fault or with a
// certificate is taken from the source.
func metrics(t *testing.T, v *version) set {
	_, text := request(t, v.node, http.MethodGet, "/metrics")
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(strings.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	found := set{}
	for name, family := range families {
		if strings.HasPrefix(name, "go_") || strings.HasPrefix(family.GetHelp(), "Deprecated: ") {
			continue
		}
		found[name] = true
		found[name+" is a "+strings.ToLower(family.GetType().String())] = true
		for _, m := range family.Metric {
			for _, label := range m.Label {
				found[name+"{"+label.GetName()+"}"] = true
			}
		}
	}
	each(v, func(p sourcePackage, call *ast.CallExpr) {
		if strings.Contains(p.callee(call), "client_golang/prometheus.New") {
			addDeclared(found, p, call)
		}
	})
	return found
}

// addDeclared adds the name and the labels that a call of a constructor spells out.
func addDeclared(to set, p sourcePackage, call *ast.CallExpr) {
	name := ""
	within(call, func(e ast.Expr) {
		if name == "" && metricName.MatchString(p.text(e)) {
			name = p.text(e)
			to[name] = true
		}
	})
	within(call, func(literal *ast.CompositeLit) {
		if of := p.TypeOf(literal).Underlying().String(); name == "" || of != "[]string" && of != "map[string]string" {
			return
		}
		for _, label := range literal.Elts {
			if pair, ok := label.(*ast.KeyValueExpr); ok {
				label = pair.Key
			}
			to[name+"{"+p.text(label)+"}"] = true
		}
	})
}
