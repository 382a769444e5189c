package cache

import (
	"cmp"
	"maps"
	"slices"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/lua"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// MaxEvaluated is how many scripts of EVAL are cached, the most recently used ones. Those
// of SCRIPT LOAD are kept. It is the same in Redis 7.4.
const MaxEvaluated = 500

// Estimated size of compiled code. A byte of source becomes about ten bytes of code, fifty
// at worst.
const (
	codeOverhead = 2048
	CodePerByte  = 32
)

// MaxBytes bounds the size of all cached scripts, and likewise of all libraries:
// about two megabytes of source each. It applies from level 1 on.
const MaxBytes = 64 << 20

// maxLoaded replaces MaxBytes for the scripts of SCRIPT LOAD from level 6 on. A node still keeps the programs of at most MaxBytes.
const maxLoaded = 4 * MaxBytes

// sourceShare is the part of CodeBytes that a script without its program counts for.
const sourceShare = 8

var errScriptsFull = spec.ErrorID("scripts-full").Reply()

// CodeBytes estimates the size of a script or library.
func CodeBytes(source string) int { return codeOverhead + CodePerByte*len(source) }

// Scripts is the cache for EVALSHA, which is replicated. It says by a counter, not by the
// time, which script was used last: no two uses are equal then.
type Scripts struct {
	BySHA     map[string]script
	Bytes     int                 // of all of them, by CodeBytes
	loaded    int                 // size of those of SCRIPT LOAD
	compiled  int                 // at least the size of those that have a program on this node
	Uses      uint64              // a counter, for script.used
	evaluated map[string]struct{} // the SHA1s of the scripts that may be dropped
}

// Size estimates the memory of the scripts at a level.
func (s *Scripts) Size(at uint64) int {
	if level.ManyScripts.On(at) && s.Bytes > MaxBytes {
		return MaxBytes + (s.Bytes-MaxBytes)/sourceShare
	}
	return s.Bytes
}

// put adds or replaces a script. The caller counts its bytes.
func (s *Scripts) put(sha string, known script) {
	if s.BySHA == nil {
		s.BySHA, s.evaluated = map[string]script{}, map[string]struct{}{}
	}
	s.BySHA[sha] = known
	if known.loaded {
		delete(s.evaluated, sha)
	} else {
		s.evaluated[sha] = struct{}{}
	}
}

// remove is the reverse of put.
func (s *Scripts) remove(sha string) {
	delete(s.BySHA, sha)
	delete(s.evaluated, sha)
}

// A script was loaded or evaluated.
type script struct {
	Body    string
	loaded  bool         // by SCRIPT LOAD
	used    uint64       // Scripts.Uses at the last use
	program *lua.Program // nil after a restore, until the next use
}

// Body returns a script's source.
func (s *Scripts) Body(sha string) (string, bool) {
	known, ok := s.BySHA[sha]
	return known.Body, ok
}

// Compiled reports whether a script is cached, and this node has its program.
func (s *Scripts) Compiled(sha string) bool { return s.BySHA[sha].program != nil }

// FormAt returns how scripts are compiled at a level. Bounded is limits.Budget.Bounded.
func FormAt(at uint64, bounded bool) lua.Form {
	switch {
	case level.Redis8Scripts.On(at):
		return lua.Hoisted
	case bounded:
		return lua.Strict
	}
	return lua.Plain
}

// Compile returns the program of a script by its SHA1. It does not change the cache, since
// reads run concurrently.
func (s *Scripts) Compile(sha, body string, form lua.Form) (*lua.Program, error) {
	if known := s.BySHA[sha]; known.program != nil && known.program.Form() == form {
		return known.program, nil
	}
	return lua.CompileAs(body, form)
}

// Remember returns the program of a script, caches it, and marks it as used. Except for
// the form Plain, MaxBytes applies. Changes are recorded in u.
func (s *Scripts) Remember(u *keyspace.UndoLog, sha, body string, load bool, form lua.Form, at uint64) (*lua.Program, error) {
	known, ok := s.BySHA[sha]
	was, kept := *s, known
	if known.program == nil || known.program.Form() != form {
		var err error
		if known.program, err = lua.CompileAs(body, form); err != nil {
			return nil, err
		}
		s.compiled += CodeBytes(body)
	}
	u.OnUndo(func() {
		s.Bytes, s.loaded, s.Uses = was.Bytes, was.loaded, was.Uses
		if ok {
			s.put(sha, kept)
		} else {
			s.remove(sha)
		}
	})
	if !ok {
		s.Bytes += CodeBytes(body)
	}
	if load && !known.loaded {
		s.loaded += CodeBytes(body)
	}
	s.Uses++
	known.Body, known.used = body, s.Uses
	known.loaded = known.loaded || load
	s.put(sha, known)
	most := MaxBytes
	if level.ManyScripts.On(at) { // those of EVAL always have some room
		most = max(most, s.loaded+MaxBytes/2)
	}
	for len(s.evaluated) > MaxEvaluated || form != lua.Plain && len(s.evaluated) > 0 && s.Bytes > most {
		s.forget(u)
	}
	if s.compiled > MaxBytes && s.Bytes > MaxBytes {
		s.dropPrograms()
	}
	return known.program, nil
}

// dropPrograms keeps only those of the scripts that were used last. The others are compiled again when they are needed,
// as after a restart, which no reply or charge shows.
func (s *Scripts) dropPrograms() {
	newestFirst := func(a, b string) int { return cmp.Compare(s.BySHA[b].used, s.BySHA[a].used) }
	s.compiled = 0
	for _, sha := range slices.SortedFunc(maps.Keys(s.BySHA), newestFirst) {
		switch known := s.BySHA[sha]; {
		case known.program == nil:
		case s.compiled < MaxBytes/2:
			s.compiled += CodeBytes(known.Body)
		default:
			known.program = nil
			s.BySHA[sha] = known
		}
	}
}

// Load caches a script for good, unless those of SCRIPT LOAD take too much.
func (s *Scripts) Load(u *keyspace.UndoLog, sha, body string, form lua.Form, at uint64) (fail resp.Value) {
	most := MaxBytes
	if level.ManyScripts.On(at) {
		most = maxLoaded
	}
	if form != lua.Plain && !s.BySHA[sha].loaded && (s.loaded+CodeBytes(body) > most || CodeBytes(body) > MaxBytes) {
		return errScriptsFull
	}
	if _, err := s.Remember(u, sha, body, true, form, at); err != nil {
		return resp.Err(err.Error())
	}
	return resp.Nil
}

// forget drops the least recently used script of EVAL.
func (s *Scripts) forget(u *keyspace.UndoLog) {
	oldest, at := "", s.Uses+1
	for sha := range s.evaluated {
		if known := s.BySHA[sha]; known.used < at { // no two scripts have the same
			oldest, at = sha, known.used
		}
	}
	gone := s.BySHA[oldest]
	u.OnUndo(func() { s.put(oldest, gone) })
	s.Bytes -= CodeBytes(gone.Body)
	s.remove(oldest)
}

// ForgetSteps returns what a new script is charged for forget.
func (s *Scripts) ForgetSteps(at uint64) int {
	if !level.CheapCode.On(at) {
		return cost.Times(len(s.BySHA), cost.Element)
	}
	return cost.Times(len(s.evaluated), cost.Element)
}

// Clone returns a copy for a frozen view.
func (s *Scripts) Clone() Scripts {
	return Scripts{BySHA: maps.Clone(s.BySHA), Bytes: s.Bytes, loaded: s.loaded, Uses: s.Uses, evaluated: maps.Clone(s.evaluated)}
}

// Len returns the number of scripts.
func (s *Scripts) Len() int { return len(s.BySHA) }

// Used reports whether there is anything to encode.
func (s *Scripts) Used() bool { return s.Uses > 0 }

// Encode writes the scripts by SHA1.
func (s *Scripts) Encode(e *value.Encoder) {
	e.Uvarint(s.Uses)
	e.Uvarint(uint64(len(s.BySHA)))
	for _, sha := range slices.Sorted(maps.Keys(s.BySHA)) {
		known := s.BySHA[sha]
		e.String(known.Body)
		e.Uvarint(known.used)
		if known.loaded {
			e.Byte(1)
		} else {
			e.Byte(0)
		}
	}
}

// Decode reads what Encode wrote.
func (s *Scripts) Decode(d *value.Decoder) {
	if s.Uses > 0 {
		d.Fail("second list of scripts")
	}
	if s.Uses = d.Uvarint(); s.Uses == 0 {
		d.Fail("list of scripts that were never used")
	}
	taken := map[uint64]bool{}
	for n := d.Uvarint(); n > 0 && d.Err == nil; n-- {
		known := script{Body: d.String(), used: d.Uvarint()}
		loaded := d.Byte()
		if known.used == 0 || known.used > s.Uses || taken[known.used] || loaded > 1 {
			d.Fail("script of another time")
		}
		if known.loaded = loaded == 1; known.loaded {
			s.loaded += CodeBytes(known.Body)
		}
		taken[known.used] = true
		s.put(lua.Sum(known.Body), known)
		s.Bytes += CodeBytes(known.Body)
	}
	if len(s.evaluated) > MaxEvaluated || len(s.BySHA) != len(taken) {
		d.Fail("list of scripts that is wrong")
	}
}
