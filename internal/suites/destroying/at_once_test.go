package destroying

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

const dozen = 12

// busyNodes is the way to a lab's nodes on the fake clock. before, if set, sees each read first, and may respond to it.
type busyNodes struct {
	nodes  http.RoundTripper
	before func(*http.Request) *http.Response
}

func (b *busyNodes) RoundTrip(req *http.Request) (*http.Response, error) {
	if b.before != nil && req.Method == http.MethodGet {
		if resp := b.before(req); resp != nil {
			return resp, nil
		}
	}
	return b.nodes.RoundTrip(req)
}

// busyLab starts a lab on the fake clock. The token "least" is the bootstrap script's, whose privileges come from a pool.
func busyLab(t *testing.T, version, token string) (*protocol.Lab, *busyNodes) {
	t.Helper()
	lab := protocol.NewLabOf(t, pvelab.Options{Speed: 100, Version: version}, provider.New("test")(), token, object{
		"vmid_range": object{"first": 20000, "last": 20099}, "template_range": object{"first": 9100, "last": 9199},
		"defaults": object{"node": "pve1", "storage": "local-lvm", "pool": "terraform"},
	})
	busy := &busyNodes{}
	lab.Intercept(func(nodes http.RoundTripper) http.RoundTripper {
		busy.nodes = nodes
		return busy
	})
	return lab, busy
}

// slowReads delays each read by up to 800 ms.
func slowReads() func(*http.Request) *http.Response {
	var mu sync.Mutex
	random := rand.New(rand.NewPCG(1, 2))
	return func(*http.Request) *http.Response {
		mu.Lock()
		delay := time.Duration(random.Int64N(int64(800 * time.Millisecond)))
		mu.Unlock()
		time.Sleep(delay)
		return nil
	}
}

// crowd describes twelve resources of a type.
type crowd struct {
	resource, version string
	// tokens defaults to the one with all privileges.
	tokens []string
	// prepare may be nil.
	prepare func(*testing.T, *protocol.Lab)
	// config returns a resource's configuration, after it has created what only that one refers to.
	config func(t *testing.T, lab *protocol.Lab, i int) object
	// fails is set if the creations fail, and leave unfinished guests.
	fails bool
	// list must be empty after the destroys. It is for the types that a refresh does not remove from the state.
	list string
}

func numbered(config object, attribute, format string) func(*testing.T, *protocol.Lab, int) object {
	return func(_ *testing.T, _ *protocol.Lab, i int) object {
		return with(config, object{attribute: fmt.Sprintf(format, i)})
	}
}

// onGuest gives each resource a managed VM of its own.
func onGuest(config func(vmid int) object) func(*testing.T, *protocol.Lab, int) object {
	return func(t *testing.T, lab *protocol.Lab, i int) object {
		applied(t, lab, vm.resource, object{"name": fmt.Sprint("host", i), "vmid": 20000 + i, "power": "stopped", "disks": object{"scsi0": object{"size_gib": 1}}})
		return config(20000 + i)
	}
}

