package fsm

import (
	"maps"
	"slices"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/lua"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// maxEvaluated is how many scripts of EVAL are cached, the most recently used ones. Those
// of SCRIPT LOAD are kept. It is the same in Redis 7.4.
const maxEvaluated = 500

// Estimated size of compiled code. A byte of source becomes about ten bytes of code, fifty
// at worst.
const (
	codeOverhead = 2048
	codePerByte  = 32
)

// maxScriptBytes bounds the size of all cached scripts, and likewise of all libraries:
// about two megabytes of source each. It applies from level 1 on.
const maxScriptBytes = 64 << 20

var errScriptsFull = spec.ErrorID("scripts-full").Reply()

// codeBytes estimates the size of a script or library.
func codeBytes(source string) int { return codeOverhead + codePerByte*len(source) }

// scripts is the cache for EVALSHA, which is replicated. It says by a counter, not by the
// time, which script was used last: no two uses are equal then.
type scripts struct {
	bySHA     map[string]script
	bytes     int                 // of all of them, by codeBytes
	loaded    int                 // size of those of SCRIPT LOAD
	uses      uint64              // a counter, for script.used
	evaluated map[string]struct{} // the SHA1s of the scripts that may be dropped
}

// put adds or replaces a script. The caller counts its bytes.
func (s *scripts) put(sha string, known script) {
	if s.bySHA == nil {
		s.bySHA, s.evaluated = map[string]script{}, map[string]struct{}{}
	}
	s.bySHA[sha] = known
	if known.loaded {
		delete(s.evaluated, sha)
	} else {
		s.evaluated[sha] = struct{}{}
	}
}

// remove is the reverse of put.
func (s *scripts) remove(sha string) {
	delete(s.bySHA, sha)
	delete(s.evaluated, sha)
}

// A script was loaded or evaluated.
type script struct {
	body    string
	loaded  bool         // by SCRIPT LOAD
	used    uint64       // scripts.uses at the last use
	program *lua.Program // nil after a restore, until the next use
}

// body returns a script's source.
func (s *scripts) body(sha string) (string, bool) {
	known, ok := s.bySHA[sha]
	return known.body, ok
}

// formAt returns how scripts are compiled at a level. Bounded is Tx.bounded.
func formAt(at uint64, bounded bool) lua.Form {
	switch {
	case level.Redis8Scripts.On(at):
		return lua.Hoisted
	case bounded:
		return lua.Strict
	}
	return lua.Plain
}

func (tx *Tx) scriptForm() lua.Form { return formAt(tx.st.level, tx.Bounded()) }

// compile returns the program of a script by its SHA1. It does not change the cache, since
// reads run concurrently.
func (s *scripts) compile(sha, body string, form lua.Form) (*lua.Program, error) {
	if known := s.bySHA[sha]; known.program != nil && known.program.Form() == form {
		return known.program, nil
	}
	return lua.CompileAs(body, form)
}

// remember returns the program of a script, caches it, and marks it as used. Except for
// the form Plain, maxScriptBytes applies. Changes are recorded in u.
func (s *scripts) remember(u *keyspace.UndoLog, sha, body string, load bool, form lua.Form) (*lua.Program, error) {
	known, ok := s.bySHA[sha]
	was, kept := *s, known
	if known.program == nil || known.program.Form() != form {
		var err error
		if known.program, err = lua.CompileAs(body, form); err != nil {
			return nil, err
		}
	}
	u.OnUndo(func() {
		s.bytes, s.loaded, s.uses = was.bytes, was.loaded, was.uses
		if ok {
			s.put(sha, kept)
		} else {
			s.remove(sha)
		}
	})
	if !ok {
		s.bytes += codeBytes(body)
	}
	if load && !known.loaded {
		s.loaded += codeBytes(body)
	}
	s.uses++
	known.body, known.used = body, s.uses
	known.loaded = known.loaded || load
	s.put(sha, known)
	for len(s.evaluated) > maxEvaluated || form != lua.Plain && len(s.evaluated) > 0 && s.bytes > maxScriptBytes {
		s.forget(u)
	}
	return known.program, nil
}

// load caches a script for good, unless those of SCRIPT LOAD take too much.
func (s *scripts) load(u *keyspace.UndoLog, sha, body string, form lua.Form) (fail resp.Value) {
	if form != lua.Plain && !s.bySHA[sha].loaded && s.loaded+codeBytes(body) > maxScriptBytes {
		return errScriptsFull
	}
	if _, err := s.remember(u, sha, body, true, form); err != nil {
		return resp.Err(err.Error())
	}
	return resp.Nil
}

// forget drops the least recently used script of EVAL.
func (s *scripts) forget(u *keyspace.UndoLog) {
	oldest, at := "", s.uses+1
	for sha := range s.evaluated {
		if known := s.bySHA[sha]; known.used < at { // no two scripts have the same
			oldest, at = sha, known.used
		}
	}
	gone := s.bySHA[oldest]
	u.OnUndo(func() { s.put(oldest, gone) })
	s.bytes -= codeBytes(gone.body)
	s.remove(oldest)
}

// forgetSteps returns what a new script is charged for forget.
func (s *scripts) forgetSteps(at uint64) int {
	if !level.CheapCode.On(at) {
		return cost.Times(len(s.bySHA), cost.Element)
	}
	return cost.Times(len(s.evaluated), cost.Element)
}

// clone returns a copy for a frozen view.
func (s *scripts) clone() scripts {
	return scripts{bySHA: maps.Clone(s.bySHA), bytes: s.bytes, loaded: s.loaded, uses: s.uses, evaluated: maps.Clone(s.evaluated)}
}

func encodeScripts(e *value.Encoder, f *Frozen) {
	s := &f.scripts
	e.Uvarint(s.uses)
	e.Uvarint(uint64(len(s.bySHA)))
	for _, sha := range slices.Sorted(maps.Keys(s.bySHA)) {
		known := s.bySHA[sha]
		e.String(known.body)
		e.Uvarint(known.used)
		if known.loaded {
			e.Byte(1)
		} else {
			e.Byte(0)
		}
	}
}

func decodeScripts(d *value.Decoder, st *State) {
	s := &st.scripts
	if s.uses > 0 {
		d.Fail("second list of scripts")
	}
	if s.uses = d.Uvarint(); s.uses == 0 {
		d.Fail("list of scripts that were never used")
	}
	taken := map[uint64]bool{}
	for n := d.Uvarint(); n > 0 && d.Err == nil; n-- {
		known := script{body: d.String(), used: d.Uvarint()}
		loaded := d.Byte()
		if known.used == 0 || known.used > s.uses || taken[known.used] || loaded > 1 {
			d.Fail("script of another time")
		}
		if known.loaded = loaded == 1; known.loaded {
			s.loaded += codeBytes(known.body)
		}
		taken[known.used] = true
		s.put(lua.Sum(known.body), known)
		s.bytes += codeBytes(known.body)
	}
	if len(s.evaluated) > maxEvaluated || len(s.bySHA) != len(taken) {
		d.Fail("list of scripts that is wrong")
	}
}
