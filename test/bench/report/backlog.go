package report

import (
	"fmt"
	"strings"
)

// A Backlog is one server's fill and drain of a large queue. A figure that was not measured is zero.
type Backlog struct {
	Server  string  `json:"server"`
	Jobs    int64   `json:"jobs"`
	Fill    float64 `json:"fill"`    // jobs a second
	Drain   float64 `json:"drain"`   // jobs a second
	Limit   int64   `json:"limit"`   // bytes of memory that a node may use
	Full    int64   `json:"full"`    // resident bytes of the largest node with all jobs queued
	Peak    int64   `json:"peak"`    // the most anonymous memory of any node
	Disk    int64   `json:"disk"`    // the most disk space of any node
	Restart float64 `json:"restart"` // seconds to the first answer
}

// BacklogTable returns the backlogs as a table in Markdown.
func (r *Run) BacklogTable() string {
	var b strings.Builder
	b.WriteString("| | jobs | fill, jobs/s | drain, jobs/s | limit, MiB | RSS when full, MiB | peak anonymous, MiB | peak disk, MiB | restart, s |\n")
	b.WriteString("|---|--:|--:|--:|--:|--:|--:|--:|--:|\n")
	for _, l := range r.Backlogs {
		var drain, restart string
		if l.Drain > 0 {
			drain = Count(l.Drain)
		}
		if l.Restart > 0 {
			restart = figure(l.Restart)
		}
		fmt.Fprintf(&b, "| %s | %d | %s | %s | %d | %d | %d | %d | %s |\n",
			l.Server, l.Jobs, Count(l.Fill), drain, l.Limit>>20, l.Full>>20, l.Peak>>20, l.Disk>>20, restart)
	}
	return b.String()
}
