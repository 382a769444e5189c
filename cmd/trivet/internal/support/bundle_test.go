package support

import (
	"strings"
	"testing"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/node/server"
)

func TestMaskMetrics(t *testing.T) {
	const metrics = `trivet_is_leader 1
trivet_queue_jobs{library="rq",queue="private"} 2
some_other{db="0",new_label="private\",db=\"1"} 3
process_open_fds 4
`
	if got := maskMetrics(metrics); got != "trivet_is_leader 1\nprocess_open_fds 4\n" {
		t.Errorf("got:\n%s", got)
	}
}

// TestUnreachableNode lists each file that is missing.
func TestUnreachableNode(t *testing.T) {
	const nobody = "127.0.0.1:1"
	client := admin.Dialer{}.Open(nobody)
	defer client.Close()
	files := collectNode(t.Context(), admin.Member{Member: server.Member{HTTP: nobody}, Client: client})
	for _, name := range []string{"status.json", "info.txt", "config.txt", "metrics.txt"} {
		if _, ok := files[name]; ok || !strings.Contains(files["errors.txt"], name+": ") {
			t.Errorf("%s is not reported as missing: %q", name, files)
		}
	}
}
