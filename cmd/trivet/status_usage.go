package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/trivetdb/trivet/cmd/trivet/internal/display"
	"github.com/trivetdb/trivet/node/server"
)

func usageTable(databases []server.Database) display.Table {
	t := display.Table{Header: []string{"DB", "KEYS", "SIZE", "QUOTA", "USED", "POLICY", "EVICTED"}}
	for _, d := range databases {
		quota, used := "-", "-"
		if d.MaxBytes > 0 {
			quota, used = display.Bytes(float64(d.MaxBytes)), fmt.Sprintf("%d%%", 100*d.Bytes/d.MaxBytes)
		}
		t.Add(d.DB, d.Keys, display.Bytes(float64(d.Bytes)), quota, used, d.Policy, d.EvictedKeys)
	}
	return t
}

// noteUsage names the largest databases, if there are several.
func noteUsage(out io.Writer, databases []server.Database) {
	const shown = 4
	if len(databases) < 2 {
		return
	}
	largest := slices.SortedStableFunc(slices.Values(databases), func(a, b server.Database) int { return cmp.Compare(b.Bytes, a.Bytes) })
	var sizes []string
	for _, d := range largest[:min(len(largest), shown)] {
		sizes = append(sizes, fmt.Sprintf("%s in database %d", display.Bytes(float64(d.Bytes)), d.DB))
	}
	fmt.Fprintf(out, "data: %s; --usage shows all databases\n", strings.Join(sizes, ", "))
}
