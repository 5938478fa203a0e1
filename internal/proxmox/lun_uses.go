package proxmox

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// lunSurvey is what the configurations of all VMs tell about LUNs.
type lunSurvey struct {
	uses []ForeignUse
	// unreadOn has the nodes of the VMs that could not be read.
	unreadOn []string
}

var lunSurveyKey = viewKey[lunSurvey]{viewID{what: "LUN uses", ttl: foreignUsesTTL, showsUsers: true}}

// LUNUses returns the slots of VMs that have a matching LUN or host device, or get it at their next start. All VMs
// are read once for all callers, and those that cannot be read are omitted. Each use is then confirmed.
func (v *View) LUNUses(ctx context.Context, matches func(volid string) bool) ([]ForeignUse, error) {
	all, err := surveyed(ctx, v, lunSurveyKey, v.surveyLUNs)
	return slices.DeleteFunc(slices.Clone(all.uses), func(use ForeignUse) bool { return !matches(use.Volume) || v.hasEnded(ctx, use) }), err
}

// UsesOfLUN is [View.LUNUses] for one LUN under all its names.
func (v *View) UsesOfLUN(ctx context.Context, volid string) ([]ForeignUse, error) {
	lun := v.LUN(ctx, volid)
	return v.LUNUses(ctx, func(other string) bool { return v.LUN(ctx, other).Is(lun) })
}

// NodesWithUnknownLUNUses returns the sorted nodes of the VMs that [View.LUNUses] omits.
func (v *View) NodesWithUnknownLUNUses(ctx context.Context) []string {
	all, _ := surveyed(ctx, v, lunSurveyKey, v.surveyLUNs) // LUNUses returns the error.
	return slices.Compact(slices.Sorted(slices.Values(all.unreadOn)))
}

// hasEnded reports whether a VM is known to be gone, or to have given up the LUN.
func (v *View) hasEnded(ctx context.Context, use ForeignUse) bool {
	config, err := v.c.VMs.Pending(ctx, use.User.Node, use.User.VMID)
	if apierrors.IsNotFound(err) || apierrors.IsPermission(err) { // The privileges on a guest end with it.
		isFree, _ := v.c.Cluster.VMIDFree(ctx, use.User.VMID)
		return isFree
	}
	return err == nil && codec.VolumeIn(config.Get(use.Slot)) != use.Volume && codec.VolumeIn(config.Wanted(use.Slot)) != use.Volume
}

func (v *View) surveyLUNs(ctx context.Context) (lunSurvey, error) {
	guests, err := v.Guests(ctx)
	var mu sync.Mutex
	var uses []ForeignUse
	var unreadOn []string
	readEach(guests, func(guest Resource) {
		if guestconfig.Kind(guest.Type) != guestconfig.KindVM {
			return
		}
		var config *guestconfig.Config
		var err error
		if !v.c.wire.IsUnresponsive(ctx, guest.Node) {
			config, err = v.scannedConfig(ctx, guest)
		}
		if v.c.HasLeft(ctx, guest.VMID, err) {
			return
		}
		mu.Lock()
		defer mu.Unlock()
		if err != nil || config == nil {
			unreadOn = append(unreadOn, guest.Node)
			return
		}
		user := guest.knownAs(config.Name(), config.Template())
		for _, values := range []map[string]string{config.Current, config.Pending} {
			for slot, value := range values {
				if volume := codec.VolumeIn(value); guestconfig.DiskSlots.Has(slot) && (codec.IsLUN(volume) || lunDevice.MatchString(volume)) {
					uses = append(uses, ForeignUse{Volume: volume, Slot: slot, User: user})
				}
			}
		}
	})
	slices.SortFunc(uses, func(a, b ForeignUse) int { return cmp.Or(a.User.VMID-b.User.VMID, cmp.Compare(a.Slot, b.Slot)) })
	return lunSurvey{uses, unreadOn}, err
}
