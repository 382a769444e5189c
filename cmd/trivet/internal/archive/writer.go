package archive

import (
	"bytes"
	"context"
	"io"
	"time"

	"github.com/trivetdb/trivet/fsm"
)

const (
	saveEvery = 3 * time.Second
	// heartbeat is how often a metered store gets the marks of time while nothing changes.
	heartbeat = time.Minute
	// A part is stored at once when it has fullPart bytes, and goes on growing while it has fewer than smallPart.
	smallPart = 1 << 20
	fullPart  = 4 << 20
	maxPart   = fullPart + fsm.MaxBlock + 2*readSize
	maxPieces = 100 // of a part that has changes
	saveTime  = time.Minute
)

// A writer collects chunks into parts, and stores them.
type writer struct {
	*archiver
	encoder
	part   chunk
	counts map[bool]int // of its events, by kind
	saved  pieces

	changed int64     // the second of the last change, or a later one
	savedAt time.Time // when it last stored a file
}

// run returns an error if it could not store the last changes.
func (w *writer) run(ctx context.Context) (err error) {
	for tick := time.Tick(saveEvery); err == nil; {
		select {
		case <-tick:
			err = w.tick(ctx)
		case c, ok := <-w.chunks:
			if !ok {
				return w.save(ctx, true)
			}
			err = w.take(ctx, c)
		}
	}
	return err
}

// tick stores what has arrived, unless that can wait for the next heartbeat.
func (w *writer) tick(ctx context.Context) error {
	if !w.idle() || time.Since(w.savedAt) >= heartbeat {
		return w.save(ctx, false)
	}
	w.update(func(p *progress) { p.idle, p.current = true, max(p.current, w.part.time) })
	return nil
}

// idle reports whether a metered store can restore a second after the last change, and after the last base.
func (w *writer) idle() bool {
	p := w.progress()
	return w.Dir.Metered() && p.fresh && w.changed < p.part.time && p.base.time <= p.part.time
}

func (w *writer) take(ctx context.Context, c chunk) error {
	defer w.buffered.Release(c.weight())
	if c.gap || len(c.blocks) > fullPart {
		if err := w.save(ctx, true); err != nil {
			return err
		}
	}
	if c.changes || c.gap {
		w.changed = c.time
	}
	p := &w.part
	if p.blocks == nil {
		p.file, p.blocks, w.counts = c.file, c.blocks, map[bool]int{}
	} else {
		p.time, p.to, p.blocks = c.time, c.to, append(p.blocks, c.blocks...)
	}
	for _, e := range c.events {
		if w.counts[e.Flush]++; w.counts[e.Flush] <= maxEvents {
			p.events, p.flush, p.purge = append(p.events, e), p.flush || e.Flush, p.purge || !e.Flush
		}
	}
	if c.gap || len(p.blocks) >= fullPart { // the keeper waits for a run's first part
		return w.save(ctx, false)
	}
	return nil
}

// save tries until it succeeds or ctx ends. With last, or if the part is large enough, the next chunk begins another.
func (w *writer) save(ctx context.Context, last bool) error {
	idle := w.idle()
	complete := len(w.part.blocks) >= smallPart || len(w.part.events) > 0 || !idle && len(w.saved.files) >= maxPieces
	for pause := time.Second; len(w.saved.rest(w.part).blocks) > 0; pause = min(2*pause, 10*time.Second) {
		if err := w.put(ctx, complete && !idle); err != nil {
			w.Log.Error("cannot store changes; trying again", "err", err)
			w.update(func(s *progress) { s.stuck = true })
			if !sleep(ctx, pause) {
				return err
			}
		}
	}
	if last || complete {
		w.part, w.saved = chunk{}, pieces{}
	}
	return nil
}

// put stores the whole part in place of its pieces. A metered store gets another piece instead, unless it is time to
// merge them and the budget allows that.
func (w *writer) put(ctx context.Context, merge bool) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), saveTime*time.Duration(1+len(w.part.blocks)/fullPart))
	defer cancel()
	if !w.Dir.Metered() || merge && len(w.saved.files) > 0 {
		content, err := w.encode(w.part)
		if err != nil {
			return err
		}
		if !w.Dir.Metered() || w.budget.allows(int64(len(content)), w.saved.size) {
			return w.replace(ctx, content)
		}
	}
	piece := w.saved.rest(w.part)
	content, err := w.encode(piece)
	if err != nil {
		return err
	}
	return w.store(ctx, piece.file, content)
}

func (w *writer) encode(c chunk) ([]byte, error) {
	var content bytes.Buffer
	err := w.write(&content, header{c.name(), c.events}, func(to io.Writer) error {
		_, err := to.Write(c.blocks)
		return err
	})
	return content.Bytes(), err
}

// replace stores the whole part, and deletes its pieces.
func (w *writer) replace(ctx context.Context, content []byte) error {
	old := w.saved
	if err := w.store(ctx, w.part.file, content); err != nil {
		return err
	}
	w.saved = pieces{[]file{w.part.file}, int64(len(content))}
	w.remove(ctx, old)
	return nil
}

// store adds a file that ends where the part does.
func (w *writer) store(ctx context.Context, f file, content []byte) error {
	idle := w.idle()
	if err := w.Dir.Put(ctx, f.name(), content); err != nil {
		return err
	}
	w.savedAt = time.Now()
	w.saved.files = append(w.saved.files, f)
	w.saved.size += int64(len(content))
	w.budget.stored(int64(len(content)))
	w.update(func(s *progress) {
		s.part, s.current = f, f.time
		s.fresh, s.stuck, s.idle = true, false, idle
		if f.gap {
			s.start = f.from
		}
	})
	if w.Ready != nil && w.progress().listed {
		w.Ready()
	}
	return nil
}
