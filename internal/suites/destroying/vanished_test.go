package destroying

import (
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/lifecycle/ctreinstall"
	"terraform-provider-proxmox/internal/lifecycle/volumes"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/rolling"
)

// victim is the VMID of the guest that vanishes.
const victim = 20005

// scene is a lab in which something vanishes.
type scene struct {
	*protocol.Lab

	t    *testing.T
	busy *busyNodes
}

// client returns a new client with the provider's token.
func (s scene) client() *proxmox.Client {
	block := s.Block()
	c, err := proxmox.New(proxmox.Options{
		Endpoint: s.NodeURL("pve1"), TokenID: block["token_id"].(string), TokenSecret: block["token_secret"].(string), Transport: s.busy,
		VMIDRange: proxmox.VMIDRange{First: 20000, Last: 20099},
	})
	protocol.Must(s.t, err)
	return c
}

func (s scene) send(method, path string, params byhand.Params) {
	s.t.Helper()
	objecttest.Call{Method: method, Path: path, Params: params}.Send(s.t, s.Lab)
}

// grant gives the bootstrap script's token more privileges.
func (s scene) grant(path, privileges string) {
	id, _ := s.Token("least")
	user, _, _ := strings.Cut(id, "!")
	s.send(http.MethodPost, "/access/roles", byhand.Params{"roleid": "More", "privs": privileges})
	s.send(http.MethodPut, "/access/acl", byhand.Params{"path": path, "roles": "More", "users": user, "tokens": id})
}

func (s scene) victimVM(more object) {
	applied(s.t, s.Lab, vm.resource, with(vm.at(victim).config, more))
}

func (s scene) dataSource(name string, block object) func() string {
	return func() string {
		_, said := s.ReadDataSource(s.t, name, block)
		return said.String()
	}
}

func (s scene) list(name string, block object) func() string {
	return func() string {
		_, said := s.List(s.t, name, block, 0, false)
		return said.String()
	}
}

// planDestroy returns what the plan of a destroy reports.
func (s scene) planDestroy(resource string, config object) func() string {
	r := applied(s.t, s.Lab, resource, config)
	return func() string { return r.Save(s.t, step{}).Planning.String() }
}

func errorText(_ any, err error) string {
	if err != nil {
		return err.Error()
	}
	return ""
}

// listThenRead is a place that lists and then reads.
type listThenRead struct {
	// read matches the path of the read.
	read string
	// prepare creates what vanishes. Its result lists and reads, and returns the errors and the users that it has found.
	prepare func(s scene) func() string
}

// vanishes checks that a place reports nothing if remove is called right before its read.
func (l listThenRead) vanishes(s scene, remove func()) {
	act, read := l.prepare(s), regexp.MustCompile(l.read+"$")
	s.Restart(s.t)
	var hasVanished atomic.Bool
	s.busy.before = func(req *http.Request) *http.Response {
		if read.MatchString(req.URL.RequestURI()) && !hasVanished.Swap(true) {
			remove()
		}
		return nil
	}
	if said := act(); said != "" || !hasVanished.Load() {
		s.t.Errorf("the read was sent: %v; got %q, want nothing", hasVanished.Load(), said)
	}
}

// isDenied checks that a place reports a read that is denied although its object still exists.
func (l listThenRead) isDenied(s scene) {
	act, read := l.prepare(s), regexp.MustCompile(l.read+"$")
	s.Restart(s.t)
	s.busy.before = func(req *http.Request) *http.Response {
		if !read.MatchString(req.URL.RequestURI()) {
			return nil
		}
		return errorResponse(req, http.StatusForbidden, "Permission check failed (/vms/20005, VM.Audit)")
	}
	if act() == "" {
		s.t.Error("the denied read was not reported")
	}
}

func errorResponse(req *http.Request, status int, text string) *http.Response {
	return &http.Response{
		StatusCode: status, Status: fmt.Sprint(status, " ", text), Request: req, Header: http.Header{"Content-Type": {"application/json"}},
		Body: io.NopCloser(strings.NewReader(`{"data":null,"message":"` + text + `\n"}`)),
	}
}

