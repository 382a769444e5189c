package client

import (
	"testing"
	"time"
)

// TestPauseGrows begins pauses while there is one.
func TestPauseGrows(t *testing.T) {
	var p Pause
	now := time.Now()
	b := &Wait{Wake: make(chan struct{}, 1)}
	p.begin(now.Add(time.Hour), true)
	p.begin(now.Add(time.Minute), false)
	if !p.Hold(b, false) || !b.Until.Equal(now.Add(time.Hour)) {
		t.Errorf("until %v", b.Until)
	}
	p.End()
	if b.next != Turn || p.On.Load() {
		t.Error("who is held back was not told")
	}
	p.Release(b)
	p.begin(now.Add(-time.Second), true)
	if p.Hold(b, true) || p.On.Load() {
		t.Error("a pause that is over holds back")
	}
	p.begin(now.Add(time.Hour), false)
	if p.Hold(b, false) || !p.Hold(b, true) {
		t.Error("a pause of writes")
	}
}
