package console

import (
	"context"
	"encoding/json"
	"net/http"
	"time"

	"github.com/trivetdb/trivet/node/queues"
)

// plan counts the jobs of an action, and returns a token with which the user can run it.
func (c *Console) plan(r queueRequest) (any, error) {
	var request struct {
		queues.Request
		Destination string `json:"to"`
		Library     string `json:"to_library"`
	}
	// A mistyped "search" or "limit" must not select all jobs.
	body := json.NewDecoder(http.MaxBytesReader(nil, r.Body, maxRequest))
	body.DisallowUnknownFields()
	if err := body.Decode(&request); err != nil {
		return nil, badRequest("the request is not the expected JSON: " + err.Error())
	}
	if request.Destination != "" {
		to, err := c.finders.of(r.user).Destination(finderContext(r.Request), r.conn.Do, r.queue, request.Library, request.Destination)
		if err != nil {
			return nil, err
		}
		request.To = &to
	}
	defer c.plans.counting.Add(-1)
	if c.plans.counting.Add(1) > maxCounting {
		return nil, statusError{http.StatusTooManyRequests, "this node is counting the jobs of too many other actions; try again soon"}
	}
	plan, err := r.queue.Plan(r.Context(), r.conn, request.Request)
	if err != nil {
		return nil, err
	}
	return struct {
		Token string `json:"plan"`
		*queues.Plan
	}{c.plans.add(r.user, plan), plan}, nil
}

// stepTime is how long one request works on a plan before it reports progress. It is also how
// soon a user can stop an action.
const stepTime = 500 * time.Millisecond

// runPlan works on a plan, and answers its totals so far. Once the plan is finished, it answers
// the same totals and changes nothing, so a request can safely be sent again.
func (c *Console) runPlan(w http.ResponseWriter, r *http.Request, cl *client) {
	plan := c.plans.find(cl.user, r.PathValue("plan"))
	if plan == nil {
		fail(w, http.StatusNotFound, "this plan has expired, or belongs to another node or user; start the action again")
		return
	}
	// A step that was cut off would leave the outcome of its jobs unknown.
	ctx, began := context.WithoutCancel(r.Context()), time.Now()
	progress, err := plan.Step(ctx, cl.queueConn())
	for err == nil && !progress.Finished && time.Since(began) < stepTime && r.Context().Err() == nil {
		progress, err = plan.Step(ctx, cl.queueConn())
	}
	if plan.Creates {
		c.finders.of(cl.user).Forget()
	}
	if err != nil {
		answer(w, statusOf(err), struct {
			failure
			queues.Progress
		}{failure{err.Error()}, progress})
		return
	}
	answer(w, http.StatusOK, progress)
}
