// Package huey is the adapter for huey.
package huey

import (
	"encoding/binary"
	"math"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/trivetdb/trivet/node/queues/internal/message"
	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/payload"
	"github.com/trivetdb/trivet/node/queues/internal/pickle"
	"github.com/trivetdb/trivet/node/queues/internal/place"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

var Library = &model.Library{
	Name:       "huey",
	Recognizer: hueyRecognizer(),
	Queue: func(e model.Entry) model.Queue {
		key := "huey.redis." + e.Name
		ended := slices.Concat(place.ResultStore{DB: e.DB, Hash: "huey.results." + e.Name}.Place(), place.ResultStore{DB: e.DB, Prefix: "huey.r." + e.Name + "."}.Place())
		return model.Queue{Key: key, Places: map[model.State]place.Place{
			model.Waiting: place.InList(key, place.Back), model.Delayed: place.At("huey.schedule."+e.Name, place.Front).Timed(hueyDue), model.Completed: ended,
			model.Running: withItems(place.InSorted(leasesPrefix+e.Name), e.Name),
			model.Failed:  slices.Concat(withItems(place.NewestFirst(deadPrefix+e.Name), e.Name), ended),
		}}
	},
	Owns: model.HasPrefix("huey."), HidesIDs: true,
	Storage: model.Storage{JobHashes: func(q *model.Queue) []string { return []string{itemsPrefix + q.Name, "huey.results." + q.Name} }},
	Reader: model.Reader{
		Decode: decodeHuey, Outcome: hueyOutcome,
		NoOutcome: "; huey records running tasks only with acks=True, drops a result once it is read, and stores None only with store_none",
	},
	Monitor: model.Monitor{Workers: consumers, Refine: refine, Abandoned: model.LeaseExpired},
	Editor: model.Editor{
		Actions: map[model.State][]model.Action{model.Delayed: {model.RunNow, model.Delete}}, Script: hueyLua,
		Reviews:    model.Reviews{model.RunNow: reviewRun, model.Retry: reviewDeadLetters, model.Delete: reviewDeadLetters, model.Release: reviewRelease},
		AlwaysRuns: true, // also with priorities
		Refuses:    refusal,
		Warnings: map[model.Action]string{
			model.Release: "A task that merely runs longer than lease_timeout also counts as abandoned, and then runs twice.",
		},
		NoRetry: noRetry,
	},
	Mover:    model.Mover{Format: hueyFormat},
	Restorer: &model.Restorer{ByID: true, ReusesIDs: true, Keyless: true, Prepare: prepareHuey, Put: putHuey, Transient: isHueyLock},
}

func hueyRecognizer() model.Recognizer {
	r := model.ByKeys{Drains: true, Keys: []wire.Pattern{
		wire.Glob("list", "huey.redis.*"), wire.Glob("zset", "huey.redis.*"), wire.Glob("zset", "huey.schedule.*"), wire.Glob("hash", "huey.results.*"),
		wire.Glob("zset", leasesPrefix+"*"), wire.Glob("zset", deadPrefix+"*"),
	}}.Recognizer()
	r.Idle = hasHueyResults
	return r
}

// hasHueyResults looks for the only keys of an idle RedisExpireHuey. Unless it is thorough, it gives up in a large database.
func hasHueyResults(c *wire.Client, text string, thorough bool) (string, bool) {
	const pages = 50
	name, isKey := strings.CutPrefix(text, "huey.redis.")
	for i, cursor := 0, "0"; thorough || isKey || i < pages; i++ {
		v, err := c.Call("SCAN", cursor, "MATCH", wire.GlobEscapes.Replace("huey.r."+name+".")+"*", "COUNT", 1000)
		next, keys := wire.Page(v)
		if cursor = next; err != nil || len(keys) > 0 || next == "0" {
			return name, len(keys) > 0
		}
	}
	return name, false
}

// hueyDrops matches the characters that huey removes from its name to make its keys.
var hueyDrops = regexp.MustCompile(`\W`)

var hueyFormat = &model.Format{
	Matches: isHueyMessage, Pluggable: true, NameOf: model.AfterPrefix("huey.redis."),
	Risky: func(bool) bool { return true }, CheckMove: checkHueyMove,
	Sibling: func(_ *model.Queue, e model.Entry) (model.Entry, bool) {
		e.Name = hueyDrops.ReplaceAllString(e.Name, "")
		return e, e.Name != ""
	},
}

// isHueyMessage looks for the class that starts the pickle, which may be compressed or signed.
func isHueyMessage(job string) bool {
	const head = 64
	job = payload.Unpack(job, head)
	return strings.HasPrefix(job, "\x80") && strings.Contains(job[:min(len(job), head)], "huey.registry")
}

// hueyMessage returns the fields of a pickled huey.registry.Message, or nil: id, name, eta, retries, retry_delay,
// priority, args, kwargs and more.
func hueyMessage(job string) []any {
	if f := hueyTuple(payload.Unpack(job, payload.MaxPickle+1)); len(f) >= 8 {
		return f
	}
	return nil
}

// hueyTuple returns the fields of a pickled named tuple.
func hueyTuple(data string) (fields []any) {
	call, _ := pickle.Decode(data).(map[string]any)
	for _, tuple := range call {
		fields, _ = tuple.([]any)
	}
	return fields
}

// hueyOwn matches the revocations, chords, locks and rate limits that huey keeps among its results.
var hueyOwn = regexp.MustCompile(`^(r|rt|chord):|\.(lock|rl)\.`)

// hueyOutcome reads a result, which is a huey.utils.Error if the task has failed.
func hueyOutcome(_ *wire.Client, _ *model.Queue, e place.Element) (*model.Job, error) {
	if hueyOwn.MatchString(e.ID) {
		return nil, nil
	}
	id, data := e.ID, payload.Unpack(e.Text, payload.MaxPickle+1)
	if !strings.HasPrefix(data, "\x80") {
		return nil, message.Errorf(message.ErrUnsupported, "job %s has ended, but its result is in a format that trivet cannot read", message.Printable(id))
	}
	if head := data[:min(len(data), 64)]; !strings.Contains(head, "huey.utils") || !strings.Contains(head, "\x05Error") {
		return &model.Job{State: model.Completed, Result: payload.Serialized(data)}, nil
	}
	j := &model.Job{State: model.Failed}
	if len(data) > payload.MaxPickle {
		j.Error = "(the error is too large to show)"
	}
	for _, field := range hueyTuple(data) {
		details, _ := field.(map[string]any)
		j.Error, j.Stack = wire.Text(details["error"]), wire.Text(details["traceback"])
		if left, _ := wire.Decimal(string(payload.AsJSON(details["retries"]))); left > 0 {
			j.Unlisted, j.Options = true, payload.AsJSON(map[string]any{"retries_left": left})
		}
	}
	return j, nil
}

// stampBytes is the size of the time that a queue with priorities has before each task, in microseconds.
const stampBytes = 8

// stampOf returns that time in seconds.
func stampOf(member string) float64 {
	return float64(binary.BigEndian.Uint64([]byte(member[:stampBytes]))) / 1e6
}

func decodeHuey(_ *wire.Client, _ *model.Queue, e place.Element, j *model.Job) {
	switch {
	case isLeased(e):
		e.Text = decodeLease(e, j)
	case j.State == model.Waiting && e.Holder == place.FromSorted && len(e.Text) > stampBytes:
		j.At, e.Text = stampOf(e.Text), e.Text[stampBytes:]
	default:
		j.At = e.At
	}
	if j.Stored = e.Text; j.State == model.Delayed && j.At == 0 { // huey's score for a task without an eta, which is due
		j.At = 1
	}
	var eta time.Time
	j.ID, j.Name, eta = hueyHead(e.Text)
	if !eta.IsZero() && j.State == model.Delayed {
		j.Slack = max(math.Floor(j.At)-float64(eta.Unix()), 0) // see hueyDue
	}
	if f := hueyMessage(e.Text); f != nil {
		j.ID, j.Name = wire.Text(f[0]), wire.Text(f[1])
		j.Data = payload.AsJSON(map[string]any{"args": f[6], "kwargs": f[7]})
	}
}

// hueyHead returns the first fields of a task of any size. It takes the eta for UTC, and returns zero for none.
func hueyHead(task string) (id, name string, eta time.Time) {
	const headBytes = 1 << 10
	var t [10]string // the class takes three tokens, the tuple's mark one, and the eta's class three again
	tokens := slices.Collect(pickle.Tokens(payload.Unpack(task[:min(len(task), headBytes)], headBytes)))
	for i := range min(len(t), len(tokens)) {
		t[i], _ = tokens[i].(string)
	}
	if t[1] != "Message" {
		return "", "", eta
	}
	if t[6] == "datetime" {
		eta, _ = time.Parse(time.DateTime, pickle.Date(t[9]))
	}
	return strings.Clone(t[4]), strings.Clone(t[5]), eta
}

// hueyDue is never too early. huey makes the score from the task's eta as if that were local time, although it is UTC
// by default. So either the score or the eta is right.
func hueyDue(e place.Element) float64 {
	const widestZone = 14 * 3600
	if _, _, eta := hueyHead(e.Text); !eta.IsZero() {
		return max(e.At, float64(eta.Unix()))
	}
	return e.At + widestZone
}

// hueyKind returns the type of key that a queue's consumers read: "list", "zset" with priorities, or "none" if nothing tells.
// A consumer's scheduler drops its tasks if it finds the other type.
func hueyKind(c *wire.Client, q *model.Queue) (string, error) {
	kind, err := c.Text("TYPE", q.Key)
	if kind != "none" {
		return kind, err
	}
	var known model.ClientList
	if _, err := known.Connections(c); wire.Fatal(err) {
		return "", err
	}
	for _, conn := range known.Takers[url.QueryEscape(q.Key)] {
		if conn.DB == q.DB && strings.Contains(conn.TakesWith, "zpop") {
			return "zset", nil
		} else if conn.DB == q.DB {
			kind = "list"
		}
	}
	if kind == "none" { // with acks, consumers wait on another key
		return leasedKind(c, q)
	}
	return kind, nil
}

// refine corrects what holds only for a queue without acks or priorities.
func refine(c *wire.Client, q *model.Queue, _ map[string]int64) {
	countLeases(c, q)
	if ranked, _ := c.Has("zset", q.Key); ranked && q.ReadOnly != "" {
		q.ReadOnly = message.Printable(q.Name) + " has priorities (PriorityRedisHuey), so trivet cannot delete or move its waiting tasks"
	}
}

// refusal says why an action cannot work for a task.
func refusal(e place.Element, action model.Action) string {
	if e.Holder == place.FromResults {
		return "huey keeps only its error"
	}
	if action != model.RunNow {
		return ""
	}
	_, _, eta := hueyHead(e.Text)
	if now := time.Now(); eta.After(now) && e.At > float64(now.Unix()) { // one of the two is right; see hueyDue
		return "it is not due, so huey would only schedule it again"
	}
	return ""
}

func requeueDue(q *model.Queue, e place.Element) (model.Push, string) {
	return model.Push{Key: q.Key, Command: "LPUSH"}, refusal(e, model.RunNow)
}

// reviewRun finds out how the tasks have to be queued.
func reviewRun(_ *wire.Client, d *model.Draft) (model.Review, error) {
	d.Requeue = requeueDue
	return model.Review{Conclude: func(c *wire.Client, p *model.Draft) error {
		kind, err := hueyKind(c, p.Queue)
		switch {
		case kind == "zset":
			p.Requeue = requeueByPriority
		case kind != "none" || p.Count == 0:
		case p.Request.Due:
			return message.Errorf(message.ErrUnsupported, "trivet cannot tell whether %s has priorities: start a consumer or add a task first", message.Printable(p.Queue.Name))
		default:
			p.Warn(hueyKindWarning)
		}
		return err
	}}, nil
}

const hueyKindWarning = "If you use PriorityRedisHuey, start a consumer first. Otherwise this creates a plain list, and its scheduler then drops tasks."

func checkHueyMove(c *wire.Client, p *model.Draft) error {
	to := p.Request.To
	kind, err := hueyKind(c, to)
	switch {
	case kind == "zset":
		return message.Errorf(message.ErrUnsupported, "%s has priorities, so trivet cannot move tasks into it", message.Printable(to.Name))
	case kind != "none" || p.Count == 0:
	case to.Delayed != nil && *to.Delayed > 0:
		return message.Errorf(message.ErrUnsupported, "trivet cannot tell whether %s has priorities, and a wrong guess would lose its scheduled tasks: start a consumer or add a task first", message.Printable(to.Name))
	default:
		p.Warn(hueyKindWarning)
	}
	return err
}

// requeueByPriority gives a task that is too large to decode the default priority.
func requeueByPriority(q *model.Queue, e place.Element) (model.Push, string) {
	var priority float64
	if f := hueyMessage(e.Text); f != nil {
		priority, _ = wire.Decimal(string(payload.AsJSON(f[5])))
	}
	stamp := binary.BigEndian.AppendUint64(nil, uint64(time.Now().UnixMicro()))
	return model.Push{Key: q.Key, Command: "ZADD", Register: []string{place.FormatScore(-priority), string(stamp)}}, refusal(e, model.RunNow)
}
