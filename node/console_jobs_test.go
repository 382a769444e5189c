package node

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/node/queues"
)

// An apiUser calls a member's JSON API.
type apiUser struct {
	t    *testing.T
	m    *member
	name string // "" for the default user
}

// call sends a GET, or a POST if there is a body, checks the status, and decodes the answer into to.
func (u apiUser) call(path, body string, code int, to any) {
	u.t.Helper()
	method := http.MethodGet
	if body != "" {
		method = http.MethodPost
	}
	r, err := http.NewRequest(method, "http://"+u.m.conf.HTTP+path, strings.NewReader(body))
	if err != nil {
		u.t.Fatal(err)
	}
	if u.name != "" {
		r.SetBasicAuth(u.name, "secret")
	}
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded") // as curl -d does
	reply, err := u.m.c.http().Do(r)
	if err != nil {
		u.t.Fatal(err)
	}
	defer reply.Body.Close()
	var answer json.RawMessage
	if err = json.NewDecoder(reply.Body).Decode(&answer); err == nil && to != nil {
		err = json.Unmarshal(answer, to)
	}
	if err != nil || reply.StatusCode != code {
		u.t.Fatalf("%s %s: status %d, want %d: %.300s, %v", path, body, reply.StatusCode, code, answer, err)
	}
}

// plan returns the path that runs an action, and its count.
func (u apiUser) plan(queue, request string) (string, int64) {
	u.t.Helper()
	var p struct {
		Plan  string
		Count int64
	}
	u.call("/api/queues/plans?"+queue, request, 200, &p)
	return "/api/queues/plans/" + p.Plan, p.Count
}

func (u apiUser) run(plan string) (progress queues.Progress) {
	u.t.Helper()
	for !progress.Finished {
		u.call(plan, "{}", 200, &progress)
	}
	return progress
}

// addDeadJobs adds jobs of Sidekiq that have failed, each later than the one before.
func addDeadJobs(m *member, from, to int) {
	args := []any{"ZADD", "dead"}
	for i := from; i < to; i++ {
		args = append(args, 1000+i, fmt.Sprintf(`{"class":"Mail","jid":"j%d","queue":"mail","args":[],"error_class":%q,"error_message":"user %d"}`,
			i, []string{"Timeout", "Bounced", "Bounced"}[i%3], i))
	}
	m.must(args...)
}

// TestJobsAPI finds and retries failed jobs at a follower that redirects Redis clients.
func TestJobsAPI(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		var log buffer
		c := startCluster(t, 3, func(conf *Config) { conf.OnFollower, conf.Log = Redirect, slog.New(slog.NewTextHandler(&log, nil)) })
		leader := c.settled()
		follower := c.others(leader)[0]
		leader.must("SADD", "queues", "mail")
		addDeadJobs(leader, 0, 900)
		leader.must("ACL", "SETUSER", "ann", "on", ">secret", "~*", "+@all")
		leader.must("ACL", "SETUSER", "joe", "on", ">secret", "~*", "+@read")
		time.Sleep(2*queues.SampleInterval + time.Second)
		ann, joe := apiUser{t, follower, "ann"}, apiUser{t, follower, "joe"}

		var page queues.Page
		joe.call("/queues/jobs?name=mail&state=failed&count=2", "", 200, &page)
		if page.Total != 900 || len(page.Jobs) != 2 || page.Jobs[0].ID != "j899" || page.Jobs[0].Error != "Bounced: user 899" {
			t.Fatalf("the first page: %+v", page)
		}
		for query, want := range map[string]string{"cursor=" + page.Next: "j897", "offset=899": "j0", "search=USER+450": "j450"} {
			if joe.call("/queues/jobs?name=mail&state=failed&"+query, "", 200, &page); len(page.Jobs) == 0 || page.Jobs[0].ID != want {
				t.Errorf("%s: %+v, want %s first", query, page.Jobs, want)
			}
		}
		var job queues.Job
		if joe.call("/queues/job?name=mail&state=failed&job=j7", "", 200, &job); job.Error != "Bounced: user 7" {
			t.Errorf("one job: %+v", job)
		}
		var history queues.History
		if joe.call("/queues/history?name=mail", "", 200, &history); !hasValue(history.Failed, 900) {
			t.Errorf("the history: %+v", history)
		}
		var groups queues.ErrorGroups
		if joe.call("/queues/errors?name=mail", "", 200, &groups); len(groups.Groups) != 2 || groups.Groups[0].Count != 600 {
			t.Fatalf("the errors: %+v", groups)
		}
		bounced := `{"action":"retry","state":"failed","all":true,"group":"` + groups.Groups[0].ID + `"}`

		var shown struct{ Denied string }
		if joe.call("/queues?name=mail", "", 200, &shown); !strings.Contains(shown.Denied, "no permissions") {
			t.Errorf("a reader is told %q", shown.Denied)
		}
		forbidden, _ := joe.plan("name=mail", `{"action":"delete","state":"failed","all":true}`)
		joe.call(forbidden, "{}", 403, nil)
		ann.call(forbidden, "{}", 404, nil)

		// A plan touches only the jobs that it has counted, and only once.
		plan, count := ann.plan("name=mail", bounced)
		addDeadJobs(leader, 900, 930)
		for range 2 {
			if done := ann.run(plan).Done; count != 600 || done != 600 || leader.must("LLEN", "queue:mail") != int64(600) || leader.must("ZCARD", "dead") != int64(330) {
				t.Errorf("%d jobs were counted, and %d retried", count, done)
			}
		}
		for _, want := range [][]string{{"user=ann", "action=retry", "queue=mail"}, {"user=joe", "NOPERM"}} {
			if !slices.ContainsFunc(log.lines(), func(line string) bool {
				return !slices.ContainsFunc(want, func(part string) bool { return !strings.Contains(line, part) })
			}) {
				t.Errorf("no line of the log has %q", want)
			}
		}
	})
}

