package arch

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const catalogueFile = "fsm/spec/errortexts.go"

// A source is a parsed file of the product.
type source struct {
	file
	tree *ast.File
}

func sources(t *testing.T) (all []source) {
	t.Helper()
	for _, f := range files(t) {
		if f.test || strings.HasPrefix(f.path, "test/") {
			continue
		}
		tree, err := parser.ParseFile(token.NewFileSet(), root+"/"+f.path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, source{f, tree})
	}
	return all
}

// literal returns the value of a string literal, and "" for any other node.
func literal(n ast.Node) string {
	if l, ok := n.(*ast.BasicLit); ok && l.Kind == token.STRING {
		text, _ := strconv.Unquote(l.Value)
		return text
	}
	return ""
}

// callee returns the name of the function or method that a node calls, and the call.
func callee(n ast.Node) (string, *ast.CallExpr) {
	if call, ok := n.(*ast.CallExpr); ok {
		switch f := call.Fun.(type) {
		case *ast.SelectorExpr:
			return f.Sel.Name, call
		case *ast.Ident:
			return f.Name, call
		}
	}
	return "", nil
}

// catalogue returns the texts of trivet's own errors by identifier.
func catalogue(t *testing.T, all []source) map[string]string {
	t.Helper()
	texts := map[string]string{}
	for n := range ast.Preorder(all[slices.IndexFunc(all, func(s source) bool { return s.path == catalogueFile })].tree) {
		if row, ok := n.(*ast.KeyValueExpr); ok {
			texts[literal(row.Key)] = literal(row.Value)
		}
	}
	if len(texts) < 50 {
		t.Fatalf("only %d errors found", len(texts))
	}
	return texts
}

// TestErrorIDs does what the compiler would do if each error had a Go name.
func TestErrorIDs(t *testing.T) {
	all := sources(t)
	texts, used := catalogue(t, all), map[string]bool{}
	ids := map[string]string{} // by text
	for id, text := range texts {
		ids[text] = id
	}
	for _, s := range all {
		for n := range ast.Preorder(s.tree) {
			if text := literal(n); s.path != catalogueFile && ids[text] != "" {
				t.Errorf("%s: use ErrorID(%q) for %q", s.path, ids[text], text)
			}
			switch name, call := callee(n); name {
			case "ErrorID":
				id := literal(call.Args[0])
				if used[id] = true; texts[id] == "" {
					t.Errorf("%s: ErrorID needs a literal that is in %s, not %q", s.path, catalogueFile, id)
				}
			case "Reply", "Text":
				if method, ok := call.Fun.(*ast.SelectorExpr); ok {
					if name, of := callee(method.X); name == "ErrorID" && len(call.Args) != strings.Count(texts[literal(of.Args[0])], "…") {
						t.Errorf("%s: wrong number of parts for %s", s.path, literal(of.Args[0]))
					}
				}
			}
		}
	}
	for id := range texts {
		if !used[id] {
			t.Errorf("%s: nothing uses %s", catalogueFile, id)
		}
	}
}

// TestDocumentedReplies requires each reply in docs/errors.md to be the beginning of one in the catalogue, or Redis's.
func TestDocumentedReplies(t *testing.T) {
	texts := catalogue(t, sources(t))
	redis := []string{"READONLY ", "MOVED ", "OOM command not allowed", "DENIED ", "ERR max number of clients"}
	_, section, _ := strings.Cut(read(t, root+"/docs/errors.md"), "## Replies to clients")
	section, _, _ = strings.Cut(section, "\n## ")
	rows := regexp.MustCompile("(?m)^\\| `([^`]+?)…?` \\|").FindAllStringSubmatch(section, -1)
	if len(rows) < 20 {
		t.Fatalf("only %d replies found", len(rows))
	}
	for _, row := range rows {
		found := slices.ContainsFunc(redis, func(start string) bool { return strings.HasPrefix(row[1], start) })
		for _, text := range texts {
			found = found || strings.HasPrefix(text, row[1])
		}
		if !found {
			t.Errorf("docs/errors.md: no error in %s begins with %q", catalogueFile, row[1])
		}
	}
}

