package node

import (
	"log/slog"
	"strings"
	"testing"
)

func TestPanicOfACollectorIsLogged(t *testing.T) {
	var log strings.Builder
	c := &cachedCollector{Collector: newCollector(func(samples) { panic("odd job") }), log: slog.New(slog.NewTextHandler(&log, nil))}
	if c.collect(); !strings.Contains(log.String(), "odd job") {
		t.Errorf("the log has %q", log.String())
	}
}
