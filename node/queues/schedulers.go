package queues

import "context"

// A Scheduler adds a job again and again.
type Scheduler struct {
	ID    string  `json:"id"`
	Job   string  `json:"job"` // the name of its jobs
	Cron  string  `json:"cron,omitempty"`
	Zone  string  `json:"zone,omitempty"`
	Every float64 `json:"every,omitempty"` // seconds
	Next  float64 `json:"next"`            // Unix seconds; 0 if unknown
}

const maxSchedulers = 1000

// Schedulers returns up to 1000 schedulers of a queue.
func (q *Queue) Schedulers(ctx context.Context, conn Conn) ([]Scheduler, error) {
	if q.library == nil || q.library.schedulers == nil {
		return nil, errorf(ErrUnsupported, "the schedulers of %s are not known: trivet reads those of BullMQ, Bull and RQ", printable(q.Name))
	}
	c := q.open(ctx, conn)
	defer c.leave()
	all, err := q.library.schedulers(c)
	return append([]Scheduler{}, all[:min(len(all), maxSchedulers)]...), err
}
