package inuse

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/seedconfig"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// Medium is an ISO image or a seed that an apply deletes. The CLI does that before it updates the VMs that have the file in a
// drive, and PVE does not start a VM whose medium is missing. So the deletion ejects it from the VMs whose plans have
// promised to let it go, and any other VM keeps it.
type Medium struct {
	Data        *tfbase.ProviderData
	Node, VolID string
	// Noun names the file in errors: "seed".
	Noun string
}

// AwaitUsers returns the VMs that have the medium in a drive, once the apply has done what it does with those that would
// keep it. The result's context is for further scans of this deletion.
func (m Medium) AwaitUsers(ctx context.Context) (context.Context, []proxmox.VolumeUser, error) {
	client := m.Data.Client
	ctx = client.View.ForDeletion(ctx)
	users, err := seedconfig.Users(ctx, client, m.Node, m.VolID)
	var blockers []objects.User
	for _, user := range m.staying(ctx, users) {
		blockers = append(blockers, objects.User{Blocker: m.blockerOf(user)})
	}
	if objects.AwaitBlockers(ctx, m.Data, blockers) {
		ctx = client.View.ForDeletion(ctx)
		users, err = seedconfig.Users(ctx, client, m.Node, m.VolID)
	}
	return ctx, users, err
}

// Eject takes the medium out of the drives of its users, and returns those that still have it. If one of them keeps it,
// none is changed.
func (m Medium) Eject(ctx context.Context, users []proxmox.VolumeUser) (staying []proxmox.VolumeUser, _ error) {
	if staying = m.staying(ctx, users); len(staying) > 0 || len(users) == 0 {
		return staying, nil
	}
	for _, user := range users {
		if err := lifecycle.Eject(ctx, m.clientOf(user), user, m.VolID); err != nil {
			return nil, fmt.Errorf("eject the %s from %s: %w", m.Noun, user, err)
		}
		if m.blockerOf(user).Reloads(ctx) {
			emptied.Put(m.Data.Facts, m.place(ctx), append(m.Waiting(), user))
		}
	}
	return seedconfig.Users(ctx, m.Data.Client, m.Node, m.VolID)
}

// place identifies a file. Its node is "" on a shared storage.
type place struct{ node, volid string }

// emptied has the drives that wait for the new file of a deleted one's name.
var emptied runfacts.Map[place, []proxmox.VolumeUser]

func (m Medium) place(ctx context.Context) place {
	if isShared, _ := m.Data.Client.View.IsShared(ctx, m.Node, codec.Disk{Volume: m.VolID}.Storage()); isShared {
		return place{volid: m.VolID}
	}
	return place{m.Node, m.VolID}
}

// Waiting returns the drives from which this apply has ejected an earlier file of the same name, for this one.
func (m Medium) Waiting() []proxmox.VolumeUser {
	onNode, _ := emptied.Get(m.Data.Facts, place{m.Node, m.VolID})
	onAll, _ := emptied.Get(m.Data.Facts, place{volid: m.VolID})
	return slices.Concat(onNode, onAll)
}

// Insert puts a new file into the drives of [Medium.Waiting]. If that fails or never happens, the next refresh finds
// the drive empty, and the VM's own update fills it.
func (m Medium) Insert(ctx context.Context) (err error) {
	for _, user := range m.Waiting() {
		if failed := lifecycle.Insert(ctx, m.clientOf(user), user, m.VolID); failed != nil {
			err = errors.Join(err, fmt.Errorf("%s: %w", user, failed))
		}
	}
	return err
}

// clientOf returns the client whose VMID range has a VM.
func (m Medium) clientOf(user proxmox.VolumeUser) *proxmox.Client {
	if templates := m.Data.Templates; templates != nil && templates.VMIDRange.Contains(user.VMID) {
		return templates.Client
	}
	return m.Data.Client
}

func (m Medium) blockerOf(user proxmox.VolumeUser) *objects.Blocker {
	tie := run.Tie{References: []run.Reference{{Device: Drive, Name: m.VolID}}}
	return &objects.Blocker{VMID: user.VMID, IsManaged: user.UID != "", Tie: tie}
}

// staying returns the VMs for which the medium is kept: all but the managed ones that the run takes off it or gives its
// successor, and those whose next start removes it from its drive.
func (m Medium) staying(ctx context.Context, users []proxmox.VolumeUser) []proxmox.VolumeUser {
	isRemovalPending := func(user proxmox.VolumeUser) bool {
		config, err := m.Data.Client.View.GuestConfig(ctx, guestconfig.KindVM, user.Node, user.VMID)
		return err == nil && codec.VolumeIn(config.Wanted(user.Slot)) != m.VolID
	}
	return slices.DeleteFunc(slices.Clone(users), func(user proxmox.VolumeUser) bool {
		blocker := m.blockerOf(user)
		return blocker.IsManaged && (blocker.WillLeave(ctx, m.Data) || blocker.Reloads(ctx) || isRemovalPending(user))
	})
}
