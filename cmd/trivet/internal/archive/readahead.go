package archive

import (
	"context"
	"sync"
)

// partsAhead is how many small parts are read at once. A quiet cluster has thousands, and each costs a round trip.
const partsAhead = 16

// A readAhead has the parts that are being read before they are needed.
type readAhead map[file]func() ([]byte, error)

// readFirst returns the blocks of the first of some parts, and begins to read the small ones among the next.
func (a *Archive) readFirst(ctx context.Context, parts run) ([]byte, error) {
	for i, part := range parts[:min(len(parts), partsAhead)] {
		if a.ahead[part] != nil || i > 0 && part.to-part.from >= smallPart {
			continue
		}
		read := sync.OnceValues(func() ([]byte, error) {
			blocks, _, err := a.readPart(ctx, part)
			return blocks, err
		})
		a.ahead[part] = read
		go read()
	}
	defer delete(a.ahead, parts[0])
	return a.ahead[parts[0]]()
}
