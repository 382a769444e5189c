package lua

import (
	lua "github.com/yuin/gopher-lua"

	"github.com/trivetdb/trivet/fsm/internal/lua/native"
)

// When Lua calls Lua, gopher-lua stays in one loop of Go, and a call takes some hundred bytes.
// Metamethods, iterators and callbacks start another loop, on Go's stack, of which there must
// be no more than a few thousand. Only a walk over the stack of calls tells them apart, so a
// deep run does that now and then, and pays for it.

const (
	// depthEvery is how many instructions pass between two checks of the depth, and so how
	// many calls may begin or end unseen.
	depthEvery = 256
	// walkEvery is how many calls deeper the first thread may get between two walks.
	walkEvery = 1024
	walkCost  = 10 // steps for each call that a walk passes
	// maxFromGo is how many calls a walk may find on Go's stack: half of what a thread may
	// have, as each callback comes with the call of a library function.
	maxFromGo = threadFrames / 2
	// plainFrames is how many calls from Lua to Lua count as one on Go's stack.
	plainFrames = 8
)

// depths is what a deep run knows about its first thread.
type depths struct {
	deep     bool
	first    *lua.LState
	unlooked int // instructions since the last check
	lowest   int // the least depth that a check found since the last walk
	nextWalk int // the depth at which the next walk is due
	walked   int // calls that were walked over and are still there
	fromGo   int // how many of those are on Go's stack
}

// tooDeep reports whether too many calls of the first thread are on Go's stack. It checks
// only while that thread runs.
func (r *run) tooDeep() bool {
	if r.unlooked++; r.unlooked < depthEvery || r.first.G.CurrentThread != r.first {
		return false
	}
	r.unlooked = 0
	n := native.Frames(r.first)
	r.lowest = min(r.lowest, n)
	if n < r.nextWalk {
		r.nextWalk = max(threadFrames, min(r.nextWalk, n+walkEvery))
		return false
	}
	if r.lowest < r.walked+depthEvery {
		r.walked, r.fromGo = 0, 0
	}
	r.Use((n - r.walked) * walkCost)
	settled := n - depthEvery
	r.fromGo += native.CallsFromGo(r.first, r.walked, settled)
	r.walked, r.lowest, r.nextWalk = settled, n, n+walkEvery
	return r.fromGo+native.CallsFromGo(r.first, settled, n) >= maxFromGo
}

// framesOf returns how many calls of a thread count towards maxFrames.
func (r *run) framesOf(L *lua.LState) int {
	n := native.Frames(L)
	if n <= threadFrames {
		return n
	}
	return min(n, r.fromGo+walkEvery+n/plainFrames)
}
