package failover

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

const (
	leftBehind = "has left its HA resource or replicas behind"
	mayDelete  = "may delete the replicas of a deleted guest"
)

// staysDown keeps HA from recovering a guest.
var staysDown = o{"ha": o{"state": "disabled"}}

// loseNode lets the jobs run, and removes pve3 with its directory. It returns the replicas of guest 20000.
func (c cluster) loseNode() map[string]pvelab.VolumeContents {
	c.t.Helper()
	time.Sleep(settling)
	replicas := c.contentsOn("pve2", "20000")
	protocol.Must(c.t, errors.Join(c.Faults().RemoveNode("pve3"), c.Faults().DeleteNodeDirectory("pve3")))
	time.Sleep(settling)
	return replicas
}

// runCommands runs the commands of a message that remove an HA resource or a job.
func (c cluster) runCommands(message protocol.Diagnostics) {
	c.t.Helper()
	for _, found := range regexp.MustCompile("`ha-manager remove (\\S+)`").FindAllStringSubmatch(message.String(), -1) {
		c.do("DELETE", "/cluster/ha/resources/"+found[1], nil)
	}
	for _, found := range regexp.MustCompile("`pvesr delete (\\S+) --force`").FindAllStringSubmatch(message.String(), -1) {
		c.do("DELETE", "/cluster/replication/"+found[1], params{"force": "1"})
	}
}

func (c cluster) wantContents(node string, want map[string]pvelab.VolumeContents) {
	c.t.Helper()
	if got := c.contentsOn(node, "20000"); len(want) == 0 || !maps.Equal(got, want) {
		c.t.Errorf("%s has %v, want %v", node, got, want)
	}
}

// TestRemovedNodeKeepsWhatIsMoved follows the guide for a replicated guest, a template, and a guest of another state.
func TestRemovedNodeKeepsWhatIsMoved(t *testing.T) {
	t.Parallel()
	eachKind(t, func(t *testing.T, c cluster, guest *protocol.Resource, config o) {
		c.do("POST", "/nodes/pve3/qemu", params{"vmid": "9100", "name": "golden", "scsi0": "shared-nfs:1", "template": "1"})
		c.do("POST", "/nodes/pve3/qemu", params{"vmid": "110", "name": "theirs", "scsi0": "shared-nfs:1"})
		c.apply(guest, with(config, staysDown))
		time.Sleep(settling)
		contents := c.contentsOn("pve3", "20000")
		protocol.Must(t, c.Faults().RemoveNode("pve3"))
		c.wantNoChanges(guest, with(config, staysDown)).Single(t, "ls /etc/pve/nodes/pve3/", `VM 9100 "golden", a template`, `VM 110 "theirs"`)

		for _, vmid := range []int{20000, 9100, 110} {
			protocol.Must(t, c.Faults().MoveGuestConfig(vmid, "pve2"))
		}
		protocol.Must(t, c.Faults().DeleteNodeDirectory("pve3"))
		time.Sleep(time.Minute)
		wantNone(t, c.apply(guest, with(config, o{"node": "pve2", "replication": o{"pve1": o{}}, "ha": o{"state": "started"}})), leftBehind)
		c.apply(c.Manage(t, vm), o{"name": "clone", "node": "pve2", "template": 9100, "power": "stopped"})
		time.Sleep(settling)
		c.wantOn("pve2")
		c.wantContents("pve2", contents)
		c.wantReplica("")
	})
}

func TestTemplateOfARemovedNodeNamesTheOtherGuests(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		ranges := o{"vmid_range": o{"first": 20000, "last": 20099}, "template_range": o{"first": 21000, "last": 21099}}
		c := cluster{protocol.NewLabOf(t, pvelab.Options{}, provider.New("test")(), "full", ranges), t}
		c.do("POST", "/nodes/pve3/qemu", params{"vmid": "110", "name": "theirs"})
		template := c.Manage(t, "proxmox_template")
		config := o{"name": "golden", "vmid": 21000, "node": "pve3", "storage": "shared-nfs", "boot_order": []any{"scsi0"}, "disks": o{"scsi0": o{"size_gib": 1}}}
		c.apply(template, config)
		time.Sleep(time.Minute)
		protocol.Must(t, c.Faults().RemoveNode("pve3"))
		c.plan(template, config).Planning.WantContains(t, "move its file", `VM 110 "theirs"`)
		protocol.Must(t, errors.Join(c.Faults().MoveGuestConfig(21000, "pve2"), c.Faults().DeleteNodeDirectory("pve3")))
		c.wantNoChanges(template, with(config, o{"node": "pve2"}))
	})
}

func TestNewGuestDoesNotTakeOverALostOne(t *testing.T) {
	t.Parallel()
	eachKind(t, func(t *testing.T, c cluster, guest *protocol.Resource, config o) {
		c.apply(guest, with(config, staysDown))
		replicas := c.loseNode()
		config = with(config, o{"node": "pve1", "ha": o{}})
		c.plan(guest, config).Planning.Warnings().WantContains(t, leftBehind, ":20000", "20000-0", "-20000-disk-0 on pve2", "last copy")

		// Another state has no refresh that could tell, and this guest configures neither HA nor replication.
		c.plan(c.Manage(t, vm), with(onStorage(vm, "local-zfs"), o{"node": "pve1"})).Planning.Errors().Single(t, "Choose another vmid", "-20000-disk-0 on pve2")
		c.Destroys = true
		wantNone(t, c.plan(guest, config).Planning, mayDelete)
		c.Destroys = false

		c.runCommands(c.plan(guest, config).Planning.Errors())
		c.plan(guest, config).Planning.Errors().WantContains(t, mayDelete)
		c.plan(c.Manage(t, vm), with(replicated(vm), o{"node": "pve1"})).Planning.Errors().WantContains(t, mayDelete, "-20000-disk-0 on pve2")
		time.Sleep(settling)
		c.wantContents("pve2", replicas)

		for volid := range replicas {
			c.do("DELETE", "/nodes/pve2/storage/local-zfs/content/"+volid, nil)
		}
		wantNone(t, c.apply(guest, config), "deleted guest")
		time.Sleep(settling)
		c.wantOn("pve1")
		c.wantContents("pve2", c.contentsOn("pve1", "20000"))
	})
}

func TestLostGuestsReplicasOutliveASuccessorWithAnotherVMID(t *testing.T) {
	t.Parallel()
	for name, vmid := range map[string]any{"configured": 20001, "allocated": nil} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			eachKind(t, func(t *testing.T, c cluster, guest *protocol.Resource, config o) {
				c.apply(guest, with(config, staysDown))
				replicas := c.loseNode()
				c.apply(guest, with(config, o{"node": "pve1", "vmid": vmid})).WantContains(t, leftBehind)
				time.Sleep(settling)
				c.apply(guest, nil)
				c.wantContents("pve2", replicas)
			})
		})
	}
}

func TestUnseenReplicasOfALostGuestAreNamed(t *testing.T) {
	t.Parallel()
	eachKind(t, func(t *testing.T, c cluster, guest *protocol.Resource, config o) {
		c.apply(guest, config)
		replicas := c.loseNode()
		c.Restrict(t, params{"/": "VM.Audit"})
		c.Restart(t)
		said := guest.Refresh(t).String()
		for volid := range replicas {
			if want := fmt.Sprint(volid, " on each replication target"); !strings.Contains(said, want) {
				t.Errorf("want %q, got: %s", want, said)
			}
		}
	})
}
