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
	renewed, another := at(4, "GET", "/config"), at(7, "GET", "/config")
	another.query = "current=1"
	failed, repeated := at(12, "GET", "/content"), at(13, "GET", "/content")
	failed.Response = firstLine([]byte("HTTP/1.1 500 Could not open\r\n"))
	calls := []Call{
		at(0, "GET", "/pools"), at(0, "GET", "/config"), at(1, "GET", "/config"), renewed, another,
		at(7, "GET", "/pools"), at(8, "PUT", "/config"), at(11, "GET", "/config"), failed, repeated, repeated,
	}
	if got := renewals(calls); !slices.Equal(got, []Call{renewed, repeated}) {
		t.Errorf("got %v", got)
	}
}
