package fsm

import (
	"github.com/trivetdb/trivet/fsm/internal/script"
	"github.com/trivetdb/trivet/fsm/internal/script/cache"
	"github.com/trivetdb/trivet/resp"
)

// This file has what the tests in package fsm_test need of the inside.

const (
	EntryFormat      = entryFormat
	EntryHeader      = entryHeader
	HashChunk        = hashChunk
	LargeRoom        = largeRoom
	LevelFormat      = levelFormat
	MaxLargePause    = maxLargePause
	MaxLoadPause     = maxLoadPause
	MaxWindowEntries = maxWindowEntries
	PrefetchFrom     = prefetchFrom
	StateFormat      = stateFormat
	StateMagic       = stateMagic
)

var (
	Castagnoli        = castagnoli
	CatchStorageFault = catchStorageFault
	ErrFault          = errFault.at(NewestLevel)
	ErrLargeBytes     = errLargeBytes.at(NewestLevel)
	ErrLargeGone      = errLargeGone.at(NewestLevel)
	ErrLargeNested    = errLargeNested
	ErrLoadParts      = errLoadParts.at(NewestLevel)
	RunRead           = runRead
)

// Steps returns what the last entry was charged.
func (s *State) Steps() int { return s.steps }

func (s *State) ResetSteps() { s.steps = 0 }

func (s *State) EndWindow() { s.window.end(s) }

// WindowLen returns how many entries share the savepoint.
func (s *State) WindowLen() int { return len(s.window.entries) }

func (s *State) Prefetch(body []byte) { s.prefetch(body) }

// Guard runs a write in a context of the caller's.
func (s *State) Guard(tx *Tx, c *Command, args [][]byte, reply *resp.Value) (why any, err error) {
	s.argv, s.typed = args, nil
	return s.guard(tx, c, reply)
}

// KeepScripts caches the scripts of encoded commands, and runs none.
func (s *State) KeepScripts(encoded []byte) {
	for d, keeper := (decoder{b: encoded}), script.NewKeeper(&s.store); len(d.b) > 0; {
		s.arguments(&d)
		keeper.Keep(s.argv)
	}
}

// WithoutTraces returns the view without its index, origins, scripts and unfinished large writes.
func (f *Frozen) WithoutTraces() *Frozen {
	g := *f
	g.keys.Index, g.origins, g.scripts, g.fields.Large = 0, nil, cache.Scripts{}, nil
	return &g
}
