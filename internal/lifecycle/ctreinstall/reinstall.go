// Package ctreinstall reinstalls a container, or restores it in place. The volumes to keep move to a temporary
// container, the holder. The container is then recreated under its VMID, and the volumes move back.
package ctreinstall

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// PVE has no call that rebuilds a container's root volume: "force" overwrites nothing, a template
// is not a backup, and the root volume cannot be reassigned to another container. So the kept
// volumes move to a second container, the holder; the container is destroyed and recreated under
// its VMID; and the volumes move back. The holder also keeps a copy of the firewall and the ACL
// entries, which PVE deletes with the container. Its marker contains "creating" until that copy is
// complete.
//
// At every step, each kept volume is in the configuration of a managed container, and the holder's
// description names the container that it belongs to. The remaining work follows from the two
// containers alone, so the next run can resume after a kill:
//
//	container                         holder   next step
//	finished, or from another source  missing  create the holder
//	finished, or from another source  exists   copy the firewall, move the kept volumes out, destroy the container
//	gone                              exists   create the container
//	unfinished, from this source      exists   restore the firewall and the kept volumes, destroy the holder
//	unfinished, from this source      missing  none: the caller configures, starts and completes it

// ReinstallSpec describes how to rebuild a container.
type ReinstallSpec struct {
	Guest proxmox.Guest
	// Keep lists the mount points whose volumes are kept ("mp0"). A bind mount, or a volume owned by another guest, is
	// not moved; the new container mounts it again. Unused volumes, and those that an earlier run has moved to the
	// holder container, are always kept.
	Keep []string
	// New is the container to create. It gets the guest's VMID, UID and node, and no new volume for a kept
	// mount point.
	New lifecycle.ContainerSpec
	// Backup is set if the container is restored. [ReinstallSpec.New] then has no template. Its settings are the volumes
	// that the backup has data for, and the keys that override those in the backup.
	Backup Backup
	// BeforeStop is called once the holder container is ready, before the first change to the old container. It has to
	// turn protection off. It may be nil.
	BeforeStop func(context.Context) error
	// ForceHolder creates the temporary holder container even if there is nothing to keep, so that the container's
	// VMID stays in the state after a killed run. HA rules and replication jobs refer to that VMID.
	ForceHolder bool
	// ChangesTemplate is set if the new container uses another OS template. Creating a holder container from that
	// template proves that PVE can unpack it. A reinstall that needs no holder otherwise shares that proof with the
	// run's other reinstalls, and goes on with a warning if no VMID or room can be spared for it.
	ChangesTemplate bool
	// Variables are the NAME=value items that the caller adds to those of an OCI image once the container exists.
	Variables []string
	// WasRunning is set if the container is known to have been running, regardless of its current state.
	WasRunning bool
	// OldConfig is the container's PVE configuration at the start of the reinstall, by key. It is saved in the holder
	// container's notes, for a later run that finds the container already destroyed.
	OldConfig map[string]string
	// OldSource identifies what the old container was created from. It is saved in the holder container's notes, so
	// that a later run can detect that the Terraform configuration was reverted.
	OldSource string
	// Tag is a function that writes tags. It is called for the holder container and for the new container, once each
	// exists. It may be nil.
	Tag func(context.Context, proxmox.Guest) error
	// Check is called right before the container is destroyed, with its remaining configuration. An
	// error aborts the destroy. It may be nil.
	Check func(*guestconfig.Config) error
	// Renew is called after [ReinstallSpec.Check]. It may update [ReinstallSpec.New] with changes that were made to the
	// old container since the reinstall started. It may be nil.
	Renew func(*guestconfig.Config, *lifecycle.ContainerSpec) error
	// Power configures how the container is stopped.
	Power lifecycle.PowerOptions
}

// New returns a reinstall that has not begun. Call [Reinstallation.Stage], and then [Reinstallation.Exchange]. They finish
// what an earlier run started, and can be repeated by a new reinstall after any error.
func New(c *proxmox.Client, spec ReinstallSpec) *Reinstallation {
	spec.New.VMID, spec.New.UID = spec.Guest.VMID, spec.Guest.UID
	c.IDs.Keep(spec.Guest.VMID)
	r := &Reinstallation{c: c, spec: spec, guest: spec.Guest, wasRunning: spec.WasRunning}
	r.guest.MACs = "" // The recreated container will not have the old one's MAC addresses.
	r.created.Guest = r.guest
	return r
}

