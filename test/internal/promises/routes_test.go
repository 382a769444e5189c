//go:build history

package promises

import (
	"go/ast"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/test/cluster"
)

// routes returns the patterns that the source registers, and which of them a node answers
// on its HTTP port.
func routes(t *testing.T, v *version) set {
	found := set{}
	each(v, func(p sourcePackage, call *ast.CallExpr) {
		if !strings.HasPrefix(p.callee(call), "(*net/http.ServeMux).Handle") || p.text(call.Args[0]) == "" {
			return
		}
		route := p.text(call.Args[0])
		found[route] = true
		method, path, ok := strings.Cut(route, " ")
		if !ok {
			method, path = http.MethodGet, route
		}
		// A profile takes 30 seconds by default.
		code, _ := request(t, v.node, method, strings.TrimSuffix(path, "{$}")+"?seconds=1")
		if code != http.StatusNotFound && code != http.StatusMethodNotAllowed {
			found[route+" at --http"] = true
		}
	})
	return found
}

func request(t *testing.T, n *cluster.Node, method, path string) (code int, body string) {
	t.Helper()
	q, err := http.NewRequestWithContext(t.Context(), method, "http://"+n.HTTP+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	r, err := (&http.Client{Timeout: cluster.Patience}).Do(q)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	if err != nil {
		t.Fatal(err)
	}
	return r.StatusCode, string(text)
}
