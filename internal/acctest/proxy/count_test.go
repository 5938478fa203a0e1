package proxy

import (
	"slices"
	"testing"
	"time"
)

func TestRenewals(t *testing.T) {
	t.Parallel()
	at := func(second int64, method, path string) Call {
		return Call{Time: time.Unix(second, 0), Method: method, Path: path}
	}
	renewed := at(4, "GET", "/a")
	calls := []Call{at(0, "GET", "/a"), at(1, "GET", "/a"), renewed, at(7, "GET", "/b"), at(8, "PUT", "/a"), at(11, "GET", "/a")}
	if got := renewals(calls); !slices.Equal(got, []Call{renewed}) {
		t.Errorf("got %v", got)
	}
}