func guestCrowds() map[string]crowd {
	both := []string{"full", "least"}
	rules := []any{object{"direction": "in", "action": "ACCEPT", "protocol": "tcp", "destination_port": "80"}}
	return map[string]crowd{
		"vm":                 {resource: vm.resource, tokens: both, config: numbered(with(vm.config, object{"power": "running"}), "name", "web%d")},
		"template":           {resource: template.resource, tokens: both, config: numbered(template.config, "name", "web%d")},
		"container":          {resource: container.resource, tokens: both, config: numbered(with(container.config, object{"power": "running"}), "hostname", "web%d")},
		"container template": {resource: container.resource, tokens: both, config: numbered(containerAsTemplate.config, "hostname", "web%d")},
		"unfinished container": {
			resource: container.resource, tokens: both, fails: true, config: numbered(with(container.config, object{"power": "running"}), "hostname", "web%d"),
			prepare: func(t *testing.T, lab *protocol.Lab) {
				labtest.InjectTask(t, lab.Lab, pvelab.TaskFault{Type: "vzstart", Times: -1, Exit: "no start"})
			},
		},
		"volume":   {resource: volume.resource, tokens: both, config: numbered(object{"storage": "local-lvm", "size_gib": 1}, "name", "data%d")},
		"snapshot": {resource: "proxmox_snapshot", config: onGuest(func(vmid int) object { return object{"name": "before", "vmid": vmid} })},
		"firewall": {
			resource: "proxmox_firewall", tokens: both, list: vm.path("/firewall/rules"),
			config: onGuest(func(vmid int) object { return object{"scope": object{"vm": vmid}, "rules": rules} }),
		},
		"seed_iso": {
			resource: "proxmox_seed_iso", tokens: both, list: "/nodes/pve1/storage/seeds/content",
			config: numbered(object{"storage": "seeds"}, "user_data", "#cloud-config\nhostname: web%d\n"),
		},
		"security group": {resource: "proxmox_firewall", list: "/cluster/firewall/groups", config: func(_ *testing.T, _ *protocol.Lab, i int) object {
			return object{"scope": object{"security_group": fmt.Sprint("service-", i)}, "foreign": true, "rules": rules}
		}},
		"image": {resource: "proxmox_image", config: func(t *testing.T, _ *protocol.Lab, i int) object {
			file := filepath.Join(t.TempDir(), fmt.Sprintf("image%d.iso", i))
			protocol.Must(t, os.WriteFile(file, []byte(file), 0o600))
			return object{"storage": "local", "content": "iso", "source_file": file}
		}},
	}
}

// neverTwelve are the types of object of which a cluster has one, or one for each node, or whose destroy deletes nothing.
var neverTwelve = []string{"cluster_options", "node_settings", "apt_repository", "certificate", "realm_sync"}

// objectConfig makes the configuration of a course one of twelve.
func objectConfig(t *testing.T, lab *protocol.Lab, course objecttest.Course, i int) object {
	t.Helper()
	own := object{"name": fmt.Sprint(course.Config["name"], i)}
	switch strings.TrimPrefix(course.Kind, "proxmox_") {
	case "user":
		own = object{"user_id": fmt.Sprintf("ann%d@pve", i)}
	case "acl":
		own = object{"path": fmt.Sprint("/pool/web", i)}
	case "pool_storage", "pool_vnet":
		own = object{"pool": fmt.Sprint("web", i)}
		objecttest.Post(t, lab, "/pools", byhand.Params{"poolid": own["pool"]})
	case "backup_job":
		own = object{"id": fmt.Sprint("nightly", i)}
	case "replication_job":
		own = object{"id": fmt.Sprintf("%d-0", 200+i)}
		objecttest.Creating("/nodes/pve1/qemu", byhand.Params{"vmid": 200 + i, "scsi0": "local-zfs:1"}).Send(t, lab)
	case "ha_rule":
		own["guests"] = []any{200 + i}
		objecttest.Creating("/nodes/pve1/qemu", byhand.Params{"vmid": 200 + i}).Send(t, lab)
		objecttest.Post(t, lab, "/cluster/ha/resources", byhand.Params{"sid": fmt.Sprint("vm:", 200+i), "state": "ignored"})
	case "sdn_vnet":
		own["tag"] = 20 + i
	case "sdn_controller":
		own["evpn"], own["isis"] = nil, object{"node": "pve1", "domain": fmt.Sprint("d", i), "interfaces": []any{"eth1"}, "network_entity": "49.0001.1921.6800.2001.00"}
	case "ceph_pool":
		own["pg_num"], own["pg_num_min"] = 8, nil
	case "ceph_fs":
		own["pg_num"] = 8
		objecttest.Creating(fmt.Sprint("/nodes/pve1/ceph/mds/server", i), nil).Send(t, lab)
	case "sdn_subnet":
		own = object{"cidr": fmt.Sprintf("10.7.%d.0/24", i), "gateway": nil, "dhcp_ranges": nil}
	case "sdn_fabric":
		own["ipv4_prefix"] = fmt.Sprintf("10.255.%d.0/24", i)
	case "sdn_fabric_node":
		own = object{"fabric": fmt.Sprint("mesh", i), "ipv4_address": fmt.Sprintf("10.254.%d.1", i), "interfaces": nil}
		objecttest.Post(t, lab, objecttest.FabricsPath, byhand.Params{"id": own["fabric"], "protocol": "openfabric", "ip_prefix": fmt.Sprintf("10.254.%d.0/24", i)})
	case "zfs_pool":
		disk := pvelab.Disk{Device: fmt.Sprintf("/dev/sd%c", 'h'+i), Serial: fmt.Sprint("T", 10+i)}
		protocol.Must(t, lab.Faults().SetDisk("pve1", disk))
		own["raid_level"], own["disks"] = "single", []any{disk.Serial}
	}
	return with(course.Config, own)
}

