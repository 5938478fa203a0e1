package vmreinstall

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// An unused disk has nothing but its name, which PVE gives out again, and a restored backup brings an old record
// back. So the call that detaches a disk records its fingerprint, and a later run deletes it only with that.
// To attach a disk loses nothing, so one that has no fingerprint may return by its name and size.

// Unproven returns the unused disks that a VM's record names, and that must not be deleted.
func Unproven(ctx context.Context, c *proxmox.Client, config *guestconfig.Config) ([]string, error) {
	swap, _ := SwapOf(config)
	differing, err := Differing(ctx, c, config)
	return append(differing, swap.WithoutFingerprint(config)...), err
}

// Differing returns the unused disks that are not as a VM's record describes them.
func Differing(ctx context.Context, c *proxmox.Client, config *guestconfig.Config) (volids []string, _ error) {
	swap, _ := SwapOf(config)
	detached := swap.Detached(config)
	if swap.ByName || len(detached) == 0 {
		return nil, nil
	}
	reader := lifecycle.NewFingerprinter(ctx, c, config)
	for _, volid := range detached {
		isSame, err := matches(ctx, reader, volid, swap.Fingerprints[volid])
		if err != nil {
			return nil, fmt.Errorf("check that %s is still the disk that a reinstall has replaced: %w", volid, err)
		}
		if !isSame {
			volids = append(volids, volid)
		}
	}
	return volids, nil
}

func matches(ctx context.Context, reader *lifecycle.Fingerprinter, volid, recorded string) (bool, error) {
	seen, err := reader.Read(ctx, volid)
	if size, lacks := records.ParseSizeOnly(recorded); lacks { // What has kept the reinstall from reading it must not block every later apply.
		mayHaveSameSize := size == 0 || seen.Size == 0 || size.MayCover(seen.Size)
		return !seen.IsMissing && mayHaveSameSize, nil
	}
	if seen.Fingerprint != recorded && seen.CTime != 0 && !reader.IsConstant(volid) { // See [Outgoing.IsProvisional].
		seen, err = reader.ReadUsage(ctx, volid)
	}
	return seen.Fingerprint == recorded, err
}

// WithoutFingerprint returns the unused disks of which the record has at most the size.
func (s Swap) WithoutFingerprint(config *guestconfig.Config) []string {
	return slices.DeleteFunc(s.Detached(config), func(volid string) bool {
		_, lacks := records.ParseSizeOnly(s.Fingerprints[volid])
		return s.ByName || !lacks
	})
}

// Fingerprints reads the fingerprints of idle volumes. It omits those that cannot be read, which only keeps a later
// run from deleting them.
func Fingerprints(ctx context.Context, c *proxmox.Client, config *guestconfig.Config, volids ...string) map[string]string {
	if len(volids) == 0 {
		return nil
	}
	found, reader := map[string]string{}, lifecycle.NewFingerprinter(ctx, c, config)
	for _, volid := range volids {
		if seen, _ := reader.Read(ctx, volid); seen.Fingerprint != "" {
			found[volid] = seen.Fingerprint
		}
	}
	return found
}

// usageTimeout limits how long the read of one volume keeps a VM down.
const usageTimeout = 5 * time.Second

// Outgoing takes the fingerprints of the disks that a swap detaches, and lists no storage while the VM is down.
type Outgoing struct {
	// IsProvisional is set if [Fingerprints] may find better ones. Only a list has the ctime of a file, so its used
	// space stands in until the VM runs again.
	IsProvisional bool

	reader   *lifecycle.Fingerprinter
	recorded map[string]string
	// changing are the volumes whose fingerprints change until the VM stops.
	changing []string
}

// ReadOutgoing reads what it can of the disks in some slots while the VM still runs.
func ReadOutgoing(ctx context.Context, c *proxmox.Client, config *guestconfig.Config, slots []string) *Outgoing {
	o := &Outgoing{reader: lifecycle.NewFingerprinter(ctx, c, config), recorded: map[string]string{}}
	for _, slot := range slots {
		volid := codec.VolumeIn(config.Wanted(slot))
		if volid == "" {
			continue
		}
		o.recorded[volid] = records.SizeOnly(guestconfig.SizeIn(config.Wanted(slot)))
		if !o.reader.IsConstant(volid) {
			o.changing = append(o.changing, volid)
		} else if seen, _ := o.reader.Read(ctx, volid); seen.Fingerprint != "" {
			o.recorded[volid] = seen.Fingerprint
		}
	}
	return o
}

// AfterStop reads the other disks, and returns what the swap records of all.
func (o *Outgoing) AfterStop(ctx context.Context) map[string]string {
	for _, volid := range o.changing {
		brief, cancel := context.WithTimeout(ctx, usageTimeout)
		seen, err := o.reader.ReadUsage(brief, volid)
		cancel()
		o.IsProvisional = o.IsProvisional || err != nil || !o.reader.LacksCTime(volid)
		if err == nil {
			o.recorded[volid] = cmp.Or(seen.Fingerprint, records.SizeOnly(seen.Size))
		}
	}
	return o.recorded
}

// OutgoingSlots returns the slots whose disks [SwapDisks] detaches, or [SwapBack] if back is set.
func OutgoingSlots(config *guestconfig.Config, back bool) []string {
	if swap, _ := SwapOf(config); back {
		return slices.AppendSeq(swap.AddedSlots(config), maps.Keys(swap.Originals))
	}
	return slices.Collect(maps.Keys(stagedDisks(config)))
}
