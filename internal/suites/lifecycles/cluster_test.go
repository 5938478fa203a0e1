package lifecycles_test

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/pvelab"
)

type object = protocol.Object

const (
	firstTemplate = 9100
	archive       = "local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst"
	diskImage     = "local:import/debian-13-genericcloud-amd64.qcow2"
	// otherStorage is where volumes are moved to.
	otherStorage = "shared-nfs"
)

// setup selects the version, the type of storage and the token. "least" has its privileges through
// a pool, so it can neither list nor delete the volumes of a guest that is gone.
type setup struct{ version, storageType, token string }

// setups has each version, type of storage and token.
var setups = []setup{{"9.2", rbd, "least"}, {"8.4", thin, "full"}, {"8.4", zfs, "least"}}

// cluster is a lab with resources whose volumes are on one storage.
type cluster struct {
	*protocol.Lab

	storage string
	managed []*protocol.Resource
	// foreign are the volumes that were created outside the provider.
	foreign []string
}

func eachSetup(t *testing.T, test func(*testing.T, *cluster)) {
	t.Helper()

	for _, s := range setups {
		t.Run(s.version+"/"+s.storageType+"/"+s.token, func(t *testing.T) {
			t.Parallel()
			test(t, newCluster(t, s, nil))
		})
	}
}

// newCluster starts a lab. limits may be nil.
func newCluster(t *testing.T, s setup, limits object) *cluster {
	t.Helper()

	return newClusterAt(t, s, limits, 500)
}

func newClusterAt(t *testing.T, s setup, limits object, speed float64) *cluster {
	t.Helper()

	block := object{
		"vmid_range": object{"first": vmid, "last": vmid + 99}, "template_range": object{"first": firstTemplate, "last": firstTemplate + 99},
		"defaults": object{"node": "pve1", "pool": "terraform"},
	}
	if limits != nil {
		block["limits"] = limits
	}
	lab := protocol.NewLabOf(t, pvelab.Options{Version: s.version, Speed: speed}, provider.New("test")(), s.token, block)
	c := &cluster{Lab: lab, storage: lab.DiskStorage(s.storageType)}
	id, _ := lab.Token("least")
	user, _, _ := strings.Cut(id, "!")
	grant := byhand.Params{"path": "/storage/" + c.storage, "roles": "PVEDatastoreUser", "users": user, "tokens": id}
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPut, "/access/acl", grant, nil))
	return c
}

func (c *cluster) manage(t *testing.T, resource string) *protocol.Resource {
	t.Helper()

	r := c.Manage(t, resource)
	c.managed = append(c.managed, r)
	return r
}

// create creates a resource.
func (c *cluster) create(t *testing.T, resource string, config object) *protocol.Resource {
	t.Helper()

	r := c.manage(t, resource)
	c.apply(t, r, protocol.Step{Config: config})
	return r
}

// apply runs a step that must succeed without a new warning, leave nothing behind and plan empty.
func (c *cluster) apply(t *testing.T, r *protocol.Resource, step protocol.Step) {
	t.Helper()

	saved := r.Run(t, step)
	unplanned := func(d *tfprotov6.Diagnostic) bool { return !saved.Planning.Contains(d.Summary) }
	if len(saved.Diagnostics().Errors()) > 0 || slices.ContainsFunc(saved.Applying, unplanned) {
		t.Fatalf("%s: %s", saved.Verb, saved.Diagnostics())
	}
	c.wantExactVolumes(t)
	r.WantSettled(t, step)
}

// applyAll runs one apply of several resources in parallel, and returns its errors.
func (c *cluster) applyAll(t *testing.T, all []*protocol.Resource, config func(i int) object) (errs protocol.Diagnostics) {
	t.Helper()

	c.Restart(t)
	plans := make([]*protocol.Saved, len(all))
	for i, r := range all {
		if plans[i] = r.Save(t, protocol.Step{Config: config(i)}); plans[i].Verb == protocol.Refused {
			t.Fatal(plans[i].Planning)
		}
	}
	c.Restart(t)
	var applying sync.WaitGroup
	for _, plan := range plans {
		applying.Go(func() { plan.Apply(t) })
	}
	applying.Wait()
	for _, plan := range plans {
		errs = append(errs, plan.Applying.Errors()...)
	}
	return errs
}

// lock makes operations on the storage time out on its lock.
func (c *cluster) lock(t *testing.T, fault pvelab.StorageLockFault) (unlock func()) {
	t.Helper()

	fault.Storage = c.storage
	return labtest.InjectStorageLock(t, c.Lab.Lab, fault)
}

