package console

import (
	"cmp"
	"errors"
	"slices"
	"strconv"

	"github.com/trivetdb/trivet/node/queues"
)

// maxPage limits the jobs in one answer.
const maxPage = 100

func listJobs(r queueRequest) (any, error) {
	params := r.URL.Query()
	count, _ := strconv.Atoi(params.Get("count")) // anything but a positive number means the default
	offset, err := strconv.ParseInt(cmp.Or(params.Get("offset"), "0"), 10, 64)
	if err != nil {
		return nil, badRequest("offset must be the number of jobs to skip")
	}
	page, err := r.queue.Page(r.Context(), r.conn, queues.Query{
		State: queues.State(params.Get("state")), Filter: queues.Filter{Search: params.Get("search"), Data: slices.Contains([]string{"true", "True", "1"}, params.Get("in_data")), Group: params.Get("group")},
		Cursor: params.Get("cursor"), Offset: offset, Count: min(max(count, 0), maxPage),
	})
	if errors.Is(err, queues.ErrUnsupported) { // callers may ask every queue for every state
		return map[string]any{"jobs": []queues.Job{}, "next": "", "unsupported": err.Error()}, nil
	}
	return page, err
}

func showJob(r queueRequest) (any, error) {
	params := r.URL.Query()
	if params.Get("job") == "" {
		return nil, badRequest("name a job with job=ID")
	}
	return r.queue.Job(r.Context(), r.conn, queues.State(params.Get("state")), params.Get("job"))
}

func groupErrors(r queueRequest) (any, error) {
	params := r.URL.Query()
	return r.queue.Errors(r.Context(), r.conn, cmp.Or(queues.State(params.Get("state")), queues.Failed), params.Get("cursor"))
}
