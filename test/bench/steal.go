package main

import (
	"fmt"
	"os"
)

// ticks are the times of all processors since the machine started, in the units of /proc/stat.
type ticks struct {
	all    int64
	stolen int64 // in which a virtual processor had work, and its host ran something else
}

// ticksNow returns zeros where there is no /proc/stat.
func ticksNow() ticks {
	stat, _ := os.ReadFile("/proc/stat")
	return parseTicks(string(stat))
}

// parseTicks reads the first line of /proc/stat, see proc_stat(5). Steal is its eighth figure;
// those after it are parts of the first two.
func parseTicks(stat string) ticks {
	var user, nice, system, idle, iowait, irq, softirq, steal int64
	if _, err := fmt.Sscanf(stat, "cpu %d %d %d %d %d %d %d %d", &user, &nice, &system, &idle, &iowait, &irq, &softirq, &steal); err != nil {
		return ticks{}
	}
	return ticks{all: user + nice + system + idle + iowait + irq + softirq + steal, stolen: steal}
}

// stealSince returns the percentage of the time since then that was stolen.
func (t ticks) stealSince(then ticks) float64 {
	if t.all <= then.all {
		return 0
	}
	return 100 * float64(t.stolen-then.stolen) / float64(t.all-then.all)
}
