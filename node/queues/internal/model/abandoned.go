package model

import (
	"time"

	"github.com/trivetdb/trivet/node/queues/internal/place"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// FindAbandoned reports for each running job whether its worker is gone. If the library or the user's rights do not tell, it is not.
func (q *Queue) FindAbandoned(c *wire.Client, running []place.Element) ([]bool, error) {
	if q.Lib.Abandoned == nil || len(running) == 0 {
		return make([]bool, len(running)), nil
	}
	failure := c.Failure
	gone, err := q.Lib.Abandoned(c, q, running)
	if err != nil && !wire.Fatal(err) {
		c.Failure = failure
		return make([]bool, len(running)), nil
	}
	return gone, err
}

func (q *Queue) markAbandoned(c *wire.Client, s State, found []place.Element, jobs []Job) error {
	if s != Running {
		return nil
	}
	gone, err := q.FindAbandoned(c, found)
	for i := range gone {
		jobs[i].Abandoned = gone[i]
	}
	return err
}

// The most running jobs, and bytes of them, that CountAbandoned looks at. Most places have the oldest first.
const (
	sampleJobs  = 200
	sampleBytes = 256 << 10
)

// CountAbandoned sets Abandoned, once Running is known.
func (q *Queue) CountAbandoned(c *wire.Client) error {
	if q.Lib.Abandoned == nil || q.Running == nil {
		return nil
	}
	var count int64
	restricted := c.Restricted
	c.Restricted = false
	defer func() { c.Restricted = c.Restricted || restricted }()
	w, start := place.Walker{C: c, Place: q.Places[Running]}, c.Received
	for left := int(min(*q.Running, sampleJobs)); left > 0 && c.Received-start < sampleBytes; {
		found, err := w.Next(left)
		if err != nil {
			return err
		}
		if len(found) == 0 {
			break
		}
		left -= len(found)
		before := c.Received
		gone, err := q.FindAbandoned(c, found)
		if err != nil {
			return err
		}
		start += c.Received - before // a list of clients is no job
		for _, is := range gone {
			if is {
				count++
			}
		}
	}
	if !c.Restricted { // or 0 would look healthy
		q.Abandoned = &count
	}
	return nil
}

// IsPast reports whether a time in Unix seconds, or in a smaller unit, is in the past.
func IsPast(at float64) bool {
	seconds := place.Seconds(at)
	return seconds > 0 && seconds < float64(time.Now().UnixMilli())/1000
}

// LeaseExpired is the Abandoned function for running jobs whose score is the end of their lease.
func LeaseExpired(_ *wire.Client, _ *Queue, running []place.Element) (gone []bool, _ error) {
	for _, e := range running {
		gone = append(gone, IsPast(e.At))
	}
	return gone, nil
}
