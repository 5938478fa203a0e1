package contract

import (
	"flag"
	"fmt"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

var labNodes = []string{"pve1", "pve2", "pve3"}

// outage is the failure of one node, as the provider sees it through its endpoints.
type outage struct {
	node string
	// hangs is set if the node stays in the cluster, and only its API does not respond.
	hangs bool
	// endpoints is one of the constants below.
	endpoints string
}

const (
	// single is another node than the one that fails.
	single = "single"
	// withFallbacks has the node that fails first, and the others as fallback endpoints.
	withFallbacks = "fallbacks"
	// balanced has all nodes behind one load balancer.
	balanced = "balanced"
)

func (u outage) String() string {
	return fmt.Sprint(u.node, "/", map[bool]string{false: "down", true: "hung"}[u.hangs], "/", u.endpoints)
}

// eachOutage runs a test on the fake clock for the outages of each node. Without -all or a pattern, it takes a node that
// is down beside a single endpoint, and a ninth of the others. -short takes a ninth of that.
func eachOutage(t *testing.T, name string, test func(*testing.T, outage)) {
	t.Helper()
	takesAll := *everything || strings.Contains(flag.Lookup("test.run").Value.String(), "/")
	for _, node := range labNodes {
		for _, hangs := range []bool{false, true} {
			for _, endpoints := range []string{single, withFallbacks, balanced} {
				u := outage{node, hangs, endpoints}
				full := name + "/" + u.String()
				isSampled := sampled(*sampleSeed, full)
				if testing.Short() {
					isSampled = isSampled && sampled(*sampleSeed, "short "+full)
				} else if !hangs && endpoints == single {
					isSampled = true
				}
				if takesAll || isSampled {
					t.Run(full, func(t *testing.T) {
						t.Parallel()
						protocol.OnFakeClock(t, func(t *testing.T) { test(t, u) })
					})
				}
			}
		}
	}
}

// eachStage takes the node through the outage. It calls check while the node hangs, or else when it has just failed, when
// its last broadcast has expired, and when it has been removed.
func (u outage) eachStage(t *testing.T, lab *protocol.Lab, check func(stage string)) {
	t.Helper()
	time.Sleep(time.Minute)
	if u.hangs {
		protocol.Must(t, lab.Faults().NodeFreeze(u.node))
		check("hung")
		return
	}
	protocol.Must(t, lab.Faults().NodeOffline(u.node))
	check("just failed")
	time.Sleep(10 * time.Minute)
	check("silent")
	protocol.Must(t, lab.Faults().RemoveNode(u.node))
	check("removed")
}

// wantNoOtherBlamed fails if a message blames a healthy node, or the quorum.
func (u outage) wantNoOtherBlamed(t *testing.T, stage string, said protocol.Diagnostics) {
	t.Helper()
	for _, found := range blame.FindAllStringSubmatch(said.String(), -1) {
		if found[1] != u.node {
			t.Errorf("%s: %q is not true: %s", stage, found[0], said)
		}
	}
}

var blame = regexp.MustCompile(`(pve\d) (?:cannot be reached|does not respond|is offline)|(?:no|without|Restore) quorum`)

func nodeAfter(node string) string { return labNodes[(slices.Index(labNodes, node)+1)%len(labNodes)] }

// The hosts of the endpoints, which no request reaches. The checks for a lockout would resolve a name.
const firstHost, secondHost, thirdHost = "127.0.0.1", "127.0.0.2", "127.0.0.3"

// addresses gives the requests for some hosts to nodes of a lab.
type addresses struct {
	nodes  http.RoundTripper
	nodeAt map[string]string
}

func (a addresses) RoundTrip(req *http.Request) (*http.Response, error) {
	req = req.Clone(req.Context())
	req.URL.Host = a.nodeAt[req.URL.Hostname()] + ":8006"
	return a.nodes.RoundTrip(req)
}

// newLab returns a lab whose provider has the outage's endpoints. The node that will fail has a VM and a container in the provider's range.
func (u outage) newLab(t *testing.T, version string) *protocol.Lab {
	t.Helper()
	lab := protocol.NewLabOf(t, pvelab.Options{Version: version}, provider.New("test")(), "full", worldBlock)
	other := nodeAfter(u.node)
	nodeAt := map[string]string{"pve1": other, secondHost: other, thirdHost: nodeAfter(other)} // The lab's Hand calls pve1.
	nodeAt[firstHost] = map[string]string{single: other, withFallbacks: u.node, balanced: "balancer"}[u.endpoints]
	lab.Intercept((&protocol.Balancer{Host: "balancer", Nodes: labNodes}).Before)
	lab.Intercept(func(nodes http.RoundTripper) http.RoundTripper { return addresses{nodes, nodeAt} })
	if u.endpoints == withFallbacks {
		lab.Through(t, firstHost, secondHost, thirdHost)
	} else {
		lab.Through(t, firstHost)
	}
	post("/nodes/"+u.node+"/qemu", "vmid=20050", "name=bystander")(t, lab)
	post("/nodes/"+u.node+"/lxc", "vmid=20051", "hostname=bystander", "ostemplate="+osTemplate, "rootfs=local-zfs:1")(t, lab)
	return lab
}

// serverStartInterval is how long systemd counts the starts of a Ceph metadata server.
const serverStartInterval = 30 * time.Minute

// needsNode reports whether a subject lives on a node, or is configured to use it. The subjects' guests are on pve1.
func (s *subject) needsNode(node string, state o) bool {
	isOfGuest := s.config["vmid"] != nil || s.kind == "firewall" || s.kind == "replication_job"
	if s.kind == "ceph_fs" { // Its destroy stops its metadata servers.
		return node == "pve1" || node == "pve2"
	}
	return state["node"] == node || strings.Contains(fmt.Sprint(s.config), node) || isOfGuest && node == "pve1"
}

// TestResourcesDuringAnOutage shows that no resource changes in silence, and that only its own nodes can stop it.
func TestResourcesDuringAnOutage(t *testing.T) {
	t.Parallel()
	subjects, _ := generate(t)
	file := filepath.Join(newFiles(t).dir, "one.iso")
	for _, in := range subjects {
		if in.variant != "" {
			continue
		}
		if in.kind == "image" { // The fake clock allows no server.
			in = in.as("", o{"url": nil, "source_file": file})
		}
		eachOutage(t, in.kind, in.liveThroughOutage)
	}
}

func (s *subject) liveThroughOutage(t *testing.T, u outage) {
	lab, node := u.newLab(t, s.version), u.node
	if s.root {
		lab.LoginAsRoot(t)
	}
	if s.prepare != nil {
		s.prepare(t, lab)
	}
	r := lab.Manage(t, s.resource())
	apply := func(what string, config o) {
		said := r.Run(t, protocol.Step{Config: config}).Diagnostics()
		if failed := said.Errors(); len(failed) != 0 {
			t.Fatalf("%s: %s", what, failed)
		}
		u.wantNoOtherBlamed(t, what, said)
	}
	create := func(stage string) {
		apply(stage+": create", s.config)
		time.Sleep(time.Minute) // A guest reports its addresses.
		if s.kind == "ceph_fs" {
			time.Sleep(serverStartInterval)
		}
		lab.Restart(t)
		r.Refresh(t)
	}
	create("online")
	isNeeded := s.needsNode(node, r.State)
	u.eachStage(t, lab, func(stage string) {
		lab.Restart(t)
		refreshed := *r
		said := refreshed.Refresh(t)
		u.wantNoOtherBlamed(t, stage, said)
		if refreshed.State == nil && (stage != "removed" || !isNeeded) {
			t.Fatalf("%s: it has vanished: %s", stage, said)
		}
		if s.kind != "connection" && stage != "removed" && !said.Contains(node) {
			refreshed.State.Want(t, r.State) // A null in a resource's state would be drift.
		}
		wantNoSilentChange(t, stage, s.kind, node, r.State, refreshed.State, said)
		if isNeeded {
			return
		}
		r.WantSettled(t, protocol.Step{Config: s.config})
		if len(s.edits) > 0 {
			apply(stage+": update", s.edits[0].apply(t, s.config, 1))
		}
		if s.kind == "volume" { // It is on a shared storage, so a guest that cannot be read may use it.
			r.Run(t, protocol.Step{}).Diagnostics().Errors().WantContains(t, "Cannot delete volume", node)
			apply(stage+": revert", s.config)
			return
		}
		apply(stage+": destroy", nil)
		if s.kind == "fence_action" && u.endpoints == balanced && stage == "just failed" { // A fence proves an absence.
			refused := r.Run(t, protocol.Step{Config: s.config}).Diagnostics().Errors()
			refused.WantContains(t, "the endpoint is a load balancer", "fallback_endpoints")
			u.wantNoOtherBlamed(t, stage, refused)
			lab.Through(t, firstHost, secondHost)
		}
		create(stage)
	})
}

// reportsHealth matches, by kind, the values whose purpose is to show an outage, or the node that responds.
var reportsHealth = map[string]*regexp.Regexp{
	"connection": regexp.MustCompile(`^(answering_node|conditions|failure_domains|nodes\.\w+\.online)\b`), "data.ha": regexp.MustCompile(`^(master|nodes)\b`),
	"data.node": regexp.MustCompile(`^(status|answers_api)$`), "data.nodes": regexp.MustCompile(`^(online|nodes\.\w+\.(status|answers_api))\b`),
	"data.failover": regexp.MustCompile(`\bproblems\b`), "data.replication": regexp.MustCompile(`\bproblems\b`),
}

// changedPaths returns the paths at which an entry has come or gone, or a value has become another known one.
func changedPaths(at string, before, after any) (paths []string) {
	was, is := entriesOf(before), entriesOf(after)
	switch {
	case after == nil, after == "unknown":
		return nil
	case was == nil || is == nil:
		if fmt.Sprint(before) != fmt.Sprint(after) {
			return []string{at}
		}
		return nil
	case len(is) > len(was):
		return []string{at}
	}
	for key := range was {
		below := strings.TrimPrefix(at+"."+key, ".")
		if _, stays := is[key]; !stays {
			paths = append(paths, below)
		}
		paths = append(paths, changedPaths(below, was[key], is[key])...)
	}
	return paths
}

func entriesOf(value any) o {
	entries, _ := value.(o)
	if list, isList := value.([]any); isList {
		entries = o{}
		for i, each := range list {
			entries[strconv.Itoa(i)] = each
		}
	}
	return entries
}

// wantNoSilentChange requires a diagnostic that names the node for any change. Only what was on a removed node is known
// to be gone, and that includes its local backups.
func wantNoSilentChange(t *testing.T, stage, kind, node string, before, after o, said protocol.Diagnostics) {
	t.Helper()
	if said.Contains(node) {
		return
	}
	for _, path := range changedPaths("", before, after) {
		isHealth := reportsHealth[kind] != nil && reportsHealth[kind].MatchString(path)
		wasThere := strings.Contains(path, node) || kind == "image" && before["node"] == node || kind == "data.backups"
		if isGone := strings.HasPrefix(stage, "removed") && wasThere; !isHealth && !isGone {
			t.Errorf("%s: %s has changed at %q, and %s is not named: %s", stage, kind, path, node, said)
		}
	}
}

// lookups are the arguments of the data sources. Any other is read without arguments.
func lookups(node string) map[string][]o {
	return map[string][]o{
		"vm": {{"vmid": 20000}, {"name": "shop"}, {"name": "stays"}}, "container": {{"vmid": 20001}, {"hostname": "shop"}},
		"template": {
			{"vmid": 300},
			{"name": "base", "most_recent": true},
			{"name": "base", "most_recent": true, "allow_missing": true},
			{"with_tags": []any{"golden"}, "most_recent": true},
			{"name": "debian-13"},
		},
		"guests":  {{}, {"marked": true}, {"marked": false}, {"templates": true}, {"details": true}},
		"storage": {{"name": "shared-nfs"}, {"name": "local", "node": node}},
		"node":    {{"name": node}}, "node_settings": {{"node": node}}, "pci_devices": {{"node": node}}, "firewall_log": {{"vmid": 20000}},
		"guest_file": {{"vmid": 20000, "path": "/etc/hostname"}}, "guest_probe": {{"vmid": 20000}},
		"backups": {{}, {"vmid": 20001}}, "failover": {{"vmids": []any{20000}}},
	}
}

// furnish puts something of each kind on a node, and an older template and a VM on another.
func furnish(node string) setup {
	other, at := nodeAfter(node), "/nodes/"+node
	return all(
		strangers,
		post("/nodes/"+other+"/qemu", "vmid=299", "name=base", "tags=golden", "template=1"), post(at+"/qemu", "vmid=300", "name=base", "tags=golden", "template=1"),
		post("/nodes/"+other+"/qemu", "vmid=301", "name=stays"),
		managed("vm", o{"name": "shop", "vmid": 20000, "node": node, "template": 9000, "storage": "shared-nfs"}),
		managed("container", o{"hostname": "shop", "vmid": 20001, "node": node, "template": osTemplate, "root_volume": o{"storage": "local-zfs", "size_gib": 1}}),
		managed("firewall", o{"scope": o{"vm": 20000}, "rules": []any{o{"direction": "in", "action": "DROP"}}}),
		managed("volume", o{"name": "data", "node": node, "storage": "local-lvm", "size_gib": 1}),
		managed("seed_iso", o{"node": node, "storage": "local"}),
		put("/storage/shared-nfs", "content=images,rootdir,iso,backup"), post(at+"/vzdump", "vmid=20001", "storage=shared-nfs"), post(at+"/vzdump", "vmid=20001", "storage=local"),
	)
}

// reader is a data source or a list resource with its arguments.
type reader struct {
	kind, name string
	read       func() (o, protocol.Diagnostics)
}

func readersOf(t *testing.T, lab *protocol.Lab, node string) (readers []reader) {
	for name := range lab.Schemas.DataSourceSchemas {
		kind := strings.TrimPrefix(name, "proxmox_")
		configs := lookups(node)[kind]
		if configs == nil {
			configs = []o{{}}
		}
		for _, config := range configs {
			readers = append(readers, reader{"data." + kind, fmt.Sprint(config), func() (o, protocol.Diagnostics) { return lab.ReadDataSource(t, name, config) }})
		}
	}
	for name, schema := range lab.Schemas.ListResourceSchemas {
		configs := []o{{}}
		for _, each := range schema.Block.Attributes {
			if each.Name == "name" {
				configs = append(configs, o{"name": "shop"})
			}
		}
		for _, config := range configs {
			readers = append(readers, reader{"list." + strings.TrimPrefix(name, "proxmox_"), fmt.Sprint(config), func() (o, protocol.Diagnostics) {
				found, said := lab.List(t, name, config, 0, false)
				names := o{}
				for _, each := range found {
					names[each.Name] = true
				}
				return names, said
			}})
		}
	}
	return readers
}

// TestReadersDuringAnOutage shows that no lookup chooses another result, and that no list shrinks, in silence.
func TestReadersDuringAnOutage(t *testing.T) {
	t.Parallel()
	tier.Long(t)
	eachOutage(t, "readers", func(t *testing.T, u outage) {
		lab := u.newLab(t, "")
		furnish(u.node)(t, lab)
		time.Sleep(time.Minute)
		lab.Restart(t)
		readers, before := readersOf(t, lab, u.node), []o{}
		for _, each := range readers {
			result, said := each.read()
			if before = append(before, result); len(said) != 0 && each.kind != "list.ha_group" { // PVE 9 has no HA groups.
				t.Fatalf("%s %s: %s", each.kind, each.name, said)
			}
		}
		u.eachStage(t, lab, func(stage string) {
			lab.Restart(t)
			for i, each := range readers {
				each.judge(t, stage, u, before[i])
			}
		})
	})
}

func (r reader) judge(t *testing.T, stage string, u outage, before o) {
	t.Helper()
	node := u.node
	after, said := r.read()
	u.wantNoOtherBlamed(t, stage+" "+r.kind, said)
	livesThere := strings.Contains(fmt.Sprint(before, r.name), node) || strings.Contains(r.name, "vmid:2000") || r.kind == "data.guests"
	if after == nil && !livesThere {
		t.Errorf("%s: %s %s does not need %s: %s", stage, r.kind, r.name, node, said)
	}
	if vmid := after["vmid"]; vmid != nil && vmid != before["vmid"] && vmid != 0.0 {
		t.Errorf("%s: %s %s has chosen %v", stage, r.kind, r.name, vmid)
	}
	wantNoSilentChange(t, stage+" "+r.name, r.kind, node, before, after, said)
}
