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

func TestWithoutRetries(t *testing.T) {
	t.Parallel()
	read, clone, destroy := Call{Method: "GET", Path: "/pending"}, Call{Method: "POST", Path: "/clone"}, Call{Method: "DELETE", Path: "/vm"}
	poll, timedOut, cleanUp := Call{Method: "GET", Path: "/status"}, Call{Method: "GET", Path: "/status", busy: true}, Call{Method: "POST", Path: "/qemu"}
	needed, retries := withoutRetries([]Call{read, clone, timedOut, read, cleanUp, clone, poll, read, destroy, timedOut, cleanUp})
	if want := []Call{read, clone, poll, read, destroy, timedOut}; !slices.Equal(needed, want) {
		t.Errorf("got %v, want %v", needed, want)
	}
	if want := []Call{clone, timedOut, read, cleanUp, cleanUp}; !slices.Equal(retries, want) {
		t.Errorf("got the retries %v, want %v", retries, want)
	}
}
