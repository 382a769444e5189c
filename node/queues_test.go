package node

import (
	"encoding/json"
	"io"
	"net/http"
	"testing"

	"github.com/trivetdb/trivet/node/queues"
)

// TestQueuePage asks for queues by HTTP, as KEDA and the console do, and by metrics.
func TestQueuePage(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		leader := c.settled()
		client := leader.client()
		defer client.Close()
		ctx := t.Context()
		client.SAdd(ctx, "queues", "mail")
		client.LPush(ctx, "queue:mail", `{"class":"Mail","jid":"1","args":["joe"]}`, `{"class":"Mail","jid":"2","args":["ann"]}`)
		if err := client.LPop(ctx, "queue:mail").Err(); err != nil {
			t.Fatal(err)
		}
		get := func(m *member, path string, to any) {
			t.Helper()
			r, err := c.http().Get("http://" + m.conf.HTTP + path)
			if err != nil {
				t.Fatal(err)
			}
			defer r.Body.Close()
			text, _ := io.ReadAll(r.Body)
			if err := json.Unmarshal(text, to); err != nil || r.StatusCode != 200 {
				t.Fatalf("%s: %d, %s, %v", path, r.StatusCode, text, err)
			}
		}
		for _, m := range c.members {
			var q queues.Queue
			get(m, "/queues?key=queue:mail", &q)
			if q.Library != "sidekiq" || q.Waiting == nil || *q.Waiting != 1 || q.In == nil || *q.In == 0 || q.Oldest == nil || *q.Oldest > 60 {
				t.Errorf("%s: %+v", m.conf.Name, q)
			}
			var empty queues.Queue
			get(m, "/queues?key=none&db=3", &empty)
			if empty.Waiting == nil || *empty.Waiting != 0 || empty.Oldest == nil || *empty.Oldest != 0 || empty.DB != 3 {
				t.Errorf("a queue without jobs: %+v", empty)
			}
			var list struct{ Jobs []queues.Job }
			get(m, "/queues/jobs?library=sidekiq&name=mail&state=waiting", &list)
			if len(list.Jobs) != 1 || list.Jobs[0].Name != "Mail" || string(list.Jobs[0].Data) != `["joe"]` {
				t.Errorf("%+v", list.Jobs)
			}
		}
		// The first job may be too long for the console to read.
		client.Eval(ctx, "redis.call('SELECT', 2) return redis.call('RPUSH', 'large', ('j'):rep(9e6))", nil)
		var large queues.Queue
		if get(leader, "/queues?key=large&db=2", &large); *large.Waiting != 1 || large.Oldest == nil {
			t.Errorf("a queue with a large job: %+v", large)
		}
		client.Eval(ctx, "redis.call('SELECT', 2) return redis.call('RPUSH', 'later', 'a', 'b')", nil)
		var page queues.Listing
		if get(leader, "/queues?count=2", &page); len(page.Queues) != 2 || *page.Queues[1].Waiting != 2 || page.Next == "" {
			t.Errorf("the page with that queue: %+v", page)
		}
		// Who may only read one queue sees that one.
		if err := client.Do(ctx, "ACL", "SETUSER", "watcher", "on", ">secret", "+@read", "%R~queue:mail", "%R~queues").Err(); err != nil {
			t.Fatal(err)
		}
		client.RPush(ctx, "other", "x")
		request, _ := http.NewRequest("GET", "http://"+leader.conf.HTTP+"/queues", nil)
		request.SetBasicAuth("watcher", "secret")
		reply, err := c.http().Do(request)
		if err != nil {
			t.Fatal(err)
		}
		defer reply.Body.Close()
		var all struct{ Queues []queues.Queue }
		if err := json.NewDecoder(reply.Body).Decode(&all); err != nil || reply.StatusCode != 200 {
			t.Fatalf("%d, %v", reply.StatusCode, err)
		}
		for _, q := range all.Queues {
			if readable := q.Name == "mail"; readable != (q.Waiting != nil) {
				t.Errorf("a user with few rights sees %+v", q)
			}
		}
		if len(all.Queues) == 0 {
			t.Error("a user with few rights sees nothing")
		}
		untilScraped(t, "the leader has metrics of the queue", func() bool {
			return leader.metric(`trivet_queue_jobs{db="0",library="sidekiq",queue="mail",state="waiting"}`) == "1" &&
				leader.metric(`trivet_queue_added_total{db="0",library="sidekiq",queue="mail"}`) == "2" &&
				leader.metric(`trivet_queue_removed_total{db="0",library="sidekiq",queue="mail"}`) == "1"
		})
	})
}