func inScene(t *testing.T, name, token string, test func(scene)) {
	t.Helper()
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		protocol.OnFakeClock(t, func(t *testing.T) {
			lab, busy := busyLab(t, labtest.Version(), token)
			test(scene{lab, t, busy})
		})
	})
}

const (
	victimConfig = `/20005/pending`
	victimStatus = `/qemu(/20005/status/current|\?.*)?`
)

var readersOfGuests = map[string]listThenRead{
	"holders": {victimConfig, func(s scene) func() string {
		applied(s.t, s.Lab, container.resource, with(container.at(victim).config, object{"hostname": "other"}))
		s.send(http.MethodPut, container.at(victim).path("/config"), byhand.Params{"hostname": records.ContainerHolderName(20000)})
		return func() string {
			return errorText(ctreinstall.Holders(s.t.Context(), s.client(), proxmox.Guest{Kind: guestconfig.KindContainer, VMID: 20000, Node: "pve1"}))
		}
	}},
	"search for a uid": {victimConfig, func(s scene) func() string {
		s.victimVM(nil)
		return func() string {
			return errorText(s.client().FindByUID(s.t.Context(), guestconfig.KindVM, records.NewUID()))
		}
	}},
	"users of a LUN": {victimConfig, func(s scene) func() string {
		s.victimVM(nil)
		return func() string { return strings.Join(s.client().View.NodesWithUnknownLUNUses(s.t.Context()), " ") }
	}},
	"users of a mapping": {victimConfig, func(s scene) func() string {
		s.victimVM(nil)
		s.grant("/mapping", "Mapping.Audit,Mapping.Modify")
		return s.planDestroy(objecttest.USBCourse.Kind, objecttest.USBCourse.Config)
	}},
	"users of a security group": {`/20005/firewall/rules`, func(s scene) func() string {
		s.victimVM(nil)
		s.grant("/", "Sys.Audit")
		return s.usersOfGroup
	}},
	"proxmox_guests": {victimConfig, func(s scene) func() string {
		s.victimVM(nil)
		return s.dataSource("proxmox_guests", object{"details": true})
	}},
	"proxmox_template": {victimConfig, func(s scene) func() string {
		s.victimVM(object{"name": "debian-13"})
		s.send(http.MethodPost, vm.at(victim).path("/template"), nil)
		return s.dataSource("proxmox_template", object{"name": "debian-13", "most_recent": true})
	}},
	"list of VMs": {victimConfig, func(s scene) func() string {
		s.victimVM(nil)
		return s.list(vm.resource, object{})
	}},
	"list of firewalls": {`/20005/firewall/rules`, func(s scene) func() string {
		s.victimVM(nil)
		return s.list("proxmox_firewall", object{})
	}},
	"members of a group": {victimStatus, func(s scene) func() string {
		s.victimVM(object{"power": "running", "rolling_update": object{"group": "web"}})
		return func() string {
			_, unavailable, err := rolling.Members(s.t.Context(), s.client(), "web")
			return strings.Join(unavailable, " ") + errorText(nil, err)
		}
	}},
	"users of a growing volume": {`/20005/status/current`, func(s scene) func() string {
		volid := applied(s.t, s.Lab, volume.resource, object{"name": "data", "storage": "local-lvm", "size_gib": 1}).State["volume_id"].(string)
		s.send(http.MethodPost, "/nodes/pve1/qemu", byhand.Params{"vmid": victim, "pool": "terraform", "scsi1": volid})
		return func() string {
			c := s.client()
			held, err := volumes.LookUpVolume(s.t.Context(), c, volid)
			protocol.Must(s.t, err)
			return errorText(volumes.ResizingUser(s.t.Context(), c, held))
		}
	}},
	"users of a seed": {victimConfig, func(s scene) func() string {
		uid := applied(s.t, s.Lab, vm.resource, vm.at(victim).config).State["uid"].(string)
		return func() string {
			return errorText(nil, lifecycle.Eject(s.t.Context(), s.client(), proxmox.VolumeUser{VMID: victim, Node: "pve1", UID: uid}, "seeds:iso/old.iso"))
		}
	}},
}

