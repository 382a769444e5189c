package value

// A Past stands for an old version of a large hash, set or sorted set, for an undo log.
//
// The old version itself would do, but each change copies a leaf of some dozen elements, so scattered changes soon
// have the whole container in memory twice. CatchUp replaces it by the present version and the elements that differ.
type Past struct {
	base   Container // is this Past's own, and shares its nodes with some version
	trails [2]trail
}

// A trail follows one part of a container through its clones.
type trail struct {
	base    part
	now     part     // that was changed last; nil if none was since CatchUp
	back    []func() // each takes base to the version before
	changed func()

	sweeping, swept []swept // have left the scores but not the order: of now, and of base
}

// A part is a Dict or a SortedSet.
type part interface {
	state() (epoch *uint64, t *tracked)
	// become makes the part a copy of a later version. The result reverts that; it is nil if nothing was done.
	become(later part) (back func())
}

// tracked is what a part knows of its changes.
type tracked struct {
	trail *trail // nil in a clone
	puts  int    // see TakePuts
}

// note follows each change of p, once p is whole again but for a sweep.
func (t *tracked) note(p part) {
	if t.trail != nil && t.trail.changed != nil {
		t.trail.now = p
		t.trail.changed()
	}
}

// partsOf returns the parts of a container, then nil.
func partsOf(c any) [2]part {
	switch c := c.(type) {
	case *Hash:
		return [2]part{&c.Dict}
	case *ExpiringHash:
		return [2]part{&c.Dict, &c.Due}
	case *Set:
		return [2]part{&c.Dict}
	case *SortedSet:
		return [2]part{c}
	}
	return [2]part{}
}

// eachPart calls f with the state of each part of c.
func eachPart(c any, f func(i int, epoch *uint64, t *tracked)) {
	for i, p := range partsOf(c) {
		if p != nil {
			epoch, t := p.state()
			f(i, epoch, t)
		}
	}
}

// NewPast returns the Past of a clone that has not changed yet. Each change of it then calls changed.
func NewPast(clone Container, changed func()) *Past {
	p := &Past{base: clone.Clone(0)}
	parts := partsOf(p.base)
	eachPart(clone, func(i int, _ *uint64, t *tracked) {
		p.trails[i] = trail{base: parts[i], changed: changed}
		t.trail = &p.trails[i]
	})
	return p
}

// Follow hands the Past of a container, if it has one, on to the clone that replaces it.
func Follow(c, clone any) {
	parts := partsOf(clone)
	eachPart(c, func(i int, _ *uint64, from *tracked) {
		_, to := parts[i].state()
		to.trail = from.trail
	})
}

// Renew moves c to a later epoch, in which it copies what it changes. It ignores all but hashes, sets and sorted sets.
func Renew(c any, to uint64) { eachPart(c, func(_ int, epoch *uint64, _ *tracked) { *epoch = to }) }

// TakePuts returns how often an element of a large container was added or replaced since the last call.
func TakePuts(c any) (n int) {
	eachPart(c, func(_ int, _ *uint64, t *tracked) { n, t.puts = n+t.puts, 0 })
	return n
}

// CatchUp lets go of the nodes that the present version has replaced. It shares the others from then on, so
// that version needs a new epoch before it changes again.
func (p *Past) CatchUp() {
	for i := range p.trails {
		t := &p.trails[i]
		if t.now == nil {
			continue
		}
		if _, now := t.now.state(); now.trail == t { // or it was rebuilt, and shares nothing
			if back := t.base.become(t.now); back != nil {
				t.back, t.swept = append(t.back, back), t.sweeping
			}
		}
		t.now = nil
	}
}

// Restore returns the old version, and releases p. No node may have the epoch yet.
func (p *Past) Restore(epoch uint64) Container {
	defer p.Release()
	Renew(p.base, epoch)
	for i := range p.trails {
		t := &p.trails[i]
		t.now = nil
		t.unsweep()
		for last := len(t.back) - 1; last >= 0; last-- {
			t.back[last]()
			t.back[last] = nil
		}
	}
	return p.base
}

// Release frees what p holds, although containers still point to it.
func (p *Past) Release() { *p = Past{} }

func (d *Dict[V]) state() (*uint64, *tracked) { return &d.epoch, &d.tracked }

func (d *Dict[V]) become(later part) func() {
	now := later.(*Dict[V])
	if d.root == nil {
		return nil
	}
	diff := differences(d.root, now.root)
	*d = now.copy(0)
	return func() {
		for _, e := range diff.added {
			d.Remove(e.Key)
		}
		for _, e := range diff.gone {
			d.put(e)
		}
	}
}

func (z *SortedSet) state() (*uint64, *tracked) { return &z.epoch, &z.tracked }

func (z *SortedSet) become(later part) func() {
	now := later.(*SortedSet)
	if z.isFlat() || now.isFlat() {
		return nil
	}
	diff := differences(z.scores, now.scores)
	*z = now.copy(0)
	drop := func(member string) {
		if score, ok := z.Score(member); ok {
			z.Remove(Item{score, member})
		}
	}
	return func() {
		for _, e := range diff.added {
			drop(e.key())
		}
		for _, e := range diff.gone {
			drop(e.key())
			z.insert(ranked{e.Val, e.Key, e.cold}, e.hash, false)
		}
	}
}
