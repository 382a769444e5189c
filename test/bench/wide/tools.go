package wide

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"strings"
	"time"

	"github.com/trivetdb/trivet/test/bench/peer"
)

// jobs is the size of the BullMQ queue that the tools work on.
const jobs = 50_000

// toolOperations compare the command line and the HTTP API with the commands that get the same from Redis.
func toolOperations() []Operation {
	queue := "HSET bull:q:meta version bullmq:5.0.0; SET bull:q:id 50000;"
	job := "HSET bull:q:# name mail data $200 opts {} timestamp 1700000000000 priority 0"
	waiting := queue + each(jobs, job+"; LPUSH bull:q:wait #;")
	failed := queue + each(jobs, job+" failedReason timeout finishedOn 1 processedOn 1; ZADD bull:q:failed # #;")
	counts := "LLEN bull:q:wait; LLEN bull:q:active; ZCARD bull:q:delayed; ZCARD bull:q:prioritized; ZCARD bull:q:failed; ZCARD bull:q:completed"
	findQueues := "SCAN 0 COUNT 1000000 MATCH bull:*:meta;" + counts
	alone := crowd{1, 1}
	return []Operation{
		{Name: "trivet retry --all", setup: failed, once: true, load: tool(jobs, "retry bull:q --all --yes"), redis: commands(jobs, each(jobs/1000, "EVAL @retry 0;"))},
		{Name: "trivet purge", setup: waiting, once: true, load: tool(jobs, "purge bull:q --yes"), redis: commands(jobs, each(jobs/1000, "EVAL @purge 0;"))},
		{Name: "trivet backup", setup: waiting, load: repeated(tool(1, "backup --output -")), redis: alone.sends("SAVE")},
		{Name: "trivet queues", setup: waiting, load: repeated(tool(1, "queues")), redis: alone.sends(findQueues)},
		{Name: "HTTP: /queues", setup: waiting, load: asks("/queues", ""), redis: alone.sends(findQueues)},
		{Name: "HTTP: /api/command with 6 commands", setup: waiting, load: asks("/api/command", asJSON(counts)), redis: alone.sends(counts)},
		{Name: "HTTP: /metrics", load: asks("/metrics", ""), redis: alone.sends("INFO ALL; CONFIG GET *; SLOWLOG LEN; LATENCY LATEST")},
	}
}

// tool runs the command line once, which counts as n operations.
func tool(n int, args string) workload {
	return func(ctx context.Context, m peer.Machine, s *peer.Server, _ time.Duration) (int, error) {
		var complaints strings.Builder
		cmd := exec.CommandContext(ctx, m.Trivet, append(strings.Fields(args), "--addr", s.Addrs[s.Lead])...)
		cmd.Stderr = &complaints
		if err := cmd.Run(); err != nil {
			return 0, fmt.Errorf("trivet %s: %w: %s", args, err, &complaints)
		}
		return n, nil
	}
}

// commands sends some once, which counts as n operations.
func commands(n int, text string) workload {
	return func(ctx context.Context, _ peer.Machine, s *peer.Server, _ time.Duration) (int, error) {
		return n, send(ctx, s, text)
	}
}

func repeated(load workload) workload {
	return func(ctx context.Context, m peer.Machine, s *peer.Server, d time.Duration) (int, error) {
		step := func() error {
			_, err := load(ctx, m, s, d)
			return err
		}
		return repeat(1, d, func() (func() error, error) { return step, nil })
	}
}

// asks repeats an HTTP request, which is a POST if it has a body.
func asks(path, body string) workload {
	method := http.MethodGet
	if body != "" {
		method = http.MethodPost
	}
	return repeated(func(ctx context.Context, _ peer.Machine, s *peer.Server, _ time.Duration) (int, error) {
		request, err := http.NewRequestWithContext(ctx, method, "http://"+s.HTTP[s.Lead]+path, strings.NewReader(body))
		if err != nil {
			return 0, err
		}
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			return 0, err
		}
		defer response.Body.Close()
		answer, err := io.ReadAll(response.Body)
		if response.StatusCode != http.StatusOK {
			return 0, fmt.Errorf("%s: %s: %s", path, response.Status, answer)
		}
		return 1, err
	})
}

// asJSON returns commands as the body of /api/command.
func asJSON(text string) string {
	var request struct {
		Commands [][]string `json:"commands"`
	}
	for command := range strings.SplitSeq(text, ";") {
		request.Commands = append(request.Commands, strings.Fields(command))
	}
	body, _ := json.Marshal(request) // strings cannot fail
	return string(body)
}
