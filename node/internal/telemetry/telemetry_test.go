package telemetry_test

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	collector "go.opentelemetry.io/proto/slim/otlp/collector/metrics/v1"
	traces "go.opentelemetry.io/proto/slim/otlp/collector/trace/v1"
	common "go.opentelemetry.io/proto/slim/otlp/common/v1"
	"google.golang.org/protobuf/proto"

	"github.com/trivetdb/trivet/test/cluster"
)

// A receiver takes OTLP over HTTP, and keeps what it got as lines.
type receiver struct {
	*httptest.Server
	mu    sync.Mutex
	lines []string
}

func receive(t *testing.T) *receiver {
	r := &receiver{}
	r.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		body := io.Reader(q.Body)
		if q.Header.Get("Content-Encoding") == "gzip" {
			body, _ = gzip.NewReader(body)
		}
		data, err := io.ReadAll(body)
		if bytes.Contains(data, []byte("xyzzy")) {
			t.Errorf("%s: keys or values were sent: %q", q.URL, data)
		}
		if errors.Is(err, io.ErrUnexpectedEOF) { // the node has ended in the middle of an export
			return
		}
		if err == nil {
			err = r.take(q.URL.Path, data)
		}
		if err != nil {
			t.Errorf("%s: %v", q.URL, err)
			w.WriteHeader(http.StatusBadRequest)
		}
		w.Header().Set("Content-Type", "application/x-protobuf")
	}))
	t.Cleanup(r.Close)
	return r
}

func (r *receiver) take(path string, data []byte) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch path {
	case "/v1/metrics":
		var m collector.ExportMetricsServiceRequest
		if err := proto.Unmarshal(data, &m); err != nil {
			return err
		}
		for _, of := range m.ResourceMetrics {
			for _, scope := range of.ScopeMetrics {
				for _, one := range scope.Metrics {
					r.lines = append(r.lines, "metric "+one.Name+texts(of.Resource.Attributes))
				}
			}
		}
	case "/v1/traces":
		var m traces.ExportTraceServiceRequest
		if err := proto.Unmarshal(data, &m); err != nil {
			return err
		}
		for _, of := range m.ResourceSpans {
			for _, scope := range of.ScopeSpans {
				for _, s := range scope.Spans {
					took := time.Duration(s.EndTimeUnixNano - s.StartTimeUnixNano)
					r.lines = append(r.lines, fmt.Sprint("span ", s.Name, " ", took > 0 && took < time.Minute, texts(s.Attributes), texts(of.Resource.Attributes)))
				}
			}
		}
	default:
		return fmt.Errorf("no such signal")
	}
	return nil
}

func texts(all []*common.KeyValue) string {
	var b strings.Builder
	for _, a := range all {
		if s, ok := a.Value.Value.(*common.AnyValue_StringValue); ok {
			fmt.Fprintf(&b, " %s=%s", a.Key, s.StringValue)
		} else {
			fmt.Fprintf(&b, " %s=%d", a.Key, a.Value.GetIntValue())
		}
	}
	return b.String()
}

// has reports whether a line has all the words.
func (r *receiver) has(words ...string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.ContainsFunc(r.lines, func(line string) bool {
		return !slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(line+" ", w+" ") })
	})
}

// TestTelemetry has a node send to a receiver what SLOWLOG and /metrics have, and nothing of
// what the commands are about.
func TestTelemetry(t *testing.T) {
	r := receive(t)
	t.Setenv("OTEL_METRIC_EXPORT_INTERVAL", "200")
	t.Setenv("OTEL_BSP_SCHEDULE_DELAY", "100")
	t.Setenv("OTEL_RESOURCE_ATTRIBUTES", "deployment.environment.name=test")
	for name, start := range map[string]func() *cluster.Cluster{
		"flag": func() *cluster.Cluster { return cluster.Start(t, 1, "--otlp-endpoint", r.URL) },
		"variable": func() *cluster.Cluster {
			t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", r.URL)
			return cluster.Start(t, 1)
		},
	} {
		r.mu.Lock()
		r.lines = nil
		r.mu.Unlock()
		c := start()
		n := c.Settled()
		conn := n.Client()
		defer conn.Close()
		for _, args := range [][]any{{"CONFIG", "SET", "slowlog-log-slower-than", "0"}, {"MSET", "xyzzy-key", "xyzzy-value", "b", "2"}} {
			if err := conn.Do(t.Context(), args...).Err(); err != nil {
				t.Fatal(args, err)
			}
		}
		node := "service.instance.id=" + n.Name
		for _, want := range [][]string{
			{"span mset true", "trivet.keys=2", "db.operation.batch.size=1", "user.name=default", node, "service.name=trivet"},
			{"metric trivet_applied_index", node, "deployment.environment.name=test"},
			{"metric trivet_command_seconds"},
		} {
			for end := time.Now().Add(time.Minute); !r.has(want...); time.Sleep(50 * time.Millisecond) {
				if time.Now().After(end) {
					r.mu.Lock()
					t.Fatalf("%s: nothing has %q: %q", name, want, r.lines)
				}
			}
		}
	}
}
