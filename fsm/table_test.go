package fsm_test

import (
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

func TestTable(t *testing.T) {
	for _, c := range fsm.Commands() {
		if fsm.Lookup(c.Name) != c {
			t.Errorf("%s is not found", c.Name)
		}
	}
	for _, row := range spec.All() {
		if row.Flags&spec.Local == 0 && fsm.Lookup(row.Name) == nil {
			t.Errorf("%s has a row and no function: add it to the code of its family", row.Name)
		}
	}
	if fsm.Lookup("NOVEL") != nil || fsm.Lookup("get") != nil {
		t.Error("what is not in the table is found")
	}
	if c := fsm.Lookup(spec.ClassicName("GET")); c == nil || c.FullName() != "get" {
		t.Error("the classic GET is not found, or has another name")
	}
}

// Every row, with as few arguments as it takes, must not panic.
func TestFewestArguments(t *testing.T) {
	for _, c := range fsm.Commands() {
		args := [][]byte{[]byte(c.Name)}
		for len(args) < max(c.Arity, -c.Arity) {
			args = append(args, nil)
		}
		fsmtest.New(t).Write(0, 0, c, args, nil)
	}
}

// Nothing here may depend on the clock, chance or the world. test/arch knows which
// packages of this module may be imported.
func TestImports(t *testing.T) {
	allowed := []string{
		"bufio", "bytes", "cmp", "container/heap", "crypto/sha256", "encoding/binary", "errors", "fmt", "hash", "hash/crc32", "runtime/debug",
		"io", "iter", "maps", "math", "math/big", "math/bits", "slices", "sort", "strconv", "strings",
		"github.com/cespare/xxhash/v2", "github.com/zeebo/xxh3",
	}
	var files []string
	err := filepath.WalkDir(".", func(name string, d fs.DirEntry, err error) error {
		if name == filepath.Join("internal", "lua") { // test/arch has its rules
			return fs.SkipDir
		}
		if strings.HasSuffix(name, ".go") && (name == d.Name() || strings.HasPrefix(name, "internal")) {
			files = append(files, name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range files {
		if strings.HasSuffix(name, "_test.go") || filepath.Base(filepath.Dir(name)) == "fsmtest" {
			continue
		}
		f, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ImportsOnly)
		if err != nil {
			t.Fatal(err)
		}
		for _, imp := range f.Imports {
			if path, _ := strconv.Unquote(imp.Path.Value); !slices.Contains(allowed, path) && !strings.HasPrefix(path, "github.com/trivetdb/trivet/") {
				t.Errorf("%s imports %s", name, path)
			}
		}
	}
}

// Parse is as strict as Redis.
func TestParseInt(t *testing.T) {
	for text, want := range map[string]int64{
		"0": 0, "1": 1, "-1": -1, "9223372036854775807": 1<<63 - 1, "-9223372036854775808": -1 << 63,
	} {
		if n, ok := num.Parse([]byte(text)); !ok || n != want {
			t.Errorf("%q: got %d, %v", text, n, ok)
		}
	}
	for _, text := range []string{
		"", "-", "+1", "01", "-0", "-01", " 1", "1 ", "1.0", "0x1", "a", "--1",
		"9223372036854775808", "-9223372036854775809", "18446744073709551615",
		"18446744073709551616", "99999999999999999999", "184467440737095516160",
	} {
		if n, ok := num.Parse([]byte(text)); ok {
			t.Errorf("%q was read as %d", text, n)
		}
	}
}

func TestErrorsAreRedis(t *testing.T) {
	if v := errs.Arity("get"); v.Kind != resp.Error || v.Str != "ERR wrong number of arguments for 'get' command" {
		t.Errorf("got %v", v)
	}
}
