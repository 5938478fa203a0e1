package chaos

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"strings"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
)

// lender is the VM of others whose volume is attached to ours, as a CSI driver does.
const lender = 103

// loan is a slot of a VM of ours that holds the lender's volume, and what it held before.
type loan struct{ slot, before string }

// makeLender makes a VM with a volume that is smaller than any that is configured.
func (c *trial) makeLender() {
	ctx := context.Background()
	acctest.Must(c.t, c.hand.CreateVM(ctx, "pve1", lender, byhand.Params{"scsi0": "shared-nfs:1"}))
	config, err := c.hand.Config(ctx, lender)
	acctest.Must(c.t, err)
	c.lentVolume, _, _ = strings.Cut(config["scsi0"], ",")
}

// lendVolume attaches the lender's volume to a VM of ours: in a slot that the configuration wants
// larger, or in one that it does not know.
func lendVolume(c *trial, random *rand.Rand) (func() error, error) {
	g, err := c.one(random, "qemu")
	if err != nil {
		return nil, err
	}
	slot := []string{"scsi0", "scsi0", "scsi5"}[random.IntN(3)]
	if slot == "scsi0" {
		if err := c.stopForBootDisk(g); err != nil {
			return nil, err
		}
		g.config = c.config(g.Guest)
	}
	c.mu.Lock()
	_, lent := c.loans[g.VMID]
	if !lent {
		c.loans[g.VMID] = loan{slot, g.config[slot]}
	}
	c.mu.Unlock()
	if lent {
		return nil, errors.New("it has the volume already")
	}
	return nil, c.configure(g, byhand.Params{slot: c.lentVolume, "digest": g.config["digest"]})
}

// stopForBootDisk stops a VM: PVE unplugs no boot disk of one that runs.
func (c *trial) stopForBootDisk(g guest) error {
	return c.hand.Task(context.Background(), http.MethodPost, g.path()+"/status/stop", nil)
}

// endLoans gives the VMs their own volumes back.
func (c *trial) endLoans() {
	for _, g := range c.ours() {
		l, lent := c.loans[g.VMID]
		if !lent || !strings.HasPrefix(g.config[l.slot], c.lentVolume) {
			continue
		}
		params := byhand.Params{l.slot: l.before}
		if l.before == "" {
			params = byhand.Params{"delete": l.slot}
		}
		acctest.Must(c.t, c.stopForBootDisk(g))
		if g.config["protection"] == "1" { // The next apply sets it again.
			acctest.Must(c.t, c.configure(g, byhand.Params{"delete": "protection"}))
		}
		acctest.Must(c.t, c.configure(g, params))
	}
	clear(c.loans)
}

// volumesOf describes the volumes that a guest's configuration names: their size and format on the
// storage, and the data that they hold.
func (c *trial) volumesOf(g byhand.Guest, config map[string]string) map[string]string {
	volumes, data := map[string]string{}, c.target.Lab.Contents(g.VMID)
	for slot, value := range config {
		volid, _, _ := strings.Cut(value, ",")
		storage, _, isVolume := strings.Cut(volid, ":")
		if !volumeSlot.MatchString(slot) || !isVolume || strings.Contains(volid, ":iso/") {
			continue
		}
		var listed []struct {
			VolID  string `json:"volid"`
			Format string `json:"format"`
			Size   int64  `json:"size"`
		}
		path := fmt.Sprintf("/nodes/%s/storage/%s/content", g.Node, storage)
		if c.hand.Call(context.Background(), http.MethodGet, path, byhand.Params{"vmid": g.VMID}, &listed) != nil {
			return nil // The storage or the node is away.
		}
		volumes[volid] = "gone"
		for _, each := range listed {
			if each.VolID == volid {
				volumes[volid] = fmt.Sprintf("%d bytes of %s with the data %s", each.Size, each.Format, data[slot])
			}
		}
	}
	return volumes
}

// checkForeignVolumes wants each volume of a guest of others to be as it was first seen.
func (c *trial) checkForeignVolumes(when string) {
	c.t.Helper()
	for vmid, s := range c.strangers {
		now := c.volumesOf(s.Guest, s.config)
		if s.volumes == nil {
			s.volumes = now
			c.strangers[vmid] = s
		}
		if !maps.Equal(now, s.volumes) {
			c.t.Errorf("%s: the volumes of %s %d of others were %v and are %v", when, s.Type, vmid, s.volumes, now)
		}
	}
}