func (s scene) usersOfGroup() string {
	name := proxmox.GroupName("unused")
	users, err := s.client().Firewall.ReferencedBy(s.t.Context(), proxmox.FirewallScope{Kind: proxmox.FirewallCluster}, []proxmox.FirewallName{name})
	return strings.Join(users[name], " ") + errorText(nil, err)
}

func TestGuestThatVanishesBeforeItsReadIsGone(t *testing.T) {
	t.Parallel()
	for name, place := range readersOfGuests {
		for _, token := range []string{"full", "least"} {
			inScene(t, name+"/"+token, token, func(s scene) {
				place.vanishes(s, func() { protocol.Must(s.t, s.Hand.Destroy(s.t.Context(), victim)) })
			})
		}
		inScene(t, name+"/denied", "least", place.isDenied)
	}
}

// PVE takes a guest out of its pool before it frees the VMID.
func TestGuestInTheLastStepOfItsDestroyIsGone(t *testing.T) {
	t.Parallel()
	inScene(t, "holders", "least", func(s scene) {
		readersOfGuests["holders"].vanishes(s, func() {
			s.send(http.MethodPut, "/pools", byhand.Params{"poolid": "terraform", "vms": victim, "delete": 1})
		})
	})
}

func (s scene) underHA(vmid int) {
	applied(s.t, s.Lab, vm.resource, with(vm.at(vmid).config, object{"name": fmt.Sprint("ha", vmid), "storage": "shared-nfs", "ha": object{}}))
}

func (s scene) scratchStorage() {
	s.send(http.MethodPost, "/storage", byhand.Params{"storage": "scratch", "type": "dir", "path": "/tank/scratch", "content": "iso,backup"})
}

// zfsPool creates the pool "tank".
func (s scene) zfsPool() *protocol.Resource {
	objecttest.AddDisks(s.t, s.Lab)
	return applied(s.t, s.Lab, "proxmox_zfs_pool", object{"node": "pve1", "name": "tank", "raid_level": "single", "disks": []any{"S1"}, "on_destroy": "wipe"})
}

