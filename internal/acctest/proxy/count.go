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

// Count summarizes the traffic from the provider through the proxy.
type Count struct {
	// Requests by "METHOD /path/{template}", as PVE's schema writes it.
	Requests map[string]int
	// Total is the number of requests.
	Total int
	// Connections is the number of connections opened.
	Connections int
	// Bytes counts both directions, including TLS overhead.
	Bytes int64
}

// Count returns the counts so far.
func (p *Proxy) Count() Count {
	p.mu.Lock()
	defer p.mu.Unlock()
	count := p.count
	count.Requests = maps.Clone(p.count.Requests)

	return count
}

// Since returns the difference from an earlier count.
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

// shortLived matches the reads on which the gate's permissions and the quorum check are based.
var shortLived = regexp.MustCompile(`/(config|pending)$|^/nodes$|^/cluster/status$`)

// cacheLifetime returns the minimum time for which the provider reuses the result of a read.
func cacheLifetime(path string) time.Duration {
	if shortLived.MatchString(path) {
		return 2 * time.Second
	}

	return 30 * time.Second
}

// During counts the traffic while do runs, for comparison with a budget. It excludes the reads that
// a busy machine adds: those repeated because a cached response expired, or because PVE failed, as
// its lists do while another guest is being destroyed.
func (p *Proxy) During(do func()) Count {
	begun, before := time.Now(), p.Count()
	do()
	count := p.Count().Since(before)
	calls := slices.DeleteFunc(p.Calls(), func(c Call) bool { return c.Time.Before(begun) })
	var retries []Call
	p.mu.Lock()
	if p.excludesRetries {
		calls, retries = withoutRetries(calls)
	}
	p.mu.Unlock()
	for _, call := range append(retries, renewals(calls)...) {
		count.Requests[call.Method+" "+pvelab.Template(call.Method, call.Path)]--
		count.Total--
	}

	return count
}

// renewals returns the reads that repeat an expired or failed one, with no change in between.
func renewals(calls []Call) (again []Call) {
	asked := map[string]time.Time{}
	for i, call := range calls {
		if call.Method != http.MethodGet {
			clear(asked)
			continue
		}
		read := call.Path + "?" + call.query
		if last, known := asked[read]; known && call.Time.Sub(last) >= cacheLifetime(call.Path) {
			again = append(again, call)
		}
		// A response ages from the time of its request, which may be right after the previous call.
		asked[read] = calls[max(0, i-1)].Time
		if strings.HasPrefix(call.Response, "5") {
			asked[read] = time.Time{}
		}
	}

	return again
}

// ExcludingPolls returns the number of requests, excluding task polls, whose number depends on the
// task's duration, and the calls that a run makes once for all resources: the login check, the
// cluster-wide lists, the nodes' versions, and the check of next-id.
func (c Count) ExcludingPolls() int {
	calls, logins := c.Total, c.Requests["GET /version"]
	for _, call := range []string{"GET /cluster/status", "GET /nodes/{node}/certificates/info"} {
		calls -= min(logins, c.Requests[call]) // Each login reads the cluster's name and CA.
	}
	for _, call := range []string{
		"GET /nodes/{node}/tasks/{upid}/status", "GET /nodes/{node}/tasks/{upid}/log",
		"GET /version", "GET /nodes", "GET /cluster/resources", "GET /storage", "GET /nodes/{node}/version",
	} {
		calls -= c.Requests[call]
	}
	if c.Requests["GET /cluster/options"] > 0 && c.Requests["GET /cluster/nextid"] > 0 {
		calls -= 2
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

// Call is a call that passed through the proxy, kept for the report of a failing test.
type Call struct {
	Time         time.Time
	Method, Path string
	// Response is the status line that the client received, or empty if it received nothing.
	Response string

	query string
	// busy is set if PVE reported that it was too busy.
	busy bool
}

// String formats the call as one line.
func (c Call) String() string {
	return fmt.Sprintf("%s %s %s: %s", c.Time.Format("15:04:05.000"), c.Method, c.Path, c.Response)
}

// keptCalls is the minimum number of calls that are remembered.
const keptCalls = 1000

// Calls returns the most recent calls, oldest first.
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

func firstLine(response []byte) string {
	line, _, _ := bytes.Cut(response, []byte("\r\n"))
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