// TestJobsAPIErrors sends requests that cannot be carried out.
func TestJobsAPIErrors(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		m := startCluster(t, 1, nil).settled()
		m.must("RPUSH", "mail", "a", "b")
		m.must("HSET", "hash", "a", "b")
		const plans = "/api/queues/plans?name=mail"
		for _, test := range []struct {
			path, body string
			code       int
			want       string
		}{
			{"/queues?name=maill", "", 404, "did you mean mail?"},
			{"/queues?id=nonsense", "", 404, "no such queue"},
			{"/queues?key=mail&library=rq", "", 404, "no queue is called mail"},
			{"/queues?key=mail&db=x", "", 400, "db must be a database number"},
			{"/queues/jobs?state=waiting", "", 400, "name a queue"},
			{"/queues/jobs?name=mail&state=done", "", 400, "use waiting"},
			{"/queues/jobs?name=mail&state=waiting&offset=x", "", 400, "offset"},
			{"/queues/jobs?name=mail&state=waiting&cursor=x", "", 400, "cursor"},
			{"/queues/jobs?name=mail&state=failed", "", 200, "cannot be listed"},
			{"/queues/job?name=mail&state=waiting", "", 400, "name a job"},
			{"/queues/job?name=mail&state=waiting&job=7", "", 404, "no waiting job 7"},
			{"/queues/workers?name=mail", "", 409, "not known"},
			{plans, `{"action":"delete","state":"waiting","all":true,"serach":"a"}`, 400, `unknown field "serach"`},
			{plans, `{"action":"delete","state":"waiting"}`, 400, "name some jobs"},
			{plans, `{"action":"delete","state":"waiting","all":true,"search":""}`, 400, "search is empty"},
			{plans, `{"action":"delete","state":"waiting","all":true,"group":""}`, 400, "group is empty"},
			{plans, `{"action":"delete","state":"waiting","all":true,"limit":0}`, 400, "limit is empty or 0"},
			{plans, `{"action":"delete","state":"waiting","all":true,"ids":[]}`, 400, "list of jobs is empty"},
			{plans, `{"action":"delete","state":"waiting","ids":[""]}`, 400, "cannot be empty"},
			{plans, `{"action":"delete","state":"waiting","all":true,"to":"other"}`, 400, "only the action move"},
			{plans, `{"action":"delete","state":"waiting","all":true,"parents":"own"}`, 400, "parents is"},
			{plans, `{"action":"move","state":"waiting","all":true,"limit":0,"to":"other"}`, 200, ""},
			{plans, `{"action":"pause"}`, 200, ""},
			{plans, `{"action":"run","state":"delayed","all":true}`, 409, "cannot be listed"},
			{plans, `{"action":"move","state":"waiting","all":true}`, 400, "name the queue"},
			{plans, `{"action":"move","state":"waiting","all":true,"to":"hash"}`, 400, "is a hash"},
			{"/api/queues/plans/nonsense", "{}", 404, "expired"},
		} {
			var answer struct{ Error, Unsupported string }
			if (apiUser{t, m, ""}).call(test.path, test.body, test.code, &answer); !strings.Contains(answer.Error+answer.Unsupported, test.want) {
				t.Errorf("%s %s: %+v, want %q", test.path, test.body, answer, test.want)
			}
		}
		if n := m.must("LLEN", "mail"); n != int64(2) {
			t.Errorf("%v jobs are left", n)
		}
	})
}