func allCrowds() map[string]crowd {
	crowds := guestCrowds()
	for _, course := range objecttest.Courses {
		name := strings.TrimPrefix(course.Kind, "proxmox_")
		if _, exists := crowds[name]; exists || slices.Contains(neverTwelve, name) {
			continue
		}
		c := crowd{resource: course.Kind, config: func(t *testing.T, lab *protocol.Lab, i int) object { return objectConfig(t, lab, course, i) }}
		if course.Versions != nil {
			c.version = course.Versions[0]
		}
		c.prepare = func(t *testing.T, lab *protocol.Lab) {
			for _, call := range course.Before {
				call.Send(t, lab)
			}
			if course.Prepare != nil {
				course.Prepare(t, lab)
			}
			if name == "acme_account" {
				lab.LoginAsRoot(t)
			}
		}
		crowds[name] = c
	}
	return crowds
}

// Each destroy lists the others, which vanish before it reads them.
func TestTwelveAreDestroyedAtOnce(t *testing.T) {
	t.Parallel()
	for name, c := range allCrowds() {
		if c.tokens == nil {
			c.tokens = []string{"full"}
		}
		for _, token := range c.tokens {
			t.Run(name+"/"+token, func(t *testing.T) {
				t.Parallel()
				protocol.OnFakeClock(t, func(t *testing.T) {
					lab, busy := busyLab(t, cmp.Or(c.version, labtest.Version()), token)
					c.destroyAtOnce(t, lab, func() { busy.before = slowReads() })
				})
			})
		}
	}
}

func (c crowd) destroyAtOnce(t *testing.T, lab *protocol.Lab, slowDown func()) {
	if c.prepare != nil {
		c.prepare(t, lab)
	}
	var all, copies []*protocol.Resource
	for i := range dozen {
		r := lab.Manage(t, c.resource)
		if problems := r.Run(t, step{Config: c.config(t, lab, i)}).Diagnostics().Errors(); r.State == nil || c.fails != (len(problems) > 0) {
			t.Fatalf("creation %d has the errors %s", i, problems)
		}
		all, copies = append(all, r), append(copies, new(*r))
		if c.resource == "proxmox_ceph_fs" { // Otherwise the third destroy would exceed systemd's limit of starts.
			protocol.Must(t, lab.Faults().FailCephFS(fmt.Sprint(r.State["name"])))
		}
	}

	lab.Restart(t)
	var plans []*protocol.Saved
	for _, r := range all {
		saved := r.Save(t, step{})
		if saved.Verb != protocol.Delete {
			t.Fatal(saved.Planning)
		}
		plans = append(plans, saved)
	}
	lab.Restart(t)
	slowDown()
	var destroys sync.WaitGroup
	for _, saved := range plans {
		destroys.Go(func() {
			if said := saved.Apply(t); len(said) != 0 {
				t.Errorf("a destroy has reported: %s", said)
			}
		})
	}
	destroys.Wait()

	if c.list != "" {
		var left []object
		protocol.Must(t, lab.Hand.List(t.Context(), c.list, nil, &left))
		if len(left) != 0 {
			t.Errorf("%s still has %v", c.list, left)
		}
		return
	}
	lab.Restart(t)
	for i, r := range copies {
		if said := r.Refresh(t); r.State != nil {
			t.Errorf("resource %d still exists: %s", i, said)
		}
	}
}
