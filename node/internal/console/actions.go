package console

import (
	"context"
	"encoding/json"
	"net/http"
	"time"

	"github.com/trivetdb/trivet/node/queues"
)

// A planRequest is the body that asks for a plan.
type planRequest struct {
	queues.Request
	Destination string `json:"to"`
	Library     string `json:"to_library"`

	// These hide the fields of the Request, to tell an empty value from none.
	Search *string `json:"search"`
	Group  *string `json:"group"`
	Limit  *int64  `json:"limit"`
}

// readPlanRequest refuses a selection that is mistyped or empty, and so would select all jobs.
func readPlanRequest(r *http.Request) (p planRequest, _ error) {
	for _, name := range []string{"search", "group", "limit"} {
		if r.URL.Query().Has(name) {
			return p, badRequest(name + " belongs in the body of a plan, not in its URL")
		}
	}
	if r.URL.Query().Has("database") {
		return p, badRequest("name the database with db")
	}
	body := json.NewDecoder(http.MaxBytesReader(nil, r.Body, maxRequest))
	body.DisallowUnknownFields()
	if err := body.Decode(&p); err != nil {
		return p, unreadable(err)
	}
	empty := ""
	if p.Search != nil {
		if p.Request.Search = *p.Search; *p.Search == "" {
			empty = "search"
		}
	}
	if p.Group != nil {
		if p.Request.Group = *p.Group; *p.Group == "" {
			empty = "group"
		}
	}
	if p.Limit != nil {
		if p.Request.Limit = *p.Limit; *p.Limit == 0 && p.Action != queues.Move { // as in "trivet move --count 0"
			empty = "limit"
		}
	}
	if (p.IDs != nil || p.Refs != nil) && len(p.IDs)+len(p.Refs) == 0 {
		empty = "the list of jobs"
	}
	if p.All && empty != "" {
		return p, badRequest(empty + " is empty or 0, which would select all jobs; give a value, or leave it out")
	}
	return p, nil
}

// plan counts the jobs of an action, and returns a token with which the user can run it.
func (c *Console) plan(r queueRequest) (any, error) {
	request, err := readPlanRequest(r.Request)
	if err != nil {
		return nil, err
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
	plan, err := queues.NewPlan(r.Context(), r.conn, r.queue, request.Request)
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
		}{failure{Error: err.Error()}, progress})
		return
	}
	answer(w, http.StatusOK, progress)
}
