package pvelab

import (
	"testing"
	"time"
)

func TestClockPin(t *testing.T) {
	t.Parallel()

	clock, at := newClock(1), time.Unix(1_000_000_000, 0)
	if clock.Pin(at); !clock.Now().Equal(at) {
		t.Errorf("the pinned clock shows %s", clock.Now())
	}
	if clock.Pin(time.Time{}); clock.Now().Year() <= at.Year() {
		t.Errorf("the unpinned clock shows %s", clock.Now())
	}
}
