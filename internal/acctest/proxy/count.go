package proxy

import (
	"bytes"
	"fmt"
	"maps"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"terraform-provider-proxmox/pvelab"
)

// Count is what went through, as far as the provider has sent it.
type Count struct {
	// Requests by "METHOD /path/{template}", as PVE's schema writes it.
	Requests map[string]int
	// Total is the number of requests.
	Total int
	// Connections is the number of those that were opened.
	Connections int
	// Bytes went over the wire in both directions, TLS included.
	Bytes int64
}

// Count returns what was counted so far.
func (p *Proxy) Count() Count {
	p.mu.Lock()
	defer p.mu.Unlock()
	count := p.count
	count.Requests = maps.Clone(p.count.Requests)

	return count
}

// Since returns what was counted since an earlier state.
func (c Count) Since(earlier Count) Count {
	since := Count{
		Requests: map[string]int{}, Total: c.Total - earlier.Total,
		Connections: c.Connections - earlier.Connections, Bytes: c.Bytes - earlier.Bytes,
	}
	for call, number := range c.Requests {
		if more := number - earlier.Requests[call]; more != 0 {
			since.Requests[call] = more
		}
	}

	return since
}

// shortLived are the reads behind a permission of the gate and behind quorum.
var shortLived = regexp.MustCompile(`/(config|pending)$|^/nodes$|^/cluster/status$`)

// life is for how long the provider relies on a read, at least.
func life(path string) time.Duration {
	if shortLived.MatchString(path) {
		return 2 * time.Second
	}

	return 30 * time.Second
}

// During counts what goes through while something is done, for a budget. It leaves out
// what a busy machine adds: reads that are made again because the answer has grown old,
// or because PVE failed, as its lists do while somebody else's guest is destroyed.
func (p *Proxy) During(do func()) Count {
	begun, before := time.Now(), p.Count()
	do()
	count := p.Count().Since(before)
	calls := slices.DeleteFunc(p.Calls(), func(c Call) bool { return c.Time.Before(begun) })
	for _, call := range renewals(calls) {
		count.Requests[call.Method+" "+pvelab.Template(call.Method, call.Path)]--
		count.Total--
	}

	return count
}

// renewals are the reads that repeat an old or a failed one with no change in between.
func renewals(calls []Call) (again []Call) {
	asked := map[string]time.Time{}
	for i, call := range calls {
		if call.Method != http.MethodGet {
			clear(asked)
			continue
		}
		read := call.Path + "?" + call.query
		if last, known := asked[read]; known && call.Time.Sub(last) >= life(call.Path) {
			again = append(again, call)
		}
		// An answer ages from when it was asked for, which may be right after the call before.
		asked[read] = calls[max(0, i-1)].Time
		if strings.HasPrefix(call.Answer, "5") {
			asked[read] = time.Time{}
		}
	}

	return again
}

// BesidesPolls is the number of requests without those that ask a task whether it has
// ended and how far it is, of which there are as many as the task takes, and without
// those that a run makes once for all resources: whether it may sign in, and the
// cluster's lists.
func (c Count) BesidesPolls() int {
	calls := c.Total
	for _, call := range []string{
		"GET /nodes/{node}/tasks/{upid}/status", "GET /nodes/{node}/tasks/{upid}/log",
		"GET /version", "GET /nodes", "GET /cluster/resources",
	} {
		calls -= c.Requests[call]
	}
	return calls
}

func (p *Proxy) counted(method, path string) {
	call := method + " " + pvelab.Template(method, path)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.count.Requests[call]++
	p.count.Total++
}

// Call is one that went through, for the report of a test that fails.
type Call struct {
	Time         time.Time
	Method, Path string
	// Answer is the first line of what the client got, empty where it got nothing.
	Answer string

	query string
}

// String is one line.
func (c Call) String() string {
	return fmt.Sprintf("%s %s %s: %s", c.Time.Format("15:04:05.000"), c.Method, c.Path, c.Answer)
}

// keptCalls is how many calls are remembered at least.
const keptCalls = 1000

// Calls are the last ones, the oldest first.
func (p *Proxy) Calls() []Call {
	p.mu.Lock()
	defer p.mu.Unlock()

	return slices.Clone(p.calls)
}

func (p *Proxy) remember(call Call) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.calls) >= 2*keptCalls {
		p.calls = slices.Clone(p.calls[keptCalls:])
	}
	p.calls = append(p.calls, call)
}

func firstLine(answer []byte) string {
	line, _, _ := bytes.Cut(answer, []byte("\r\n"))
	_, status, _ := strings.Cut(string(line), " ")

	return status
}

// meter counts the bytes of a connection.
type meter struct {
	net.Conn
	proxy *Proxy
}

func (m *meter) Read(b []byte) (int, error) {
	n, err := m.Conn.Read(b)
	m.add(n)

	return n, err
}

func (m *meter) Write(b []byte) (int, error) {
	n, err := m.Conn.Write(b)
	m.add(n)

	return n, err
}

func (m *meter) add(n int) {
	m.proxy.mu.Lock()
	defer m.proxy.mu.Unlock()
	m.proxy.count.Bytes += int64(n)
}
