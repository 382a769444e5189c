package place

import (
	"slices"
	"time"

	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// earliestDate is the lowest score that is taken for a time.
const earliestDate = 1e9

// Unexpired narrows a NewestFirst place whose scores are the Unix times at which its jobs expire. It leaves out those
// that have expired, which their library removes only now and then.
func (p Place) Unexpired() Place {
	all := p[0]
	p[0].Count = func(c *wire.Client) (int64, error) {
		total, err := all.Count(c)
		if err != nil || total == 0 {
			return 0, err
		}
		expired, err := c.Integer("ZCOUNT", all.Key, int64(earliestDate), time.Now().Unix())
		if err != nil && !wire.WrongType(err) {
			return 0, err
		}
		return max(total-expired, 0), nil
	}
	p[0].Read = func(c *wire.Client, from Position, n int, reversed bool) ([]Element, error) {
		now := time.Now().Unix()
		expired := func(e Element) bool { return e.At >= earliestDate && e.At <= float64(now) }
		for {
			page, err := all.Read(c, from, n, reversed)
			if err != nil || len(page) == 0 {
				return nil, err
			}
			last := page[len(page)-1].After.Index
			page = slices.DeleteFunc(page, expired)
			if len(page) > 0 {
				return page, nil
			}
			count := []any{"ZCOUNT", all.Key, int64(earliestDate), "+inf"}
			if reversed {
				count = []any{"ZCOUNT", all.Key, "-inf", now}
			}
			behindExpired, err := c.Integer(count...)
			if err != nil {
				return nil, err
			}
			from = Position{Index: max(behindExpired, last)}
		}
	}
	return p
}
