// Package tick times what a process does regularly so that it falls together. To wake an idle
// process costs far more than most such work does.
package tick

import "time"

var start = time.Now()

// Until returns the time to the next tick of a period: more than 0, and the period at most.
// Ticks are at whole multiples of their periods since the start of the process.
func Until(period time.Duration) time.Duration {
	return period - (time.Since(start)%period+period)%period // the clock of testing/synctest begins before start
}

// Every calls f at each tick of a period until stop is closed. Ticks that pass while f runs are
// left out.
func Every(stop <-chan struct{}, period time.Duration, f func()) {
	timer := time.NewTimer(Until(period))
	defer timer.Stop()
	for {
		select {
		case <-timer.C:
			f()
			timer.Reset(Until(period))
		case <-stop:
			return
		}
	}
}
