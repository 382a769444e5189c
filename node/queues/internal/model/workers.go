package model

import (
	"cmp"
	"context"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/trivetdb/trivet/node/queues/internal/message"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// A Worker is a process or connection that takes jobs from a queue.
type Worker struct {
	Name string  `json:"name"`
	Host string  `json:"host,omitempty"`
	Busy *int64  `json:"busy"` // jobs that it is running, of any queue; nil if unknown
	Seen float64 `json:"seen"` // its last heartbeat in Unix seconds; 0 if unknown
}

const maxWorkers = 1000

// ListWorkers returns up to 1000 workers of a queue, by name.
func (q *Queue) ListWorkers(ctx context.Context, conn wire.Conn) ([]Worker, error) {
	if q.Lib == nil || q.Lib.Workers == nil {
		return nil, message.Errorf(message.ErrUnsupported, "the workers of %s are not known: trivet finds those of BullMQ, RQ, Sidekiq, asynq, huey and Celery", message.Printable(q.Name))
	}
	c := q.Open(ctx, conn)
	defer c.Leave()
	all, err := q.Lib.Workers(c, q, &ClientList{})
	slices.SortFunc(all, func(a, b Worker) int { return cmp.Compare(a.Name, b.Name) })
	return append([]Worker{}, all[:min(len(all), maxWorkers)]...), err
}

// A ClientList is the result of one CLIENT LIST, which is read when it is first needed.
type ClientList struct {
	named  []connection
	Takers map[string][]connection // by the escaped key that they take jobs from; nil if the server does not say
	Err    error
	Read   time.Time

	steady time.Duration // for how long all nodes had been serving clients by then; 0 if that is not known
}

type clientListKey struct{}

// Clients returns the list that all calls with a client share. The first call chooses it.
func Clients(c *wire.Client, first *ClientList) *ClientList {
	known, _ := wire.Once(c, clientListKey{}, func() (*ClientList, error) { return cmp.Or(first, &ClientList{}), nil })
	return known
}

// SteadySince reports whether the list has the clients of all nodes, and no node has stopped since a time. Only then
// does a missing connection say something about its worker.
func (l *ClientList) SteadySince(c *wire.Client, at time.Time) bool {
	_, err := l.Connections(c)
	return err == nil && l.steady > 0 && l.Read.Add(-l.steady).Before(at)
}

// HasName reports whether a connection has a name.
func (l *ClientList) HasName(name string) bool {
	return slices.ContainsFunc(l.named, func(conn connection) bool { return conn.Name == name })
}

// MayHaveTaken reports whether a connection that takes jobs from a key was already open at a time.
func (l *ClientList) MayHaveTaken(db int, key string, at time.Time) bool {
	const slack = 2 * time.Second // ages are whole seconds, and the time is by the worker's clock
	if at.Add(slack).After(l.Read) {
		return true
	}
	old := func(conn connection) bool { return conn.DB == db && l.Read.Add(-conn.age).Before(at.Add(slack)) }
	return slices.ContainsFunc(l.Takers[url.QueryEscape(key)], old) || slices.ContainsFunc(l.Takers[furtherKeys], old)
}

// furtherKeys stands for the keys that CLIENT LIST has no room for.
const furtherKeys = "*"

// A Process is a worker that serves several queues.
type Process struct {
	Worker
	Queues []string
}

// Serving returns those of a library's processes that serve a queue. They are read once for all its queues.
func (q *Queue) Serving(c *wire.Client, read func() ([]Process, error)) (all []Worker, _ error) {
	processes, err := wire.Once(c, QueueID{q.DB, q.Library, q.Namespace}, read)
	for _, p := range processes {
		if q.Key == "" || slices.Contains(p.Queues, q.Local()) {
			all = append(all, p.Worker)
		}
	}
	return all, err
}

// A connection is a line of CLIENT LIST.
type connection struct {
	Name, Addr string
	TakesWith  string
	DB         int
	age        time.Duration
}

// Connections returns the named connections of all nodes.
func (l *ClientList) Connections(c *wire.Client) ([]connection, error) {
	if !l.Read.IsZero() {
		return l.named, l.Err
	}
	list, err := l.fetch(c)
	l.Err, l.Read = err, time.Now()
	for line := range strings.Lines(list) {
		var conn connection
		for field := range strings.FieldsSeq(line) {
			switch name, value, _ := strings.Cut(field, "="); name {
			case "name":
				conn.Name = strings.Clone(value)
			case "addr":
				conn.Addr = strings.Clone(value)
			case "db":
				conn.DB, _ = strconv.Atoi(value)
			case "age":
				seconds, _ := strconv.Atoi(value)
				conn.age = time.Duration(seconds) * time.Second
			case "takes-with":
				conn.TakesWith = strings.Clone(value)
			case "takes-from": // it follows those
				l.addTaker(conn, value)
			}
		}
		if conn.Name != "" {
			l.named = append(l.named, conn)
		}
	}
	return l.named, err
}

// fetch returns the text of the list, and sets steady.
func (l *ClientList) fetch(c *wire.Client) (string, error) {
	failure := c.Failure
	reply, err := c.Texts("CLIENT", "LIST", "STEADY")
	if wire.Fatal(err) || wire.Denied(err) {
		return "", err
	}
	if len(reply) == 2 && reply[0] != "0" {
		millis, _ := strconv.Atoi(reply[0])
		l.steady = time.Duration(millis) * time.Millisecond
		return reply[1], nil
	}
	c.Failure = failure
	return c.Text("CLIENT", "LIST") // some server is Redis, or of an older version
}

func (l *ClientList) addTaker(conn connection, keys string) {
	if l.Takers == nil {
		l.Takers = map[string][]connection{}
	}
	for key := range strings.SplitSeq(keys, ",") {
		if key != "" {
			l.Takers[strings.Clone(key)] = append(l.Takers[key], conn)
		}
	}
}

// Takers returns the connections that take jobs from a queue, for a library that keeps no record of its workers.
func Takers(c *wire.Client, q *Queue, known *ClientList) (all []Worker, _ error) {
	if _, err := known.Connections(c); err != nil {
		return nil, err
	}
	if known.Takers == nil || q.Key == "" {
		return nil, message.Errorf(message.ErrUnsupported, "the server does not say which clients take jobs from %s", message.Printable(q.Name))
	}
	for _, conn := range known.Takers[url.QueryEscape(q.Key)] {
		if conn.DB == q.DB {
			all = append(all, Worker{Name: cmp.Or(conn.Name, conn.Addr), Host: conn.Addr})
		}
	}
	return all, nil
}

// A Scheduler adds a job again and again.
type Scheduler struct {
	ID    string  `json:"id"`
	Job   string  `json:"job"` // the name of its jobs
	Cron  string  `json:"cron,omitempty"`
	Zone  string  `json:"zone,omitempty"`
	Every float64 `json:"every,omitempty"` // seconds
	Next  float64 `json:"next"`            // Unix seconds; 0 if unknown
}

const MaxSchedulers = 1000

// Schedulers returns up to 1000 schedulers of a queue.
func (q *Queue) Schedulers(ctx context.Context, conn wire.Conn) ([]Scheduler, error) {
	if q.Lib == nil || q.Lib.Schedulers == nil {
		return nil, message.Errorf(message.ErrUnsupported, "the schedulers of %s are not known: trivet reads those of BullMQ, Bull and RQ", message.Printable(q.Name))
	}
	c := q.Open(ctx, conn)
	defer c.Leave()
	all, err := q.Lib.Schedulers(c, q)
	return append([]Scheduler{}, all[:min(len(all), MaxSchedulers)]...), err
}