// foreignPhrases are in the messages of Redis or of a library, so they may be searched for even though trivet writes them too.
var foreignPhrases = []string{
	// The operating system
	"connection reset",
	// Redis
	"Authentication required", "ERR DUMP payload version", "ERR Error compiling", "ERR no such key", "ERR syntax error", "ERR unknown",
	"ERR unknown command", "EXECABORT Transaction discarded because of", "Error in ACL SETUSER modifier", "No such master", "REPLCONF option", "Syntax error",
	"Unmatched parenthesis in acl selector", "no such key", "not allowed", "starting at", "unknown command", "unknown subcommand",
	// gopher-lua and Raft's stores
	"attempt to compare", "syntax error", "with key", "not found",
	// no messages: the first bytes of a backup file, and a kind of place in package queues
	"trivet backup", "list or stream",
}

var (
	searches = regexp.MustCompile(`^(Contains|HasPrefix|HasSuffix|HasErrorPrefix|Cut|CutPrefix|CutSuffix|TrimPrefix|TrimSuffix|Index|LastIndex|` +
		`EqualFold|Split|SplitN|Replace|ReplaceAll|NewReplacer|Compile|MustCompile|MatchString)$`)
	phrase       = regexp.MustCompile(`[A-Za-z]{2,}(:? [A-Za-z]+)+`)
	scriptSearch = regexp.MustCompile(`(?:\.(?:includes|startsWith|endsWith|indexOf|match|search|split|replace|replaceAll)\(|[=!]== )(/[^/\n]+/|'[^'\n]+')|(/[^/\n]+/)\w*\.(?:test|exec)\(`)
)

// sought returns the expressions that a node compares a text with, or searches it for.
func sought(n ast.Node) (all []ast.Expr) {
	switch n := n.(type) {
	case *ast.BinaryExpr:
		if n.Op == token.EQL || n.Op == token.NEQ {
			return []ast.Expr{n.X, n.Y}
		}
	case *ast.CaseClause:
		return slices.DeleteFunc(slices.Clone(n.List), func(e ast.Expr) bool { return literal(e) == "" })
	}
	if name, call := callee(n); searches.MatchString(name) {
		for i, arg := range call.Args {
			replacement := name == "NewReplacer" && i%2 == 1 || strings.HasPrefix(name, "Replace") && i == 2
			if !replacement {
				all = append(all, arg)
			}
		}
	}
	return all
}

// TestNoRetypedErrors fails if the product searches a text for words that it writes somewhere else. Such code breaks
// silently when the sentence changes. Match a spec.ErrorID instead, or let both places share a constant.
func TestNoRetypedErrors(t *testing.T) {
	all := sources(t)
	named := map[string]ast.Expr{} // by directory and name
	for _, s := range all {
		for n := range ast.Preorder(s.tree) {
			if v, ok := n.(*ast.ValueSpec); ok && len(v.Values) == 1 && literal(v.Values[0]) != "" {
				named[s.dir+"."+v.Names[0].Name] = v.Values[0]
			}
		}
	}
	needles := map[ast.Node]string{} // with their files
	for _, s := range all {
		for n := range ast.Preorder(s.tree) {
			for _, e := range sought(n) {
				for part := range ast.Preorder(e) {
					if name, ok := part.(*ast.Ident); ok && named[s.dir+"."+name.Name] != nil {
						part = named[s.dir+"."+name.Name]
					}
					needles[part] = s.path
				}
			}
		}
	}
	var written strings.Builder
	for _, s := range all {
		for n := range ast.Preorder(s.tree) {
			if text := literal(n); text != "" && needles[n] == "" {
				written.WriteString(text + "\n")
			}
		}
	}
	check := func(path, needle string) {
		for _, words := range phrase.FindAllString(needle, -1) {
			if strings.Contains(written.String(), words) && !slices.Contains(foreignPhrases, words) {
				t.Errorf("%s searches for %q, which is retyped from one of trivet's own texts", path, words)
			}
		}
	}
	for n, path := range needles {
		check(path, literal(n))
	}
	for _, path := range pageScripts(t) {
		for _, m := range scriptSearch.FindAllStringSubmatch(read(t, root+"/"+path), -1) {
			check(path, m[1]+m[2])
		}
	}
}

// pageScripts returns the console's own JavaScript files.
func pageScripts(t *testing.T) (paths []string) {
	t.Helper()
	err := fs.WalkDir(os.DirFS(root), "node/internal/console/page", func(path string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(path, ".js") && !strings.Contains(path, "/vendor/") {
			paths = append(paths, path)
		}
		return err
	})
	if err != nil || len(paths) < 10 {
		t.Fatalf("%d scripts found: %v", len(paths), err)
	}
	return paths
}
