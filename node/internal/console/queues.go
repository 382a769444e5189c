package console

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"strings"
	"sync"

	"github.com/trivetdb/trivet/node/queues"
)

// finders remember where queues are, for each user apart: what a user may not list must not be
// learned from what another one was told.
type finders struct {
	mu  sync.Mutex
	all map[string]*queues.Finder
}

// maxFinders bounds the users that are remembered.
const maxFinders = 100

func (f *finders) of(user string) *queues.Finder {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.all[user] == nil {
		if f.all == nil || len(f.all) >= maxFinders {
			f.all = map[string]*queues.Finder{}
		}
		f.all[user] = new(queues.Finder)
	}
	return f.all[user]
}

// queues answers all queues, or the one that the request names. A queue named by its key need
// not exist, because scalers such as KEDA ask for queues that are empty.
func (c *Console) queues(w http.ResponseWriter, r *http.Request, cl *client) {
	if params := r.URL.Query(); params.Has("key") || params.Has("id") || params.Has("name") {
		c.serveQueue(w, r, cl, c.showQueue)
		return
	}
	params := r.URL.Query()
	count, err := strconv.Atoi(params.Get("count"))
	if params.Has("count") && (err != nil || count < 1) {
		answerResult(w, nil, badRequest("count must be a number of queues, 1 or more"))
		return
	}
	query := queues.ListQuery{Search: params.Get("search"), Cursor: params.Get("cursor"), Count: count}
	if db, err := strconv.Atoi(params.Get("db")); err == nil {
		query.DB = &db
	}
	listing, err := c.finders.of(cl.user).Page(finderContext(r), cl.finderConn(), query)
	answerResult(w, listing, err)
}

// showQueue adds the size, and whether ACL rules keep the user from the queue's actions, so that the page can
// say so in advance. Every action is a script that writes to the queue.
func (c *Console) showQueue(r queueRequest) (any, error) {
	if err := queues.MeasureBytes(r.Context(), r.conn, r.queue); err != nil {
		return nil, err
	}
	probe := []string{"EVAL", "", "0"}
	if r.queue.Key != "" {
		probe = []string{"EVAL", "", "1", r.queue.Key}
	}
	return struct {
		queues.Queue
		Denied string `json:"denied,omitempty"`
	}{*r.queue, c.opts.Refusals(r.user, [][]string{probe})[0]}, nil
}

func showHistory(r queueRequest) (any, error) { return r.queue.History(r.Context(), r.conn.Do) }

func listWorkers(r queueRequest) (any, error) {
	workers, err := r.queue.ListWorkers(r.Context(), r.conn)
	return map[string]any{"workers": workers}, err
}

func listSchedulers(r queueRequest) (any, error) {
	all, err := r.queue.Schedulers(r.Context(), r.conn)
	return map[string]any{"schedulers": all}, err
}

// A queueRequest is a request about one queue.
type queueRequest struct {
	*http.Request
	queue *queues.Queue
	user  string
	conn  queues.Conn
}

// A queueHandler returns the answer to a queueRequest.
type queueHandler func(queueRequest) (any, error)

// onQueue is handle for requests about one queue.
func (c *Console) onQueue(h queueHandler) http.HandlerFunc {
	return c.handle(func(w http.ResponseWriter, r *http.Request, cl *client) { c.serveQueue(w, r, cl, h) })
}

func (c *Console) serveQueue(w http.ResponseWriter, r *http.Request, cl *client, h queueHandler) {
	var result any
	q, err := c.findQueue(r, cl)
	if params := r.URL.Query(); err == nil && params.Has("results_db") {
		db, wrong := strconv.Atoi(params.Get("results_db"))
		if err = q.UseResultsIn(db); wrong != nil {
			err = badRequest("results_db must be a database number")
		}
	}
	if err == nil {
		result, err = h(queueRequest{r, &q, cl.user, cl.queueConn()})
	}
	answerResult(w, result, err)
}

// findQueue returns the queue that a request's URL names.
func (c *Console) findQueue(r *http.Request, cl *client) (queues.Queue, error) {
	params := r.URL.Query()
	db, err := strconv.Atoi(params.Get("db"))
	if params.Has("db") && (err != nil || db < 0) {
		return queues.Queue{}, badRequest("db must be a database number")
	}
	finder, ctx, do := c.finders.of(cl.user), finderContext(r), cl.finderConn().Do
	switch {
	case params.Get("id") != "":
		return finder.ByID(ctx, do, params.Get("id"))
	case params.Get("key") != "":
		q, err := finder.Of(ctx, do, db, params.Get("key"))
		if library := params.Get("library"); library != "" && library != q.Library {
			return finder.Lookup(ctx, do, db, library, params.Get("key"))
		}
		if err == nil && q.Missing && !params.Has("db") {
			err = finder.CheckDatabase(ctx, do, db, params.Get("key"))
		}
		return q, err
	case params.Has("name"):
		return finder.Lookup(ctx, do, db, params.Get("library"), params.Get("name"))
	}
	return queues.Queue{}, badRequest("name a queue with id, key or name")
}

// finderContext outlasts its request. A Finder remembers that a scan has failed, so a browser
// that cancels one request would otherwise fail the user's next ones.
func finderContext(r *http.Request) context.Context { return context.WithoutCancel(r.Context()) }

// queueConn returns the client's connection for package queues.
func (cl *client) queueConn() queues.Conn {
	return cl.selection.Guard(queues.Conn{Do: queues.Run(cl.run).Do, Pipeline: queues.RunAll(cl.runAll).Pipeline})
}

// finderConn is queueConn for finding queues and their numbers.
func (cl *client) finderConn() queues.Conn {
	conn := cl.queueConn()
	conn.Do = cl.selection.Guard(queues.Conn{Do: queues.Run((&rereader{cl: cl}).run).Do}).Do
	return conn
}

// A statusError is an error with its HTTP status.
type statusError struct {
	code int
	text string
}

func (e statusError) Error() string { return e.text }

func badRequest(text string) error { return statusError{http.StatusBadRequest, text} }

// statusOf returns the HTTP status for an error of package queues or of a handler.
func statusOf(err error) int {
	var known statusError
	switch {
	case errors.As(err, &known):
		return known.code
	case errors.Is(err, queues.ErrNotFound):
		return http.StatusNotFound
	case errors.Is(err, queues.ErrInvalid):
		return http.StatusBadRequest
	case errors.Is(err, queues.ErrUnsupported):
		return http.StatusConflict
	case strings.HasPrefix(err.Error(), "NOPERM"):
		return http.StatusForbidden
	case isOutage(err.Error()):
		return http.StatusServiceUnavailable
	}
	return http.StatusBadGateway
}

func answerResult(w http.ResponseWriter, result any, err error) {
	if err != nil {
		fail(w, statusOf(err), err.Error())
		return
	}
	answer(w, http.StatusOK, result)
}