// Reinstallation rebuilds a container from a template or a backup, and moves the kept volumes back into it.
type Reinstallation struct {
	c    *proxmox.Client
	spec ReinstallSpec
	// guest is the container being reinstalled.
	// holder is the temporary container that keeps its volumes meanwhile. Its VMID is 0 if there is none.
	guest, holder proxmox.Guest
	created       lifecycle.Created
	// old is the container that is to be destroyed, or nil if there is none.
	old *guestconfig.Config
	// hasNew is set if an earlier run has created the new container.
	hasNew bool
	// hadHolder is set if an earlier run has created the holder container.
	hadHolder bool
	// isStopping is set once this run has begun to stop the old container, and isPastDestroy once that is gone.
	isStopping, isPastDestroy bool
	// wasRunning reports whether the container was running when the reinstall started.
	wasRunning bool
	// recordsStopped is set while the notes of an earlier run's holder container say that the container was not
	// running.
	recordsStopped bool
	// holdsAccess is set once the holder container has a complete copy of the firewall and the ACL.
	holdsAccess bool
	// isTrial is set if this run needs a holder container only to try the new template.
	isTrial bool
	// triedSizes has the space that the mount points of a backup have used in its trial, by storage.
	triedSizes map[string]codec.Size
	// copies are the mount points in which an earlier run's holder container may have copies from its trial.
	copies []string
	// savedConfig is the old container's PVE configuration, as saved in the holder container's notes.
	savedConfig map[string]string
	// replicas are the old container's replication jobs, as saved in the holder container's notes.
	replicas []records.Replica
	// addresses are the old container's addresses in the IPAM, as saved in the holder container's notes.
	addresses []records.Address
	// foreign has the property strings of the kept mount points whose volumes another guest owns, by slot.
	foreign map[string]string
}

// Stage creates the holder container while the old container runs.
func (r *Reinstallation) Stage(ctx context.Context) error {
	if err := r.findHolder(ctx); err != nil {
		return r.describe(err)
	}
	r.excludeForeignVolumes()
	return r.describe(r.persist(ctx, r.observe(ctx), r.observe))
}

// Exchange destroys the old container, creates the new one, and destroys the holder container. Until the caller's last
// write, the new container's ownership marker contains "creating", and records whether it should stay stopped because it
// was not running.
func (r *Reinstallation) Exchange(ctx context.Context) error {
	return r.describe(r.persist(ctx, r.exchange(ctx), func(ctx context.Context) error {
		if err := r.observe(ctx); err != nil {
			return err
		}
		return r.exchange(ctx)
	}))
}

// Created returns the new container, as far as it is known, and the warnings so far.
func (r *Reinstallation) Created() lifecycle.Created { return r.created }

// HasDestroyed reports whether this run has seen the old container gone.
func (r *Reinstallation) HasDestroyed() bool { return r.isPastDestroy }

// OwesStart reports whether this run may have stopped a running container. The receiver may be nil.
func (r *Reinstallation) OwesStart() bool { return r != nil && r.isStopping && r.wasRunning }

func (r *Reinstallation) describe(err error) error {
	if err != nil {
		return fmt.Errorf("%s %s: %w", r.verb(), r.guest, err)
	}
	return nil
}

// persist calls the function again if the error of a first attempt comes from what an earlier run has left.
func (r *Reinstallation) persist(ctx context.Context, err error, again func(context.Context) error) error {
	if found, failed := lifecycle.FinishFailedAttempt(ctx, r.c, r.guest, err); failed != nil {
		return failed
	} else if found {
		err = again(ctx)
	}
	// After a killed run, PVE may still be destroying the container, so it can disappear between
	// two reads.
	if r.holder.VMID != 0 && r.isGone(err) {
		err = again(ctx)
	}
	return err
}

// tag calls [ReinstallSpec.Tag] for a container, unless the container does not exist.
func (r *Reinstallation) tag(ctx context.Context, guest proxmox.Guest) error {
	if r.spec.Tag == nil || guest.VMID == 0 {
		return nil
	}
	return r.spec.Tag(ctx, guest)
}

// isGone reports whether err means that the container no longer exists.
func (r *Reinstallation) isGone(err error) bool {
	refused, isRefused := errors.AsType[*proxmox.OwnershipError](err)
	isReportedGone := isRefused && refused.VMID == r.guest.VMID && refused.Ownership == proxmox.Gone
	return apierrors.IsNotFound(err) || isReportedGone
}

