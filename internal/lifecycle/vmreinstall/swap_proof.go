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

// An unused disk is identified only by its name, but PVE reuses names, and restoring a backup brings back an old swap
// record, the list of a reinstall's old disks in the VM's ownership marker. So the call that detaches a disk records
// the disk's fingerprint, and a later run deletes the disk only if the fingerprint still matches. Attaching a disk
// loses no data, so a disk without a fingerprint may be attached again if its name and size match.

// Unproven returns the unused disks that a VM's swap record lists as old disks, but that must not be deleted, because
// their fingerprint differs or was never recorded.
func Unproven(ctx context.Context, c *proxmox.Client, config *guestconfig.Config) ([]string, error) {
	swap, _ := SwapOf(config)
	differing, err := Differing(ctx, c, config)
	return append(differing, swap.WithoutFingerprint(config)...), err
}

// Differing returns the unused old disks whose fingerprint or size differs from the VM's swap record.
func Differing(ctx context.Context, c *proxmox.Client, config *guestconfig.Config) (volids []string, _ error) {
	swap, _ := SwapOf(config)
	detached := slices.DeleteFunc(swap.Detached(config), func(volid string) bool { return swap.Fingerprints[volid] == records.NameOnly })
	if len(detached) == 0 {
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
	// Only the size was recorded. A read error is ignored, because whatever kept the reinstall from reading the
	// fingerprint must not block every later apply.
	if size, lacks := records.ParseSizeOnly(recorded); lacks {
		mayHaveSameSize := size == 0 || seen.Size == 0 || size.MayCover(seen.Size)
		return !seen.IsMissing && mayHaveSameSize, nil
	}
	if seen.Fingerprint != recorded && seen.CTime != 0 && !reader.IsConstant(volid) { // See [Outgoing.IsProvisional].
		seen, err = reader.ReadUsage(ctx, volid)
	}
	return seen.Fingerprint == recorded, err
}

// WithoutFingerprint returns the unused old disks for which the swap record has no fingerprint, but at most a size.
func (s Swap) WithoutFingerprint(config *guestconfig.Config) []string {
	return slices.DeleteFunc(s.Detached(config), func(volid string) bool {
		_, lacks := records.ParseSizeOnly(s.Fingerprints[volid])
		return !lacks
	})
}

// Fingerprints reads the fingerprints of volumes that the VM does not write to. It omits a volume that cannot be
// read. The only consequence is that a later run does not delete that volume.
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

// usageTimeout limits the read of one volume's used space, because the VM is down meanwhile.
const usageTimeout = 5 * time.Second

// Outgoing collects the fingerprints of the disks that a swap detaches. A later run deletes or reattaches such a disk
// only if it still has its fingerprint, because PVE may have given its name to another volume.
//
// A disk that the VM writes to has its final fingerprint only once the VM is stopped. So [ReadOutgoing] reads what it
// can before the shutdown, and [Outgoing.AfterStop] reads the other disks one by one. It never lists a whole storage,
// which can be slow and would lengthen the downtime.
type Outgoing struct {
	// IsProvisional is set if [Fingerprints] may find better fingerprints later. Only a storage's volume list has the
	// ctime of a file, so the file's used space serves as its fingerprint until the VM runs again.
	IsProvisional bool

	reader   *lifecycle.Fingerprinter
	recorded map[string]string
	// changing are the volumes whose fingerprints change until the VM stops.
	changing []string
}

// ReadOutgoing starts collecting the fingerprints of the disks in the given slots. While the VM is still running, it
// reads the fingerprints that the VM's writes do not change.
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

// AfterStop reads the fingerprints that could change while the VM was running. It returns the values to store in the
// swap record for all outgoing disks, by volume ID.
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

// OutgoingSlots returns the slots whose disks [SwapDisks] detaches, or [SwapBack] if the argument back is set.
func OutgoingSlots(config *guestconfig.Config, back bool) []string {
	if swap, _ := SwapOf(config); back {
		return slices.AppendSeq(swap.AddedSlots(config), maps.Keys(swap.Originals))
	}
	return slices.Collect(maps.Keys(stagedDisks(config)))
}
