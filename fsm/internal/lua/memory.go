package lua

import (
	lua "github.com/yuin/gopher-lua"

	"github.com/trivetdb/trivet/fsm/internal/lua/native"
)

// A run whose meter renews can take far more steps than it could allocate memory for. Most of what
// such a run allocates is garbage at once, so the meter's source asks what it still holds.

// Estimated size of code that load has compiled.
const (
	loadedOverhead = 2048
	loadedPerByte  = 32
)

// Held returns an estimate of the memory that the running script holds, in bytes, and how many
// values it has visited for that. It is the same on all nodes, and 0 if no script runs.
//
// Strings that commands return share their bytes with the stored data. They cannot be told from
// the script's own, so strings count no more than the script has ever paid for making.
func (m *Machine) Held() (bytes, values int) {
	r := m.running
	if r == nil {
		return 0, 0
	}
	r.Arena.Disown()
	var h native.Heap
	h.Add(r.first)
	h.Add(r.globals)
	for _, th := range r.threads.idle {
		h.Add(th)
	}
	for th, f := range r.threads.started {
		h.Add(th)
		h.Add(f)
	}
	addKeys(&h, r.threads.callers)
	addKeys(&h, r.ids)
	addKeys(&h, r.metas)
	addKeys(&h, r.unclosed)
	return h.Bytes + min(h.Text, native.BytesPerStep*r.Made+r.copied) + r.unseen, h.Values
}

// Unshare sets Unshared while a script runs, which has got so many bytes of strings from the host so far.
func (m *Machine) Unshare(bytes int) {
	m.Unshared = true
	m.running.copies, m.running.copied = true, bytes
}

// Building returns the memory that running library functions may have allocated, and that Held does
// not count yet.
func (m *Machine) Building() int {
	if m.running == nil {
		return 0
	}
	return native.BytesPerStep * m.running.Pending
}

func addKeys[K comparable, V any](h *native.Heap, all map[K]V) {
	for k := range all {
		h.Add(k)
	}
}

// noteArguments counts the copies of a script's arguments among the strings that it has made.
func (r *run) noteArguments(lists ...[][]byte) {
	for _, list := range lists {
		for _, arg := range list {
			r.Made += len(arg) / native.BytesPerStep
		}
	}
}

// keeping has Held find the strings that a function written in Go keeps in its closure. Such a
// function does not use its environment.
func (c call) keeping(f *lua.LFunction, a, b string) *lua.LFunction {
	if len(a)+len(b) > native.ShortString && c.Measured() {
		f.Env = native.NewTable(2, 0)
		f.Env.Append(lua.LString(a))
		f.Env.Append(lua.LString(b))
	}
	return f
}
