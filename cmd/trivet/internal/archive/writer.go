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
	// A part is stored at once when it has fullPart bytes, and goes on growing while it has fewer than smallPart.
	smallPart = 1 << 20
	fullPart  = 4 << 20
	maxPart   = fullPart + fsm.MaxBlock + 2*readSize
	saveTime  = time.Minute
)

// A writer collects chunks into parts, and stores them.
type writer struct {
	*archiver
	encoder
	part   chunk
	counts map[bool]int // of its events, by kind
	saved  file         // its last version in the archive
}

// run returns an error if it could not store the last changes.
func (w *writer) run(ctx context.Context) (err error) {
	for tick := time.Tick(saveEvery); err == nil; {
		select {
		case <-tick:
			err = w.save(ctx, false)
		case c, ok := <-w.chunks:
			if !ok {
				return w.save(ctx, true)
			}
			err = w.take(ctx, c)
		}
	}
	return err
}

func (w *writer) take(ctx context.Context, c chunk) error {
	defer w.buffered.Release(c.weight())
	if c.gap || len(c.blocks) > fullPart {
		if err := w.save(ctx, true); err != nil {
			return err
		}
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
	for pause := time.Second; w.part.file != w.saved; pause = min(2*pause, 10*time.Second) {
		if err := w.put(ctx); err != nil {
			w.Log.Error("cannot store changes; trying again", "err", err)
			w.update(func(s *progress) { s.stuck = true })
			if !sleep(ctx, pause) {
				return err
			}
		}
	}
	if last || len(w.part.blocks) >= smallPart || len(w.part.events) > 0 {
		w.part, w.saved = chunk{}, file{}
	}
	return nil
}

func (w *writer) put(ctx context.Context) error {
	p := &w.part
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), saveTime*time.Duration(1+len(p.blocks)/fullPart))
	defer cancel()
	var content bytes.Buffer
	err := w.write(&content, header{p.name(), p.events}, func(to io.Writer) error {
		_, err := to.Write(p.blocks)
		return err
	})
	if err == nil {
		err = w.Dir.Put(ctx, p.name(), content.Bytes())
	}
	if err != nil {
		return err
	}
	if w.saved != (file{}) {
		_ = w.Dir.Remove(ctx, w.saved.name()) // or else the keeper does
	}
	w.saved = p.file
	w.update(func(s *progress) {
		if s.part, s.fresh, s.stuck = p.file, true, false; p.gap {
			s.start = p.from
		}
	})
	return nil
}
