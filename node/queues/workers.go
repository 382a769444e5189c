package queues

import (
	"cmp"
	"context"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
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
func (q *Queue) ListWorkers(ctx context.Context, conn Conn) ([]Worker, error) {
	if q.library == nil || q.library.workers == nil {
		return nil, errorf(ErrUnsupported, "the workers of %s are not known: trivet finds those of BullMQ, RQ, Sidekiq, asynq, huey and Celery", printable(q.Name))
	}
	c := q.open(ctx, conn)
	defer c.leave()
	all, err := q.library.workers(c, q, &census{})
	slices.SortFunc(all, func(a, b Worker) int { return cmp.Compare(a.Name, b.Name) })
	return append([]Worker{}, all[:min(len(all), maxWorkers)]...), err
}

// A census remembers what many queues have to know about workers, so that it is read once.
type census struct {
	processes map[queueID]func() ([]process, error)
	clients   *clientList // nil until it is needed
}

// A clientList is the result of one CLIENT LIST.
type clientList struct {
	named  []connection
	takers map[string][]connection // by the escaped key that they take jobs from; nil if the server does not say
	err    error
	read   time.Time
}

// A process is a worker that serves several queues.
type process struct {
	Worker
	queues []string
}

// serving returns those of a library's processes that serve a queue.
func (k *census) serving(q *Queue, read func() ([]process, error)) (all []Worker, _ error) {
	key := queueID{q.DB, q.Library, q.namespace}
	if k.processes == nil {
		k.processes = map[queueID]func() ([]process, error){}
	}
	if k.processes[key] == nil {
		k.processes[key] = sync.OnceValues(read)
	}
	processes, err := k.processes[key]()
	for _, p := range processes {
		if q.Key == "" || slices.Contains(p.queues, q.local()) {
			all = append(all, p.Worker)
		}
	}
	return all, err
}

// A connection is a line of CLIENT LIST.
type connection struct {
	name, addr string
	takesWith  string
	db         int
}

// connections returns the named connections of all nodes.
func (k *census) connections(c *client) ([]connection, error) {
	if k.clients != nil {
		return k.clients.named, k.clients.err
	}
	list, err := c.text("CLIENT", "LIST")
	k.clients = &clientList{err: err, read: time.Now()}
	for line := range strings.Lines(list) {
		var conn connection
		for field := range strings.FieldsSeq(line) {
			switch name, value, _ := strings.Cut(field, "="); name {
			case "name":
				conn.name = strings.Clone(value)
			case "addr":
				conn.addr = strings.Clone(value)
			case "db":
				conn.db, _ = strconv.Atoi(value)
			case "takes-with":
				conn.takesWith = strings.Clone(value)
			case "takes-from": // it follows those
				k.clients.addTaker(conn, value)
			}
		}
		if conn.name != "" {
			k.clients.named = append(k.clients.named, conn)
		}
	}
	return k.clients.named, err
}

func (l *clientList) addTaker(conn connection, keys string) {
	if l.takers == nil {
		l.takers = map[string][]connection{}
	}
	for key := range strings.SplitSeq(keys, ",") {
		if key != "" {
			l.takers[strings.Clone(key)] = append(l.takers[key], conn)
		}
	}
}

// takers returns the connections that take jobs from a queue, for a library that keeps no record of its workers.
func takers(c *client, q *Queue, known *census) (all []Worker, _ error) {
	if _, err := known.connections(c); err != nil {
		return nil, err
	}
	if known.clients.takers == nil || q.Key == "" {
		return nil, errorf(ErrUnsupported, "the server does not say which clients take jobs from %s", printable(q.Name))
	}
	for _, conn := range known.clients.takers[url.QueryEscape(q.Key)] {
		if conn.db == q.DB {
			all = append(all, Worker{Name: cmp.Or(conn.name, conn.addr), Host: conn.addr})
		}
	}
	return all, nil
}
