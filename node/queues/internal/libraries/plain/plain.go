// Package plain has the adapters for lists and streams of no library, and for trivet's own leases.
package plain

import (
	"math"
	"strings"

	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/payload"
	"github.com/trivetdb/trivet/node/queues/internal/place"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// The libraries for lists and streams of no known library.
var (
	List = &model.Library{
		Name: "list", Plain: true, Queue: plainQueue, Reader: model.Reader{Decode: decodeAny}, Restorer: &model.Restorer{},
		Recognizer: model.ByKeys{Pauses: true, Keys: []wire.Pattern{wire.Glob("list", "*")}}.Recognizer(),
	}
	Stream = &model.Library{
		Name: "stream", Plain: true, Queue: plainQueue, Reader: model.Reader{Decode: decodeAny},
		Recognizer: model.ByKeys{Keys: []wire.Pattern{wire.Glob("stream", "*")}}.Recognizer(),
	}
)

func plainQueue(e model.Entry) model.Queue {
	return model.Queue{Key: e.Name, Places: model.PlainPlaces(e.Name, place.Front)}
}

func decodeAny(_ *wire.Client, _ *model.Queue, e place.Element, j *model.Job) {
	j.Data, j.At, j.Attempts = payload.RawJSON(e.Text), e.At, e.Attempts
}

// Leases stands for a library in queues whose workers use QUEUE TAKE, see docs/leases.md.
const Leases = "leases"

// DeadSuffix makes the key of the list that a queue's dead jobs go to.
const DeadSuffix = ":dead"

var Leased = &model.Library{
	Name: Leases,
	Recognizer: model.Recognizer{ // there are no markers: the server knows these lists
		Guess: func(text string) []model.Entry { return model.Named(text, strings.TrimSuffix(text, DeadSuffix)) }, Exists: isLeased,
	},
	Queue: func(e model.Entry) model.Queue {
		key := e.Name
		failed := DeadLetters(key + DeadSuffix)
		failed[0].Count = leased(key, "dead")[0].Count // the number needs no right to that key
		return model.Queue{Key: key, Places: map[model.State]place.Place{
			model.Waiting: place.InList(key, place.Back), model.Running: leased(key, "taken"), model.Delayed: leased(key, "delayed"), model.Failed: failed,
		}}
	},
	Reader: model.Reader{Decode: decodeAny}, Mover: model.Mover{Exclusive: true}, Restorer: &model.Restorer{Put: putLeased},
	Editor: model.Editor{
		Actions: model.UsualActions, Edit: model.EditWhole,
		Requeue: func(q *model.Queue, e place.Element) (model.Push, string) {
			return model.Push{Key: q.Key, Command: "LPUSH", Body: e.Text}, ""
		},
	},
}

func isLeased(c *wire.Client, e model.Entry) (bool, error) {
	type leasedIn int
	lists, err := wire.Once(c, leasedIn(e.DB), func() (map[string]bool, error) {
		found := map[string]bool{}
		return found, c.Pages([]any{"QUEUE", "SCAN", 0, "COUNT", 1000}, func(key string) error {
			found[key] = true
			return nil
		})
	})
	return err == nil && lists[e.Name], err
}

// DeadLetters is the place of dead jobs, which are pushed to the front of their list.
func DeadLetters(key string) place.Place {
	return place.Keyed(place.Source{Key: key, Kind: "list", Next: place.Front, Newest: true})
}

// leased is the place of jobs that were taken with a lease, or are delayed by QUEUE ADD or BACK.
func leased(key, state string) place.Place {
	return place.Place{{
		Key: key,
		Count: func(c *wire.Client) (int64, error) {
			v, err := c.Call("QUEUE", "INFO", key)
			n, _ := wire.Pairs(v)[state].(int64)
			return n, err
		},
		Read: func(c *wire.Client, from place.Position, n int, _ bool) (all []place.Element, _ error) {
			v, err := c.Call("QUEUE", "PEEK", key, state, "COUNT", n, "OFFSET", from.Index)
			jobs, _ := v.([]any)
			for _, job := range jobs {
				if j, _ := job.([]any); len(j) == 4 { // lease, element, tries, until when
					attempts, _ := j[2].(int64)
					until, _ := wire.Decimal(j[3])
					after := place.Position{Index: from.Index + int64(len(all)) + 1}
					all = append(all, place.Element{ID: wire.Text(j[0]), Text: wire.Text(j[1]), At: place.Seconds(until), Attempts: attempts, Holder: place.FromLeases, After: after})
				}
			}
			return all, err
		},
	}}
}

func putLeased(_ *model.Pass, q *model.Queue, j model.OldJob) (model.Decision, error) {
	if j.State == model.Delayed {
		return model.Doing([]any{"QUEUE", "ADD", q.Key, j.Text, "AT", int64(math.Round(j.At * 1000))})
	}
	return model.Doing(j.Back())
}