// observe finds out how far the reinstall has come, and prepares the destroy of an old container.
func (r *Reinstallation) observe(ctx context.Context) error {
	s, err := lifecycle.AwaitSettled(ctx, r.c, r.guest, r.guest.Node)
	if err != nil {
		return err
	}
	if s.Ownership() != proxmox.Gone && s.Node() != "" {
		r.guest.Node = s.Node()
	}
	r.old, r.hasNew = nil, s.Ownership() == proxmox.Unfinished && r.isNew(s.Config())
	switch {
	case r.hasNew:
		return nil
	case s.Ownership().Owned():
		r.old = s.Config()
		return r.prepare(ctx, r.old)
	case s.Ownership() == proxmox.Gone && r.holder.VMID == 0:
		return r.c.Gate.Refusal(r.guest, s)
	case s.Ownership() == proxmox.Gone:
		return nil
	case lifecycle.IsUnsettled(s):
		return &lifecycle.StaleLockError{Kind: guestconfig.KindContainer, VMID: r.guest.VMID, Node: s.Node(), IsIncomplete: true, Err: r.c.Gate.Refusal(r.guest, s)}
	}
	return r.c.Gate.Refusal(r.guest, s)
}

// isNew reports whether a container is the one that this reinstall creates: its ownership marker shows it as
// unfinished, and as created from the wanted source, such as an OS template.
func (r *Reinstallation) isNew(config *guestconfig.Config) bool {
	marker, _ := config.Marker()
	wanted := records.SourceIn(r.spec.New.Source)
	return marker.Creating && records.SourceIn(marker.Progress) == wanted && wanted != ""
}

func (r *Reinstallation) exchange(ctx context.Context) error {
	switch {
	case r.hasNew:
		return r.moveBack(ctx)
	case r.old != nil:
		return r.replace(ctx, r.old)
	}
	return r.build(ctx)
}

// prepare checks the old container, and gives it a holder container if it needs one.
func (r *Reinstallation) prepare(ctx context.Context, config *guestconfig.Config) error {
	if lifecycle.IsProtected(config) && r.spec.BeforeStop == nil {
		return lifecycle.ErrProtected
	}
	if err := r.checkKeptVolumes(ctx, config); err != nil {
		return err
	}
	status, err := lifecycle.AwaitIdle(ctx, r.c, r.guest, r.spec.Power.Progress)
	if err != nil {
		return err
	}
	marker, _ := config.Marker()
	toRun := marker.Creating && !marker.Stopped // An unfinished container that has yet to be started counts as running.
	r.wasRunning = r.wasRunning || status.Running() || toRun
	if err := r.migrateHolderToGuest(ctx); err != nil {
		return err
	}
	if err := r.discardUselessHolder(ctx); err != nil {
		return err
	}
	r.hadHolder = r.holder.VMID != 0
	return r.prepareHolder(ctx, config)
}

// replace moves the kept volumes out of the container, destroys it and recreates it.
func (r *Reinstallation) replace(ctx context.Context, config *guestconfig.Config) error {
	claimed, err := r.claimRoom(ctx, config, r.hadHolder)
	if err == nil && r.spec.BeforeStop != nil {
		claimed.Release() // The member of a rolling update that has the turn may be waiting for this room.
		if err = r.beforeStop(ctx); err == nil {
			claimed, err = r.claimRoom(ctx, config, r.hadHolder)
		}
	}
	if err != nil {
		return err
	}
	defer claimed.Release()
	if err := r.requireBackup(ctx); err != nil {
		return err
	}
	if err := r.recordRunning(ctx); err != nil {
		return err
	}
	if err := r.tag(ctx, r.holder); err != nil {
		return err
	}
	if err := r.stopReplicas(ctx); err != nil {
		return err
	}
	if err := r.dropPending(ctx, config); err != nil {
		return err
	}
	r.isStopping = true
	if _, err := lifecycle.Stop(ctx, r.c, r.guest, nil, r.spec.Power); err != nil {
		return fmt.Errorf("cannot stop the container: %w", err)
	}
	if err := r.moveKept(ctx, r.guest, r.holder); err != nil {
		return err
	}
	if err := r.requireBackup(ctx); err != nil { // The shutdown may have taken minutes.
		return err
	}
	claimed.RecordFreeing()
	destroyed, err := lifecycle.Destroy(ctx, r.c, r.guest, lifecycle.DestroyOptions{
		ShutdownTimeout: r.spec.Power.ShutdownTimeout, ForceStop: r.spec.Power.ForceStop,
		Check: r.checkDestroyable, Progress: r.spec.New.Progress,
	})
	r.created.Warnings = append(r.created.Warnings, destroyed.Warnings...)
	if err != nil {
		return err
	}
	if destroyed.Unmanaged != nil {
		return destroyed.Unmanaged
	}
	return r.build(ctx)
}

