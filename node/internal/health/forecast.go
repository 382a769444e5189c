package health

import (
	"math"
	"slices"
	"time"
)

const (
	// forecastStep is the resolution of a forecast's history.
	forecastStep = time.Minute
	// maxPeriod is the longest period that is compared with others, in steps.
	maxPeriod = 256
	// forecastNoise is how much the free space varies on a disk that is not filling: two log segments.
	forecastNoise = 136 << 20
)

// A forecast estimates how fast a disk is filling. The zero value is ready to use.
//
// Free space is a sawtooth, because the log and snapshots take space and give it back. So the forecast
// keeps only the peak of each minute, and looks for three consecutive periods whose peaks fall.
// Short periods follow a burst within minutes, and long ones find a slow trend.
type forecast struct {
	peaks []int64   // of past steps, oldest first
	peak  int64     // of the current step
	began time.Time // of the current step
	rate  float64   // bytes per second; 0 if the disk is not filling
}

// observe adds a sample. The free space should include what the next snapshot will release. A step
// does not end while a snapshot is being written, because that looks like a burst.
func (f *forecast) observe(now time.Time, free int64, snapshotting bool) {
	if f.began.IsZero() {
		f.began = now
	}
	f.peak = max(f.peak, free)
	steps := now.Sub(f.began) / forecastStep
	if steps == 0 || snapshotting {
		return
	}
	for range min(steps, 3*maxPeriod) {
		f.peaks = append(f.peaks[max(0, len(f.peaks)+1-3*maxPeriod):], f.peak)
	}
	f.began, f.peak, f.rate = f.began.Add(steps*forecastStep), free, f.trend()
}

// trend returns the rate over the shortest periods that show a steady fall.
func (f *forecast) trend() float64 {
	recent := int64(math.MaxInt64) // the last fall between periods of half the length
	for period := 1; 3*period <= len(f.peaks); period *= 2 {
		peak := func(ago int) int64 { return slices.Max(f.peaks[len(f.peaks)-(ago+1)*period:][:period]) }
		earlier, later := peak(2)-peak(1), peak(1)-peak(0)
		if fall := min(earlier, later); fall > forecastNoise {
			if recent < fall/2-forecastNoise { // a fall this steep would have shown there, so it is over
				return 0
			}
			return float64(fall) / (float64(period) * forecastStep.Seconds())
		}
		recent = later
	}
	return 0
}

// secondsLeft returns how long so much free space lasts, at least 1, or 0 if the disk is not filling.
func (f *forecast) secondsLeft(free int64) int64 {
	if f.rate == 0 {
		return 0
	}
	return max(1, int64(float64(free)/f.rate))
}