// allocate creates a volume outside the provider, as one that an earlier guest left.
func (c *cluster) allocate(t *testing.T, owner int, name string) {
	t.Helper()

	params := map[string]string{"vmid": strconv.Itoa(owner), "filename": name, "size": "4M"}
	_, err := c.Do(http.MethodPost, "/nodes/pve1/storage/"+c.storage+"/content", params)
	protocol.Must(t, err)
	c.foreign = append(c.foreign, c.storage+":"+name)
}

// volumes returns the sorted volumes of VMIDs in the provider's ranges.
func (c *cluster) volumes(t *testing.T) (volids []string) {
	t.Helper()

	for _, storage := range []string{c.storage, otherStorage} {
		var all []struct {
			Volid string
			VMID  int
		}
		protocol.Must(t, c.Hand.Call(t.Context(), http.MethodGet, "/nodes/pve1/storage/"+storage+"/content", nil, &all))
		for _, v := range all {
			if v.VMID >= firstTemplate {
				volids = append(volids, v.Volid)
			}
		}
	}
	slices.Sort(volids)
	return volids
}

// configOf returns the configuration of a VM or a container, including what is pending.
func (c *cluster) configOf(t *testing.T, id int) map[string]string {
	t.Helper()

	var raw map[string]any
	if c.Hand.Call(t.Context(), http.MethodGet, fmt.Sprintf("/nodes/pve1/qemu/%d/config", id), nil, &raw) != nil {
		protocol.Must(t, c.Hand.Call(t.Context(), http.MethodGet, fmt.Sprintf("/nodes/pve1/lxc/%d/config", id), nil, &raw))
	}
	config := map[string]string{}
	for key, value := range raw {
		config[key] = fmt.Sprint(value)
	}
	return config
}

// wantExactVolumes checks that the storages have the volumes that the guests in the state have
// attached, those created outside the provider, and no others; and that there are no other guests.
func (c *cluster) wantExactVolumes(t *testing.T) {
	t.Helper()

	want, inState := slices.Clone(c.foreign), map[int]bool{}
	for _, r := range c.managed {
		for _, name := range []string{"vmid", "holder_vmid"} {
			if id, ok := r.State[name].(float64); ok {
				inState[int(id)] = true
			}
		}
	}
	for id := range inState {
		for slot, value := range c.configOf(t, id) {
			if volid := codec.VolumeIn(value); codec.VolumeOwner(volid) == id && slot != "description" {
				want = append(want, volid)
				if strings.HasPrefix(slot, "unused") && !slices.ContainsFunc(c.managed, func(r *protocol.Resource) bool { return r.Tainted }) {
					t.Errorf("guest %d has %s: %s", id, slot, volid)
				}
			}
		}
	}
	slices.Sort(want)
	if got := c.volumes(t); !slices.Equal(got, want) {
		t.Errorf("the storages have %v, want %v", got, want)
	}
	guests, err := c.Hand.Guests(t.Context())
	protocol.Must(t, err)
	for _, guest := range guests {
		if guest.VMID >= firstTemplate && !inState[guest.VMID] {
			t.Errorf("guest %d is in no state, which has %v", guest.VMID, slices.Sorted(maps.Keys(inState)))
		}
	}
}

// wantConverted checks that a template's disks are base images.
func (c *cluster) wantConverted(t *testing.T, template *protocol.Resource) {
	t.Helper()

	for slot, value := range c.configOf(t, int(template.State["vmid"].(float64))) {
		if volid := codec.VolumeIn(value); codec.VolumeOwner(volid) != 0 && !strings.Contains(volid, "base") || slot == "template" && value != "1" {
			t.Errorf("the template has %s: %s", slot, value)
		}
	}
}

func disk(storage string) object { return object{"storage": storage, "size_gib": 1} }

// newVM has two disks and a cloud-init drive.
func (c *cluster) newVM(name string) object {
	return object{
		"name": name, "power": "stopped", "storage": c.storage, "cloud_init": object{"user": "ops"}, "boot_order": []any{"scsi0"},
		"disks": object{"scsi0": disk(c.storage), "scsi1": disk(c.storage)},
	}
}

// clone has the template's disk and cloud-init drive, and a second disk.
func (c *cluster) clone(name string) object {
	return object{"name": name, "power": "stopped", "template": 9000, "storage": c.storage, "disks": object{"scsi1": disk(c.storage)}}
}

func (c *cluster) template(name string) object {
	return object{
		"name": name, "storage": c.storage, "bios": "ovmf", "efi_disk": object{"type": "4m"},
		"disks": object{"scsi0": object{"import_from": diskImage}},
	}
}

// container has a root volume and a mount point.
func (c *cluster) container(name string) object {
	return object{
		"hostname": name, "power": "stopped", "template": archive, "root_volume": disk(c.storage),
		"mount_points": object{"mp0": object{"storage": c.storage, "size_gib": 1, "path": "/data", "backup": true}},
	}
}
