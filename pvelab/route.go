package pvelab

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"sync"

	"terraform-provider-proxmox/pvelab/internal/apischema"
)

// call is one API request as a handler sees it.
type call struct {
	lab    *Lab
	ctx    context.Context //nolint:containedctx // a call lives no longer than its request.
	auth   principal
	method string
	// userAgent is the client's User-Agent header.
	userAgent string
	// path is the request's path relative to /api2/json.
	path   string
	params params
	// node is the {node} in the path, or else the node that received the request.
	node string
	// via is the node that received the request.
	via string
	// upload is the file of a multipart request.
	upload *upload
	// instant makes the call's tasks take no time; see [Lab.Do].
	instant bool

	// later are the functions queued by unlocked.
	later []func()
}

// unlocked queues f to run without the lab's lock, after the handler and before the response is
// sent.
func (c *call) unlocked(f func()) { c.later = append(c.later, f) }

// handler handles a call whose parameters and permissions have been checked. Its result becomes
// "data" in the response.
type handler func(c *call) (any, error)

// route is one method of one path of the API.
type route struct {
	method, template string
	segments         []string
	run              handler
}

type router struct {
	routes []*route
	root   *pathNode
}

// pathNode is a node in the path tree. As in PVE, a fixed name takes precedence over a placeholder.
type pathNode struct {
	fixed   map[string]*pathNode
	any     *pathNode
	name    string
	methods map[string]*route
}

// greedy placeholders match the rest of the path, including slashes.
var greedy = map[string]bool{"volume": true, "cidr": true}

func newRouter() *router { return &router{root: &pathNode{}} }

// Reads returns the sorted paths for which the lab serves GET, with placeholders as in PVE's API
// schema ("/nodes/{node}/qemu").
func (l *Lab) Reads() []string {
	var paths []string
	for _, rt := range l.router.routes {
		if rt.method == http.MethodGet {
			paths = append(paths, rt.template)
		}
	}
	slices.Sort(paths)
	return paths
}

// routes registers every endpoint that the lab serves.
func (l *Lab) routes() {
	l.handle("GET", "/", apiIndex)
	l.routeTasks()
	l.routeAccess()
	l.routeCluster()
	l.routeFirewall()
	l.routeStorage()
	l.routeCeph()
	l.routeDisks()
	l.routeQemu()
	l.routeLXC()
	l.routeHA()
	l.routeReplication()
	l.routeNodePower()
	l.routeBulk()
	l.routeObjects()
	l.routeBackups()
}

func apiIndex(*call) (any, error) {
	return subdirs("subdir", "version", "cluster", "nodes", "storage", "access", "pools"), nil
}

// handle registers the handler for a method and a path, written as in the schema.
func (l *Lab) handle(method, template string, h handler) {
	l.router.add(&route{method: method, template: template, segments: splitPath(template), run: h})
}

func (r *router) add(rt *route) {
	r.routes = append(r.routes, rt)
	n := r.root
	for _, seg := range rt.segments {
		n = n.child(seg)
	}
	if n.methods == nil {
		n.methods = map[string]*route{}
	}
	n.methods[rt.method] = rt
}

func (n *pathNode) child(seg string) *pathNode {
	if name, ok := placeholder(seg); ok {
		if n.any == nil {
			n.any = &pathNode{name: name}
		}
		return n.any
	}
	if n.fixed == nil {
		n.fixed = map[string]*pathNode{}
	}
	if n.fixed[seg] == nil {
		n.fixed[seg] = &pathNode{}
	}
	return n.fixed[seg]
}

// find returns the route of a path and the values of its placeholders, or nil.
func (r *router) find(method, path string) (*route, map[string]string) {
	values := map[string]string{}
	n := r.root
	segs := splitPath(asBytes(path)) // PVE decodes parameters as UTF-8, but not the path.
	for i, seg := range segs {
		if next := n.fixed[seg]; next != nil {
			n = next
			continue
		}
		n = n.any
		if n == nil || strings.ContainsAny(seg, " \t\r\n") { // PVE's placeholders do not match whitespace.
			return nil, nil
		}
		if greedy[n.name] {
			values[n.name] = strings.Join(segs[i:], "/")
			break
		}
		values[n.name] = seg
	}
	rt := n.methods[method]
	if rt == nil {
		return nil, nil
	}
	return rt, values
}

func splitPath(path string) []string {
	return strings.FieldsFunc(path, func(r rune) bool { return r == '/' })
}

func placeholder(seg string) (string, bool) {
	if strings.HasPrefix(seg, "{") && strings.HasSuffix(seg, "}") {
		return seg[1 : len(seg)-1], true
	}
	return "", false
}

// endpoints lists the routes that the lab serves, as "METHOD /path" in the schema's notation.
func endpoints() []string {
	out := make([]string, 0, len(served().routes))
	for _, r := range served().routes {
		if key := r.method + " " + r.template; key != apischema.RootIndex {
			out = append(out, key)
		}
	}
	return out
}

// served returns the routes, which are the same for every lab.
var served = sync.OnceValue(func() *router {
	l := &Lab{router: newRouter()}
	l.routes()
	return l.router
})

// Template returns the path template of a request as in PVE's API schema ("/nodes/{node}/qemu"), or
// "?" if the lab does not serve it. The path is relative to /api2/json.
func Template(method, path string) string {
	if rt, _ := served().find(method, path); rt != nil {
		return rt.template
	}
	return "?"
}
