package arch

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// knowLibraries are the packages that may know how a library stores its jobs.
var knowLibraries = []string{"node/queues", "node/queues/...", inner + "level5", inner + "fsmtest", "test/..."}

// sampleJobs is the file in which the demo acts as a library.
const sampleJobs = "cmd/trivet/internal/demo/samples.go"

const libraryNames = `(arq|asynq|bee ?queue|bull|bull ?mq|celery|dramatiq|huey|kombu|laravel|rq|saq|sidekiq|streaq|taskiq)`

var (
	// libraryKey matches a key that starts with a library's name, and the parts of other keys.
	libraryKey = regexp.MustCompile(`(^|[^a-z])(` + libraryNames + `|bq)(:|\\?[._-][a-z])` +
		`|:(wait|waiting|paused|prioritized|active|delayed|reserved|notify|meta|lock|logs|events|marker|health-check)\b` +
		`|\bqueues?:($|[^ ])|\.(msgs|DQ|XQ|pidbox)\b|^unacked|__heartbeats__|\x06\x16`)
	// payloadPart matches the name of a field, as a search of JSON would have it.
	payloadPart = regexp.MustCompile(`^\{?"\w+": ?("|true)?$`)
	libraryName = regexp.MustCompile(`(?i)\b` + libraryNames + `\b`)
	camelCase   = regexp.MustCompile(`([a-z0-9])([A-Z])|([A-Z])([A-Z][a-z])`)
)

// helpExamples are the keys that help texts show, apart from the field Example of a command.
var helpExamples = map[string]string{
	"node/flags.go": "bull:*=5000/64mb",
}

// libraryKnowledge returns the identifiers and strings of a file that name a library's keys or search a payload. Only the
// command line may mention a library, since it gives advice on the queues that package queues has found.
func libraryKnowledge(path string, f *ast.File) (found []ast.Node) {
	mayMention := strings.HasPrefix(path, "cmd/")
	ast.Inspect(f, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.ImportSpec:
			return false
		case *ast.KeyValueExpr:
			field, ok := n.Key.(*ast.Ident)
			return !ok || field.Name != "Example" || !mayMention
		case *ast.Ident:
			if libraryName.MatchString(camelCase.ReplaceAllString(n.Name, "$1$3 $2$4")) {
				found = append(found, n)
			}
		case *ast.BasicLit:
			text, _ := strconv.Unquote(n.Value)
			text = strings.ReplaceAll(text, helpExamples[path], "")
			if libraryKey.MatchString(text) || payloadPart.MatchString(text) || !mayMention && libraryName.MatchString(text) {
				found = append(found, n)
			}
		}
		return true
	})
	return found
}

// TestOnlyQueuesKnowLibraries keeps key names and payloads out of the server and the state machine.
func TestOnlyQueuesKnowLibraries(t *testing.T) {
	for _, f := range files(t) {
		if f.test || matches(knowLibraries, f.dir) || f.path == sampleJobs {
			continue
		}
		positions := token.NewFileSet()
		parsed, err := parser.ParseFile(positions, filepath.Join(root, f.path), nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		for _, n := range libraryKnowledge(f.path, parsed) {
			t.Errorf("%s:%d: only node/queues may know a library, its keys or its payloads", f.path, positions.Position(n.Pos()).Line)
		}
	}
}

func TestLibraryKnowledge(t *testing.T) {
	const server, cli = "node/server/a.go", "cmd/trivet/a.go"
	for _, c := range []struct {
		path, code string
		found      bool
	}{
		{server, `"huey.redis."`, true}, {cli, `"rq:queue:"`, true}, {cli, "`_kombu\\.binding`", true}, {server, `":lock"`, true},
		{server, `".msgs"`, true}, {server, `"queues:"`, true}, {server, "`\"jid\":\"`", true}, {server, "`\"parent_id\": `", true},
		{server, `isLaravelPush`, true}, {cli, `isRQJob`, true}, {server, `"Sidekiq"`, true},
		{cli, `"Sidekiq"`, false}, {server, `"read queue: %w"`, false}, {server, `bulletin`, false},
		{cli, `Command{Example: "trivet peek bull:mail"}`, false}, {cli, `Command{Use: "bull:mail"}`, true},
		{"node/flags.go", `"such as bull:*=5000/64mb"`, false}, {"node/flags.go", `"bull:mail"`, true},
	} {
		parsed, err := parser.ParseFile(token.NewFileSet(), "", "package p; var _ = "+c.code, 0)
		if err != nil {
			t.Fatal(err)
		}
		if found := libraryKnowledge(c.path, parsed) != nil; found != c.found {
			t.Errorf("%s in %s: found %v", c.code, c.path, found)
		}
	}
}
