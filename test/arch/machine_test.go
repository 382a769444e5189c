package arch

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const inner = "fsm/internal/"

// in returns packages below fsm/internal.
func in(names ...string) (packages []string) {
	for _, name := range names {
		packages = append(packages, inner+name)
	}
	return packages
}

var (
	// values know nothing of the state.
	values = []string{"fsm/cost", "fsm/glob", "fsm/layout", "fsm/num", "fsm/value", "resp"}
	// core is what every command may use.
	core = slices.Concat(values, []string{"fsm/rdb", "fsm/spec"}, in("errs", "exec", "keyspace", "level", "limits", "notify", "replication", "settings"))
	// shared is what every family may use.
	shared = slices.Concat(core, in("commands/blocking", "commands/elements", "commands/payload", "commands/rewrite", "commands/syntax"))
)

// machineArrows are those within the state machine, from the bottom up.
var machineArrows = []arrow{
	{in("level"), nil},
	{in("errs"), []string{"resp"}},
	{in("notify"), in("level")},
	{in("keyspace"), slices.Concat(values, in("level"))},
	{in("settings"), slices.Concat(values, in("keyspace", "level", "notify"))},
	{in("replication"), slices.Concat(values, []string{"fsm/acl"}, in("keyspace", "level", "notify"))},
	{in("limits", "script/cache"), slices.Concat(values, []string{"fsm/internal/lua", "fsm/spec"}, in("errs", "keyspace", "level", "settings"))},
	{in("quota"), slices.Concat(values, []string{"fsm/spec"}, in("keyspace", "limits", "settings"))},
	{in("level5"), slices.Concat(values, []string{"fsm/spec"}, in("keyspace", "level", "limits", "quota", "settings"))},
	{in("exec"), slices.Concat(core, []string{"fsm/acl", "fsm/internal/lua"}, in("level5", "quota", "script/cache"))},
	{in("jobs", "commands/syntax"), core},
	{in("expiry"), slices.Concat(core, in("jobs"))},
	{in("commands/blocking", "commands/elements", "commands/payload"), slices.Concat(core, in("commands/syntax"))},
	{in("commands/rewrite"), slices.Concat(core, in("commands/payload"))},
	{in("commands/str", "commands/list", "commands/hash", "commands/set", "commands/zset", "commands/stream", "commands/transaction"), shared},
	{in("commands/admin"), slices.Concat(shared, []string{"fsm/acl"})},
	{in("commands/geo"), slices.Concat(shared, []string{"fsm/internal/geo"}, in("commands/zset"))},
	{in("commands/queue"), slices.Concat(shared, in("commands/list", "jobs"))},
	{in("commands/keys"), slices.Concat(shared, in("commands/hash", "commands/str", "commands/stream"))},
	{in("commands/simpledb"), slices.Concat(shared, in("commands/hash", "commands/keys", "commands/list", "commands/set", "commands/str"))},
	{in("script"), slices.Concat(shared, []string{"fsm/acl", "fsm/internal/lua"}, in("script/cache"))},
	{in("fsmtest"), []string{"fsm", "fsm/...", "resp", "test/random", "test/transcript"}}, // for tests alone
	{in("link"), slices.Concat(shared, []string{"fsm/acl"}, in("commands/keys", "jobs", "script/cache"))},
}

// testsMayImport reports whether the tests of a part of the state machine may import a package that the part must not.
// They may use any of it, so that a command's test can run on a whole State. Those of the two parts that all commands
// rest on must do without.
func testsMayImport(dir, to string) bool {
	return matches([]string{"fsm", inner + "..."}, dir) && !slices.Contains(in("keyspace", "limits"), dir) &&
		matches([]string{"fsm", "fsm/...", "resp"}, to)
}

// TestStore keeps the commands on data from all that Tx.Store has besides the keys.
func TestStore(t *testing.T) {
	mayReach := in("expiry", "fsmtest", "link", "script", "commands/admin", "commands/transaction")
	reaches := map[string]bool{}
	for _, f := range files(t) {
		if f.test || !strings.HasPrefix(f.dir, inner) {
			continue
		}
		positions := token.NewFileSet()
		parsed, err := parser.ParseFile(positions, filepath.Join(root, f.path), nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		for n := range ast.Preorder(parsed) {
			if s, ok := n.(*ast.SelectorExpr); ok && s.Sel.Name == "Store" && f.dir != inner+"keyspace" { // that has a cold store
				if reaches[f.dir] = true; !slices.Contains(mayReach, f.dir) {
					t.Errorf("%s:%d: use the methods of Tx, and not its Store", f.path, positions.Position(s.Pos()).Line)
				}
			}
		}
	}
	for _, dir := range mayReach {
		if !reaches[dir] {
			t.Errorf("%s no longer needs the Store", dir)
		}
	}
}
