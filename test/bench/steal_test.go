package main

import "testing"

func TestSteal(t *testing.T) {
	then := parseTicks("cpu  100 0 100 100 0 0 0 50 0 0\ncpu0 1 2 3 4 5 6 7 8 9 10\n")
	now := parseTicks("cpu  140 5 130 150 10 5 10 100 30 5\ncpu0 1 2 3 4 5 6 7 8 9 10\n")
	if got := now.stealSince(then); got != 25 {
		t.Errorf("%v %% stolen, want 25", got)
	}
	if got := parseTicks("").stealSince(parseTicks("")); got != 0 {
		t.Errorf("%v %% stolen without /proc/stat", got)
	}
	if ticksNow().all == 0 {
		t.Error("this machine's /proc/stat was not understood")
	}
}
