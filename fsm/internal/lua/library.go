package lua

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// librarySource is the name of a library's code in errors.
const librarySource = "user_function"

// loadBudget is how many steps the code of a library may take to register its functions.
// It is low because that code runs again at each call.
const loadBudget = Budget / 100

// A Library is compiled code that registers functions. It changes only in Prepare.
//
// The code runs again at each call of one of its functions. In Redis it runs once, and a
// function finds its local variables as the last call left them. Here they begin anew at
// each call: a snapshot could not hold them, so nodes would come to differ.
type Library struct {
	Name      string
	Code      string     // the first line included
	Functions []Function // in the order in which they were registered
	// Redis8 is Machine.Redis8 when the library was loaded. Its code always runs with those globals
	// until it has registered its functions, because others could make it register different ones.
	Redis8 bool
	code   code
}

// A Function of a library. Its name is matched in any case.
type Function struct {
	Name        string
	Description string
	Described   bool // Description was given, if only as an empty string
	Flags       Flags
}

// Flags are what a script or a function declares about itself.
type Flags uint8

// The flags that have an effect. The others are accepted.
const (
	NoWrites Flags = 1 << iota
	AllowOOM
)

// flagNames are in the order of their bits, and of Redis's replies.
var flagNames = []string{"no-writes", "allow-oom", "allow-stale", "no-cluster", "allow-cross-slot-keys"}

// Names returns Redis's names of the flags that are set.
func (f Flags) Names() []string {
	names := []string{}
	for i, name := range flagNames {
		if f>>i&1 == 1 {
			names = append(names, name)
		}
	}
	return names
}

// flagOf returns the flag with a name.
func flagOf(name string) (Flags, bool) {
	if i := slices.Index(flagNames, name); i >= 0 {
		return 1 << i, true
	}
	return 0, false
}

// Prepare compiles the library for strict runs or for others, unless it already is. Nobody
// may use the library meanwhile.
func (l *Library) Prepare(strict bool) error {
	if l.code.kept == formOf(strict) && l.code.form != nil {
		return nil
	}
	if err := l.code.keep(formOf(strict)); err != nil {
		return l.wrong(err)
	}
	return nil
}

// wrong returns the client's error for a library that does not compile.
func (l *Library) wrong(err error) error { return fmt.Errorf("ERR Error compiling function: %w", err) }

// Load compiles the code of a library and runs it to learn which functions it registers.
// The error's text is for the client.
func (m *Machine) Load(code string) (*Library, error) {
	l := &Library{Code: code, Redis8: m.Redis8}
	body, err := l.metadata()
	if err != nil {
		return nil, err
	}
	l.code.body, l.code.source = body, librarySource
	strict := m.Meter != nil
	if err := l.Prepare(strict); err != nil {
		return nil, err
	}
	form := l.code.form
	r := m.newRun(form.names, librarySource, nil)
	r.Limit(loadBudget)
	r.budget = r.Left
	r.loading = &registry{scope: environmentOf(l.Redis8).load}
	L := m.begin(r, nil, nil)
	fault := r.chunk(L, form.proto)
	timeout := r.Left < 0
	if r.Left = max(r.Left, 0); strict { // a load that times out does not exhaust the command
		r.Give()
	}
	switch {
	case r.broken != nil:
		panic(r.broken)
	case timeout:
		return nil, errors.New("ERR Error registering functions: ERR FUNCTION LOAD timeout")
	case fault != nil:
		return nil, errors.New(status("ERR Error registering functions: " + r.errorText(fault)))
	}
	m.end(r, L)
	if l.Functions = r.loading.functions; len(l.Functions) == 0 {
		return nil, errors.New("ERR No functions registered")
	}
	return l, nil
}

const errLibraryName = "ERR Library names can only contain letters, numbers, or underscores(_) and must be at least one character long"

// metadata parses the first line, such as "#!lua name=mylib", and returns the code with an
// empty line in its place, so that errors have the right line numbers.
func (l *Library) metadata() (body string, err error) {
	if !strings.HasPrefix(l.Code, "#!") {
		return "", errors.New("ERR Missing library metadata")
	}
	line, rest, found := strings.Cut(l.Code, "\n")
	words, ok := splitWords(line)
	if !found || !ok {
		return "", errors.New("ERR Invalid library metadata")
	}
	named := false
	for _, word := range words[1:] {
		const key = "name="
		switch {
		case len(word) < len(key) || !strings.EqualFold(word[:len(key)], key):
			return "", fmt.Errorf("ERR Invalid metadata value given: %s", status(word))
		case named:
			return "", errors.New("ERR Invalid metadata value, name argument was given multiple times")
		}
		l.Name, named = word[len(key):], true
	}
	switch engine := words[0][len("#!"):]; {
	case !named:
		return "", errors.New("ERR Library name was not given")
	case !goodName(l.Name):
		return "", errors.New(errLibraryName)
	case !strings.EqualFold(engine, "lua"):
		return "", fmt.Errorf("ERR Engine '%s' not found", status(engine))
	}
	return "\n" + rest, nil
}

// goodName reports whether a library or a function may have this name.
func goodName(name string) bool {
	for _, c := range []byte(name) {
		if c != '_' && (c < '0' || c > '9') && (c < 'A' || c > 'Z') && (c < 'a' || c > 'z') {
			return false
		}
	}
	return name != ""
}

// splitWords splits a line at white space. Words may have quotes, which must be closed at the
// end of a word.
func splitWords(line string) (words []string, ok bool) {
	const space = " \t\r\v\f"
	for line = strings.TrimLeft(line, space); line != ""; line = strings.TrimLeft(line, space) {
		var word strings.Builder
		for line != "" && !strings.ContainsRune(space, rune(line[0])) {
			quote := line[0]
			if quote != '"' && quote != '\'' {
				word.WriteByte(quote)
				line = line[1:]
				continue
			}
			inside, rest, closed := strings.Cut(line[1:], string(quote))
			if !closed || rest != "" && !strings.ContainsRune(space, rune(rest[0])) {
				return nil, false
			}
			word.WriteString(inside)
			line = rest
		}
		words = append(words, word.String())
	}
	return words, len(words) > 0
}
