package archive

import (
	"context"
	"io"
	"slices"
	"time"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/cmd/trivet/internal/backupstore"
	"github.com/trivetdb/trivet/node/backup"
)

// recent is how far from the present the newest part is looked for first.
const recent = 10 * time.Minute

// newestPart returns the part after which an archiver goes on, or the zero value. Listing a whole archive can take
// longer than the nodes keep their changes. Names begin with the time, so it lists only the last minutes if it can.
func newestPart(ctx context.Context, dir backupstore.Dir, now time.Time) (file, error) {
	tail, err := openAfter(ctx, dir, now.Add(-recent).UTC().Format(timeLayout))
	if err != nil {
		return file{}, err
	}
	// After the time was set back, an old stream may seem newer. What corrects that can have an earlier name.
	last := tail.newestPart()
	isOther := func(r run) bool { return r[0].stream != last.stream }
	if len(tail.runs) > 0 && last.time <= now.Add(recent).Unix() && !slices.ContainsFunc(tail.runs, isOther) {
		return last, nil
	}
	all, err := Open(ctx, dir)
	if err != nil {
		return file{}, err
	}
	return all.newestPart(), nil
}

func (a *Archive) newestPart() file {
	if len(a.runs) == 0 {
		return file{}
	}
	return a.runs[len(a.runs)-1].last()
}

// A bookmark is a stream that an archiver opens as it starts, and does not read yet. However long the store takes to
// list, the node keeps for it what follows the last part of an archiver that was still running.
type bookmark struct {
	addr   string
	opened chan backup.Feed
	close  context.CancelFunc
}

func openBookmark(ctx context.Context, c *admin.Client) *bookmark {
	ctx, cancel := context.WithCancel(ctx)
	b := &bookmark{addr: c.Addresses[0], opened: make(chan backup.Feed, 1), close: cancel}
	go func() { // the receiver meets the same errors, and reports them
		conn, err := c.Dial(ctx, b.addr)
		if err != nil {
			return
		}
		if feed, err := backup.FetchChanges(conn, "", 0); err == nil {
			b.opened <- feed
		}
	}()
	return b
}

// after returns the stream that follows a part, if the bookmark has it.
func (b *bookmark) after(part file) (feed backup.Feed, ok bool) {
	select {
	case feed = <-b.opened:
	default:
		return feed, false
	}
	if feed.ID != part.stream || feed.Offset > part.to {
		return feed, false
	}
	_, err := io.CopyN(io.Discard, feed, part.to-feed.Offset)
	feed.Offset = part.to
	return feed, err == nil
}
