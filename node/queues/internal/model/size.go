package model

import (
	"slices"

	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// A Storage says where a library keeps its jobs, if the queue's places have only their IDs. Either function may be nil.
type Storage struct {
	JobKey    func(q *Queue, id string) string // if each job has a key of its own
	JobHashes func(q *Queue) []string          // if the jobs are fields of some hashes
}

// sizeSamples is how many jobs of a state stand for all, if each has a key of its own.
const sizeSamples = 16

// MeasureBytes sets Bytes from the sizes that the server keeps for each key, so its cost does not depend on the number
// of jobs. Bytes stays nil if the server refuses a read.
func (q *Queue) MeasureBytes(c *wire.Client) error {
	defer c.Use(q.DB)()
	total, err := q.size(c)
	if wire.Fatal(err) {
		return err
	}
	if err == nil {
		q.Bytes = &total
	}
	return nil
}

func (q *Queue) size(c *wire.Client) (total int64, _ error) {
	keys := q.ownKeys()
	sizes, err := keySizes(c, keys)
	if err != nil {
		return 0, err
	}
	for i, key := range keys {
		total += sizes[i]
		if sizes[i] == 0 || q.Lib.JobKey == nil {
			continue
		}
		jobs, err := q.estimateJobs(c, key)
		if err != nil {
			return 0, err
		}
		total += jobs
	}
	return total, nil
}

// ownKeys returns the keys that hold the queue's jobs or their IDs. Results are not among them, since queues share those.
func (q *Queue) ownKeys() []string {
	keys := []string{q.Key}
	for _, p := range q.Places {
		for _, s := range p {
			if s.Results == nil {
				keys = append(keys, s.Key)
			}
		}
	}
	if q.Lib.JobHashes != nil && q.Key != "" {
		keys = append(keys, q.Lib.JobHashes(q)...)
	}
	slices.Sort(keys)
	return slices.DeleteFunc(slices.Compact(keys), func(key string) bool { return key == "" })
}

// keySizes returns the bytes of each key, and 0 for one that is missing.
func keySizes(c *wire.Client, keys []string) ([]int64, error) {
	replies, err := c.CallEach(keys, func(key string) [][]any { return [][]any{{"MEMORY", "USAGE", key}} })
	sizes := make([]int64, len(replies))
	for i, reply := range replies {
		sizes[i], _ = reply[0].(int64)
	}
	return sizes, err
}

// estimateJobs returns the bytes of the jobs whose IDs are in a list or sorted set. As with a queue's limit, the largest
// sample stands only for itself.
func (q *Queue) estimateJobs(c *wire.Client, key string) (int64, error) {
	ids, count, err := sampleIDs(c, key)
	if err != nil || len(ids) == 0 {
		return 0, err
	}
	keys := make([]string, len(ids))
	for i, id := range ids {
		keys[i] = q.Lib.JobKey(q, id)
	}
	sizes, err := keySizes(c, keys)
	if err != nil {
		return 0, err
	}
	largest, sum := slices.Max(sizes), int64(0)
	for _, size := range sizes {
		sum += size
	}
	return largest + (sum-largest)*(count-1)/int64(max(len(sizes)-1, 1)), nil
}

// sampleIDs returns members from all along a list or sorted set, and its length.
func sampleIDs(c *wire.Client, key string) (ids []string, count int64, _ error) {
	kind, err := c.Text("TYPE", key)
	read := map[string]string{"list": "LRANGE", "zset": "ZRANGE"}[kind]
	if err != nil || read == "" {
		return nil, 0, err
	}
	count, err = c.Integer(wire.Lengths[kind], key)
	if err != nil {
		return nil, 0, err
	}
	commands := [][]any{{read, key, 0, sizeSamples - 1}}
	if count > sizeSamples {
		commands = nil
		for i := range int64(sizeSamples) {
			from, to := i*count/sizeSamples, (i+1)*count/sizeSamples
			at := from + i*i%(to-from) // even steps could match a pattern in the sizes
			commands = append(commands, []any{read, key, at, at})
		}
	}
	replies, err := c.CallEach([]string{key}, func(string) [][]any { return commands })
	if err != nil {
		return nil, 0, err
	}
	for _, reply := range replies[0] {
		ids = append(ids, wire.Texts(reply)...)
	}
	return ids, count, nil
}
