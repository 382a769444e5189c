package queues

import "context"

// A Limited is a queue that has a limit, with what counts toward that. A maximum of 0 means any number.
type Limited struct {
	DB              int
	Name            string
	Jobs, MaxJobs   int
	Bytes, MaxBytes int
}

// EachLimited calls f with each queue that has a limit, until it returns false. It reads no jobs.
func EachLimited(ctx context.Context, do Do, f func(Limited) bool) error {
	c := &client{ctx: ctx, Conn: Conn{Do: do}}
	defer c.leave()
	var finder Finder
	var query ListQuery
	for {
		page, err := finder.ask(c, question{ListQuery: query})
		if err != nil {
			return err
		}
		for _, q := range page.queues() {
			c.db = q.DB
			v, err := c.call("QUEUE", "LIMIT", q.Key)
			if failed(err) {
				return err
			}
			fields := pairs(v)
			number := func(name string) int {
				n, _ := fields[name].(int64)
				return int(n)
			}
			if len(fields) > 0 && !f(Limited{q.DB, q.Name, number("jobs"), number("max-jobs"), number("bytes"), number("max-bytes")}) {
				return nil
			}
		}
		if page.next == "" {
			return nil
		}
		query.Cursor = page.next
	}
}
