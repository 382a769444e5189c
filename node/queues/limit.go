package queues

// A Limit bounds the waiting jobs of a queue. A maximum of 0 means any number.
type Limit struct {
	Pattern  string `json:"pattern"` // of the rule that applies
	MaxJobs  int64  `json:"max_jobs"`
	MaxBytes int64  `json:"max_bytes"`
	// Used is the larger of the two fractions that the queue has reached. Workers can take it beyond 1.
	Used float64 `json:"used"`
}

// nearLimit is the Limit.Used from which the metrics prefer a queue.
const nearLimit = 0.75

func (q *Queue) measureLimit(c *client) error {
	if c.unlimited {
		return nil
	}
	v, err := c.call("QUEUE", "LIMIT", q.Key)
	if err != nil && !replied(err) {
		return err
	}
	c.unlimited = v == nil && !denied(err)
	fields := pairs(v)
	if len(fields) == 0 {
		return nil
	}
	l := &Limit{Pattern: text(fields["pattern"])}
	for name, most := range map[string]*int64{"jobs": &l.MaxJobs, "bytes": &l.MaxBytes} {
		if *most, _ = fields["max-"+name].(int64); *most > 0 {
			used, _ := fields[name].(int64)
			l.Used = max(l.Used, float64(used)/float64(*most))
		}
	}
	if q.library == celery && q.Waiting != nil && l.MaxJobs > 0 { // so that the alert fires even if the limit misses a separator
		l.Used = max(l.Used, float64(*q.Waiting)/float64(l.MaxJobs))
	}
	q.Limit = l
	return nil
}
