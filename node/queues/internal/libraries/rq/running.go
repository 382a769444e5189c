package rq

import (
	"regexp"
	"time"

	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/place"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// executionSuffix follows a job's ID in the registry of running jobs, since RQ 2.
var executionSuffix = regexp.MustCompile(`:[0-9a-f]{32}$`)

// jobID returns the ID of the job that an element of a state stands for.
func jobID(state model.State, e place.Element) string {
	if state != model.Running {
		return e.Text
	}
	return executionSuffix.ReplaceAllString(e.Text, "")
}

// workersGone goes by the registry's deadlines, which can be as far off as a job's timeout. So it also looks for the workers.
func workersGone(c *wire.Client, q *model.Queue, running []place.Element) (gone []bool, _ error) {
	p := prefixOf(q.Entry)
	for _, e := range running {
		fields, err := c.Texts("HMGET", p.job(jobID(model.Running, e)), "status", "worker_name")
		if err != nil {
			return nil, err
		}
		started := len(fields) == 2 && fields[0] == "started" && e.Holder == place.FromSorted
		gone = append(gone, started && (model.IsPast(e.At) || disconnected(c, p, fields[1])))
	}
	return gone, nil
}

// reconnectTime is the longest pause between a worker's attempts to reach a node that has restarted.
const reconnectTime = time.Minute

// disconnected reports whether a worker has neither the connection with its name, nor the one on which it listens for commands.
func disconnected(c *wire.Client, p prefix, worker string) bool {
	if worker == "" {
		return false
	}
	v, err := c.Call("PUBSUB", "NUMSUB", p.key("pubsub", worker))
	if listeners := wire.Texts(v); err != nil || len(listeners) != 2 || listeners[1] != "0" {
		return false
	}
	known := model.Clients(c, nil)
	return known.SteadySince(c, time.Now().Add(-reconnectTime)) && !known.HasName(worker)
}