func TestObjectThatVanishesBeforeItsReadIsGone(t *testing.T) {
	t.Parallel()
	deleting := func(path string, params byhand.Params) func(scene) {
		return func(s scene) { s.send(http.MethodDelete, path, params) }
	}
	const scratchContent = `/storage/scratch/content.*`
	deletesScratch, purgesVictim := deleting("/storage/scratch", nil), deleting(vm.at(victim).path(""), byhand.Params{"purge": 1})
	for name, test := range map[string]struct {
		listThenRead

		remove func(scene)
	}{
		"security group": {listThenRead{`/groups/other`, func(s scene) func() string {
			s.send(http.MethodPost, "/cluster/firewall/groups", byhand.Params{"group": "other"})
			return s.usersOfGroup
		}}, deleting("/cluster/firewall/groups/other", nil)},
		"VNet": {listThenRead{`/vnets/web/firewall/rules`, func(s scene) func() string {
			s.send(http.MethodPost, "/cluster/sdn/zones", byhand.Params{"zone": "lab", "type": "simple"})
			s.send(http.MethodPost, "/cluster/sdn/vnets", byhand.Params{"vnet": "web", "zone": "lab"})
			s.send(http.MethodPut, "/cluster/sdn", nil)
			return s.usersOfGroup
		}}, func(s scene) {
			s.send(http.MethodDelete, "/cluster/sdn/vnets/web", nil)
			s.send(http.MethodPut, "/cluster/sdn", nil)
		}},
		"IP set of a reinstalled container": {listThenRead{`/20000/firewall/ipset/old`, func(s scene) func() string {
			config := with(container.config, object{"reinstall": object{"trigger": "a"}})
			r := applied(s.t, s.Lab, container.resource, config)
			s.send(http.MethodPost, container.path("/firewall/ipset"), byhand.Params{"name": "old"})
			return func() string {
				return r.Run(s.t, step{Config: config.With(s.t, "reinstall.trigger", "b")}).Diagnostics().Errors().String()
			}
		}}, deleting(container.path("/firewall/ipset/old"), nil)},
		"pool": {listThenRead{`/pools\?poolid=other.*`, func(s scene) func() string {
			s.send(http.MethodPost, "/pools", byhand.Params{"poolid": "other"})
			return s.planDestroy("proxmox_storage", object{"name": "scratch", "dir": object{"path": "/srv/scratch"}})
		}}, deleting("/pools", byhand.Params{"poolid": "other"})},
		"storage with backups": {listThenRead{scratchContent, func(s scene) func() string {
			s.scratchStorage()
			return s.dataSource("proxmox_backups", object{})
		}}, deletesScratch},
		"storage with images": {listThenRead{scratchContent, func(s scene) func() string {
			s.scratchStorage()
			return s.list("proxmox_image", object{})
		}}, deletesScratch},
		"storage on a ZFS pool": {listThenRead{scratchContent, func(s scene) func() string {
			pool := s.zfsPool()
			s.scratchStorage()
			return func() string { return pool.Run(s.t, step{}).Diagnostics().Errors().String() }
		}}, deletesScratch},
		"ZFS pool": {listThenRead{`/disks/zfs/tank`, func(s scene) func() string {
			pool := s.zfsPool()
			return func() string { return pool.Refresh(s.t).Errors().String() }
		}}, deleting("/nodes/pve1/disks/zfs/tank", nil)},
		"HA guest in proxmox_failover": {listThenRead{victimConfig, func(s scene) func() string {
			s.underHA(20000)
			s.underHA(victim)
			return func() string {
				state, said := s.ReadDataSource(s.t, "proxmox_failover", object{})
				if problems := fmt.Sprint(state["problems"]); strings.Contains(problems, "20005") {
					return problems
				}
				return said.String()
			}
		}}, purgesVictim},
		"HA guest that would migrate along": {listThenRead{victimConfig, func(s scene) func() string {
			s.underHA(20000)
			s.underHA(victim)
			s.send(http.MethodPost, "/cluster/ha/rules", byhand.Params{"rule": "near", "type": "resource-affinity", "affinity": "positive", "resources": "vm:20000,vm:20005"})
			time.Sleep(time.Minute) // HA's manager takes the guests over.
			return func() string {
				move, err := lifecycle.CheckHAMove(s.t.Context(), s.client(), proxmox.Guest{Kind: guestconfig.KindVM, VMID: 20000, Node: "pve1"}, "pve2")
				return move.Refusal + errorText(nil, err)
			}
		}}, purgesVictim},
	} {
		inScene(t, name, "full", func(s scene) { test.vanishes(s, func() { test.remove(s) }) })
	}
}

func TestStorageThatTheApplyDeletesMeanwhileStillProtectsItsZFSPool(t *testing.T) {
	t.Parallel()
	inScene(t, "with a volume", "full", func(s scene) {
		pool := s.zfsPool()
		storage := applied(s.t, s.Lab, "proxmox_storage", object{"name": "scratch", "nodes": []any{"pve1"}, "zfspool": object{"pool": "tank"}})
		s.Restart(s.t)
		ofPool := pool.Save(s.t, step{})
		s.send(http.MethodPost, "/nodes/pve1/storage/scratch/content", byhand.Params{"vmid": 999, "filename": "vm-999-disk-0", "size": "4M"})
		s.Restart(s.t)
		ofStorage := storage.Save(s.t, step{})
		s.Restart(s.t)
		var isDeleted atomic.Bool
		s.busy.before = func(req *http.Request) *http.Response {
			if strings.HasSuffix(req.URL.Path, "/storage/scratch/content") && !isDeleted.Swap(true) {
				ofStorage.Apply(s.t)
			}
			return nil
		}
		ofPool.Apply(s.t).Errors().WantContains(s.t, "still had volumes")
	})
}
