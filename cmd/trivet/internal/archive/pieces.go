package archive

import (
	"context"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
)

// maxUploads is how many times its own size an archive may upload to a metered store, which may keep all of that.
const maxUploads = 3

// An uploadBudget counts the bytes that may still be uploaded and deleted again. Its methods may be called concurrently.
type uploadBudget struct{ left atomic.Int64 }

// stored counts a file of so many bytes.
func (b *uploadBudget) stored(size int64) { b.left.Add((maxUploads - 1) * size) }

// deleted counts files that another has replaced.
func (b *uploadBudget) deleted(size int64) { b.left.Add(-maxUploads * size) }

// allows reports whether a file of one size may replace files of another.
func (b *uploadBudget) allows(merged, replaced int64) bool {
	return b.left.Load()+(maxUploads-1)*merged >= maxUploads*replaced
}

// pieces are the stored files that together hold the start of a growing part.
type pieces struct {
	files []file
	size  int64 // in the store
}

// rest returns what the pieces lack of a part. Events end a part, so the pieces have none.
func (p pieces) rest(part chunk) chunk {
	if len(p.files) == 0 {
		return part
	}
	end := p.files[len(p.files)-1].to
	part.blocks = part.blocks[end-part.from:]
	part.from, part.gap = end, false
	return part
}

// remove deletes pieces that were merged. The keeper deletes those that stay.
func (a *archiver) remove(ctx context.Context, merged pieces) {
	const patience, atOnce = 10 * time.Second, 8
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	var removals errgroup.Group
	removals.SetLimit(atOnce)
	for _, f := range merged.files {
		removals.Go(func() error { return a.Dir.Remove(ctx, f.name()) })
	}
	_ = removals.Wait()
	a.budget.deleted(merged.size)
}
