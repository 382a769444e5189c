package queues

import (
	"strings"
	"time"
)

var arq = &library{name: "arq", recognizer: arqKeys{}, queue: arqQueue, decode: decodeArq, ids: true, owns: hasPrefix("arq:")}

// arqKeys finds arq's default queue and those named after it, and others by what their workers report.
type arqKeys struct{}

const arqDefault, arqHealth = "arq:queue", ":health-check"

var arqSigns = []pattern{glob("zset", arqDefault+"*"), glob("string", "*"+arqHealth)}

func (arqKeys) signs() []pattern { return arqSigns }

func (arqKeys) shownBy(_ *client, key string) ([]entry, error) {
	return named(strings.TrimSuffix(key, arqHealth)), nil
}

func (arqKeys) guess(text string) []entry { return named(text) }

func (arqKeys) exists(c *client, e entry) (bool, error) {
	if strings.HasPrefix(e.name, arqDefault) {
		return c.hasAny(e.name, pattern{kind: "zset"}, arqSigns[1])
	}
	report, err := c.text("GETRANGE", e.name+arqHealth, 0, 64)
	return strings.Contains(report, "j_complete="), err
}

// arqQueue is a sorted set by the time at which jobs are due. Those that run are still in it.
func arqQueue(e entry) Queue {
	key := e.name
	running := func(c *client) (int64, error) {
		jobs, err := c.texts("ZRANGE", key, "-inf", time.Now().UnixMilli(), "BYSCORE", "LIMIT", 0, 1000)
		if err != nil || len(jobs) == 0 {
			return 0, err
		}
		args := []any{"EXISTS"}
		for _, id := range jobs {
			args = append(args, "arq:in-progress:"+id)
		}
		return c.integer(args...)
	}
	return Queue{Key: key, places: map[State]place{
		Waiting: computed(
			func(c *client) (int64, error) {
				busy, err := running(c)
				if err != nil {
					return 0, err
				}
				due, err := c.integer("ZCOUNT", key, "-inf", time.Now().UnixMilli())
				return max(due-busy, 0), err
			},
			func(c *client, n int) ([]element, error) {
				return c.byScore(key, "-inf", time.Now().UnixMilli(), n)
			},
		),
		Running: computed(running, nil),
		Delayed: computed(
			func(c *client) (int64, error) { return c.integer("ZCOUNT", key, time.Now().UnixMilli()+1, "+inf") },
			func(c *client, n int) ([]element, error) {
				return c.byScore(key, time.Now().UnixMilli()+1, "+inf", n)
			},
		),
	}}
}

func decodeArq(c *client, e element, j *Job) {
	j.ID, j.At = e.text, seconds(e.at)
	decodePythonJob(c, "arq:job:"+e.text, "et", j)
}