// beforeStop calls [ReinstallSpec.BeforeStop]. It first reads the power state again, because a trial may take hours.
func (r *Reinstallation) beforeStop(ctx context.Context) error {
	status, err := lifecycle.AwaitIdle(ctx, r.c, r.guest, r.spec.Power.Progress)
	if err != nil {
		return err
	}
	if status.Running() && !r.wasRunning {
		r.wasRunning, r.recordsStopped = true, true
	}
	return r.spec.BeforeStop(ctx)
}

// checkDestroyable returns an error if the container still has a kept volume.
func (r *Reinstallation) checkDestroyable(config *guestconfig.Config) error {
	for _, slot := range r.spec.Keep {
		if config.Get(slot) != "" || config.Pending[slot] != "" {
			return fmt.Errorf("%s is to be kept, but is still attached to the container", slot)
		}
	}
	if r.spec.Check != nil {
		if err := r.spec.Check(config); err != nil {
			return err
		}
	}
	if r.spec.Renew == nil {
		return nil
	}
	return r.spec.Renew(config, &r.spec.New)
}

// build recreates the container under its VMID.
func (r *Reinstallation) build(ctx context.Context) error {
	r.isPastDestroy = true
	spec := r.spec.New
	spec.Node, spec.Stopped = r.guest.Node, !r.wasRunning
	// Volumes cannot be moved into a protected container. The caller's last write enables
	// protection.
	spec.Settings = r.newSettings()
	delete(spec.Settings, "protection")
	if r.holder.VMID != 0 {
		spec.Node = r.holder.Node // The volumes are on that node.
		if err := r.checkHolderVolumes(ctx); err != nil {
			return err
		}
	}
	created, err := r.create(ctx, spec)
	created.Warnings = append(r.created.Warnings, created.Warnings...)
	r.created = created
	r.created.Guest.VMID, r.created.Guest.UID = r.guest.VMID, r.guest.UID
	r.created.Guest.Node = cmp.Or(r.created.Guest.Node, spec.Node) // After a failure, the next run resumes on this node.
	if err != nil && r.holder.VMID != 0 {
		return fmt.Errorf("%w. Its kept volumes and settings are safe in container %d, from which the next apply continues%s", err, r.holder.VMID, r.describeCopies(ctx))
	}
	if err != nil {
		return err
	}
	r.guest = created.Guest
	return r.moveBack(ctx)
}

// moveBack restores the addresses, the firewall, the ACL and the kept volumes from the holder container to the new container, and
// destroys the holder.
func (r *Reinstallation) moveBack(ctx context.Context) error {
	if err := r.restoreTags(ctx); err != nil {
		return err
	}
	if err := r.tag(ctx, r.guest); err != nil {
		return err
	}
	r.created.Guest = r.guest
	if r.holder.VMID != 0 {
		r.created.Own = nil // The moves below make this proof of ownership stale.
		if err := r.migrateHolderToGuest(ctx); err != nil {
			return err
		}
		if err := r.restoreAddresses(ctx); err != nil {
			return err
		}
		if err := r.restoreAccess(ctx); err != nil {
			return err
		}
		if err := r.moveKept(ctx, r.holder, r.guest); err != nil {
			return err
		}
		if err := r.mountForeign(ctx); err != nil {
			return err
		}
		if err := r.restoreReplicas(ctx); err != nil {
			return err
		}
		if err := r.destroyHolder(ctx); err != nil {
			return err
		}
	}
	return nil
}

// restoreTags writes the tags of a new container that is in a pool, because such a container is created without tags.
func (r *Reinstallation) restoreTags(ctx context.Context) error {
	tags := r.spec.New.Settings["tags"]
	if tags == "" && r.created.Own == nil { // An earlier run has created the container.
		tags = r.savedConfig["tags"]
	}
	if tags == "" || r.spec.New.Pool == "" || r.restores() {
		return nil
	}
	r.created.Own = nil
	_, err := lifecycle.Configure(ctx, r.c, r.guest, nil, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		if user, groups := records.SplitTags(config.Get("tags")); user == "" {
			return proxmox.ConfigUpdate{Set: map[string]string{"tags": groups.Join(tags)}}, nil
		}
		return proxmox.ConfigUpdate{}, nil
	})
	if err != nil {
		return fmt.Errorf("cannot restore the tags: %w", err)
	}
	return nil
}
