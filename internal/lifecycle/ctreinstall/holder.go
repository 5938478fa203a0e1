package ctreinstall

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// keepsLine returns a line for the notes of the holder container, which keeps a container's volumes during its
// reinstall. The line names the reinstalled container, and records whether it was running.
func keepsLine(guest proxmox.Guest, running bool) string {
	return records.Keeps{UID: guest.UID, VMID: guest.VMID, Running: running}.String()
}

// anyUID stands for the uid of a container whose notes may not be written yet.
const anyUID = "*"

// keepsVolumesOf parses a container's description. The result ok reports whether that container is the holder container
// of the guest's volumes. The result running reports whether the guest was running before the reinstall stopped it.
func keepsVolumesOf(guest proxmox.Guest, description string) (running, ok bool) {
	for _, keeps := range records.KeepsIn(description) {
		if (keeps.UID == guest.UID || guest.UID == anyUID) && keeps.VMID == guest.VMID {
			return keeps.Running, true
		}
	}
	return false, false
}

// holderName returns the hostname of the temporary container that holds a guest's volumes during a reinstall.
func holderName(guest proxmox.Guest) string { return records.ContainerHolderName(guest.VMID) }

// Holder is a temporary container that holds the volumes of a container being reinstalled.
type Holder struct {
	Guest proxmox.Guest
	// Slots are the mount points whose volumes the holder container has.
	Slots []string
	// Volumes has the IDs of the holder container's volumes, by slot.
	Volumes    map[string]string
	WasRunning bool
	// OldConfig is the PVE configuration that the reinstalled container had at the start of its reinstall, by key.
	OldConfig map[string]string
	// OldSource identifies what the reinstalled container was created from before its reinstall, or is "".
	OldSource string
	// HasAccess is set if the holder container has a complete copy of the reinstalled container's firewall and ACL.
	HasAccess bool
	// Backup is what the holder container was restored from. Its VolID is "" if that was a template.
	Backup records.TriedBackup

	replicas  []records.Replica
	addresses []records.Address
}

// AmbiguousHolderError reports a container that is named like the holder container of a reinstall, but lacks the notes
// that would confirm it. Ignoring the container could lose the kept volumes.
type AmbiguousHolderError struct {
	Node string
	VMID int
	// Guest is the guest whose volumes the container may hold.
	Guest proxmox.Guest

	// marker is a new ownership marker for the container. No state records the uid of a holder container.
	marker records.Marker
}

func (e *AmbiguousHolderError) Error() string {
	name := holderName(e.Guest)
	return fmt.Sprintf("%s may hold volumes of %s from an unfinished reinstall: it has the name of the temporary container, but its "+
		"notes no longer identify it as one. Make sure that its notes have the lines %q and %q, or rename it if it is unrelated",
		proxmox.NameGuest(guestconfig.KindContainer, e.VMID, name, e.Node), e.Guest, keepsLine(e.Guest, false), e.marker)
}

// Holders finds the temporary containers, on any node, that hold a guest's volumes for a reinstall. It returns an error
// if a container that could be a holder container cannot be read, or if its notes were removed
// ([*AmbiguousHolderError]). The holders that were found are returned even on error.
func Holders(ctx context.Context, c *proxmox.Client, guest proxmox.Guest) ([]Holder, error) {
	resources, err := c.Cluster.Resources(ctx, "vm")
	if err != nil {
		return nil, err
	}
	var found []Holder
	var doubt error
	for _, r := range resources {
		if !mayHold(c, r, guest) || hasOtherName(ctx, c, r, guest) {
			continue
		}
		config, err := readOnceMoved(ctx, c, r, guest)
		if c.HasVanished(ctx, r.VMID, err) {
			continue
		}
		if apierrors.IsNotFound(err) {
			config, err = c.ConfigElsewhere(ctx, r)
		}
		if err == nil && config == nil {
			continue
		}
		if err != nil {
			doubt = fmt.Errorf("cannot check whether %s holds volumes of %s: %w", r.Describe(), guest, err)
			continue
		}
		running, keeps := keepsVolumesOf(guest, config.Description())
		hasLostMarker := !records.HasMarker(config.Description())
		if hasLostMarker && config.Name() == holderName(guest) && !proxmox.IsStub(proxmox.Guest{}, config) {
			doubt = &AmbiguousHolderError{Node: config.Node, VMID: r.VMID, Guest: guest, marker: records.Marker{UID: records.NewUID(), VMID: r.VMID}}
		}
		if marker, marked := config.Marker(); keeps && marked {
			held := proxmox.Guest{Kind: guestconfig.KindContainer, VMID: r.VMID, Node: config.Node, UID: marker.UID, MACs: config.MACs()}
			found = append(found, Holder{
				Guest: held, Slots: heldSlots(config), Volumes: config.Volumes(), WasRunning: running && !isTrialOfBackup(config),
				HasAccess: !marker.Creating, Backup: records.TriedBackupIn(config.Description()),
				OldConfig: records.OldConfigIn(config.Description()), OldSource: records.OldSourceIn(config.Description()), replicas: records.ReplicasIn(config.Description()),
				addresses: records.AddressesIn(config.Description()),
			})
		}
	}
	return found, doubt
}

// hasOtherName reports whether a listed container is known not to have the name of the guest's holder container. A
// holder is created on its guest's node, so for a container on that node, only the node's own guest list is trusted.
func hasOtherName(ctx context.Context, c *proxmox.Client, r proxmox.Resource, guest proxmox.Guest) bool {
	if r.Node == guest.Node {
		if _, err := c.View.LiveGuests(ctx, r.Node, guestconfig.KindContainer); err != nil {
			return false
		}
	}
	named, err := lifecycle.MayBeNamed(ctx, c, r, holderName(guest))
	return err == nil && !named
}

// MayHaveHolder reports whether the cached guest lists have a container that is named like the guest's holder
// container. It adds no per-guest request to a refresh. If the cluster lists a container without a name, as it does for
// ten seconds after creation, the node's list is used.
func MayHaveHolder(ctx context.Context, c *proxmox.Client, guest proxmox.Guest) (bool, error) {
	resources, err := c.View.Guests(ctx)
	if err != nil {
		return false, err
	}
	// A holder container is created on its guest's node, and the refresh has already read that node's list.
	beside, err := c.View.LiveGuests(ctx, guest.Node, guestconfig.KindContainer)
	name := holderName(guest)
	return slices.ContainsFunc(resources, func(r proxmox.Resource) bool {
		if !mayHold(c, r, guest) {
			return false
		}
		if lifecycle.IsUnnamed(r) {
			current, err := c.View.Current(ctx, r)
			if errors.As(err, new(*proxmox.SilentGuestError)) {
				// The unnamed containers of another node that is down must not block this guest.
				return r.Node == guest.Node
			}
			return err != nil || current.Name == name
		}
		return r.IsKnownAs(name) || beside[r.VMID].Name == name
	}), err
}

// mayHold reports whether a listed guest could be a holder container for guest, regardless of its name.
func mayHold(c *proxmox.Client, r proxmox.Resource, guest proxmox.Guest) bool {
	return r.Type == string(guestconfig.KindContainer) && c.VMIDRange().Contains(r.VMID) && r.VMID != guest.VMID
}

// findHolder finds the holder container that an earlier run has left, and continues with it. It destroys any surplus
// holders that are empty.
func (r *Reinstallation) findHolder(ctx context.Context) error {
	holders, err := Holders(ctx, r.c, r.guest)
	if err != nil {
		return err
	}
	var empty []proxmox.Guest
	for _, holder := range holders {
		r.wasRunning = r.wasRunning || holder.WasRunning
		if r.holder.VMID == 0 && (len(holder.Slots) > 0 || len(holders) == 1) {
			r.holder, r.holdsAccess, r.savedConfig, r.replicas = holder.Guest, holder.HasAccess, holder.OldConfig, holder.replicas
			r.recordsStopped, r.addresses, r.copies = !holder.WasRunning, holder.addresses, holder.Backup.Copies
			r.spec.Keep = slices.Compact(slices.Sorted(slices.Values(append(mountSlots(holder.Slots), r.spec.Keep...))))
			continue
		}
		if len(holder.Slots) > 0 {
			return fmt.Errorf("two temporary reinstall containers, %s and %s, both hold volumes of %s", r.holder, holder.Guest, r.guest)
		}
		empty = append(empty, holder.Guest)
	}
	for _, each := range empty {
		if err := destroyEmpty(ctx, r.c, each); err != nil {
			return err
		}
	}
	return nil
}

// migrateHolderToGuest migrates the holder container to the reinstalled container's node if they are on different
// nodes, because PVE reassigns volumes only within a node.
func (r *Reinstallation) migrateHolderToGuest(ctx context.Context) error {
	if r.holder.VMID == 0 || r.holder.Node == r.guest.Node {
		return nil
	}
	if _, err := lifecycle.Migrate(ctx, r.c, r.holder, nil, r.guest.Node, "", r.spec.Power); err != nil {
		return fmt.Errorf("the temporary %s has to be on the container's node. Migrate one of them in Proxmox VE, and apply again: %w", r.holder, err)
	}
	r.holder.Node = r.guest.Node
	return nil
}

// prepareHolder creates the holder container if the reinstall needs one, and copies the old container's firewall and
// ACL to it. The argument config is the old container's configuration.
func (r *Reinstallation) prepareHolder(ctx context.Context, config *guestconfig.Config) error {
	marker, _ := config.Marker()
	if r.holdsAccess && marker.IsBuilding() {
		// The existing container is not the original: an interrupted reinstall has created it. So the holder
		// container's copy of the original firewall and ACL must not be overwritten.
		return nil
	}
	access, err := readAccess(ctx, r.c, r.guest)
	if err != nil {
		return err
	}
	if r.holder.VMID == 0 {
		if err := r.findReplicas(ctx); err != nil {
			return err
		}
		if r.addresses, _, err = Addresses(ctx, r.c, config); err != nil {
			return err
		}
		keepsVolumes := len(r.spec.Keep)+len(r.foreign) > 0 || hasUnusedVolumes(config)
		keepsSettings := len(r.replicas)+len(r.addresses) > 0 || !access.isEmpty()
		switch {
		case r.restores():
			if err = r.tryBackup(ctx, marker); err == nil { // The firewall may have changed meanwhile.
				access, err = readAccess(ctx, r.c, r.guest)
			}
		case keepsVolumes, keepsSettings, r.spec.ForceHolder:
			err = r.createNeededHolder(ctx)
		case r.spec.ChangesTemplate:
			return r.tryTemplate(ctx)
		default:
			return nil
		}
		if err != nil {
			return err
		}
	}
	if r.restores() { // Even an empty firewall has to replace the one in the backup.
		if err := r.endTrial(ctx, config); err != nil {
			return err
		}
	} else if access.isEmpty() && !r.holdsAccess {
		return nil
	}
	warnings, err := writeAccess(ctx, r.c, r.holder, access)
	if err != nil {
		return err
	}
	r.created.Warnings = append(r.created.Warnings, warnings...)
	_, err = r.c.Complete(ctx, r.holder, nil)
	r.holdsAccess = err == nil
	return err
}

// recordRunning updates the holder container's notes if they say that the reinstalled container was stopped, but that
// container has been started since an earlier run wrote them.
func (r *Reinstallation) recordRunning(ctx context.Context) error {
	if !r.wasRunning || !r.recordsStopped {
		return nil
	}
	_, err := lifecycle.Configure(ctx, r.c, r.holder, nil, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		lines := strings.Split(config.Description(), "\n")
		i := slices.Index(lines, keepsLine(r.guest, false))
		if i < 0 {
			return proxmox.ConfigUpdate{}, nil
		}
		lines[i] = keepsLine(r.guest, true)
		return proxmox.ConfigUpdate{Set: map[string]string{"description": strings.Join(lines, "\n")}}, nil
	})
	if err != nil {
		return fmt.Errorf("cannot record in the temporary %s that the container is running: %w", r.holder, err)
	}
	r.recordsStopped = false
	return nil
}

// restoreAccess copies the firewall and the ACL from the holder container to the new container.
func (r *Reinstallation) restoreAccess(ctx context.Context) error {
	if !r.holdsAccess {
		return nil
	}
	access, err := readAccess(ctx, r.c, r.holder)
	if err != nil {
		return err
	}
	warnings, err := writeAccess(ctx, r.c, r.guest, access)
	r.created.Warnings = append(r.created.Warnings, warnings...)
	return err
}

// createNeededHolder creates a holder container that the reinstall cannot do without, once no other guest counts on its room.
func (r *Reinstallation) createNeededHolder(ctx context.Context) error {
	root, err := r.holderRoot(ctx)
	if err != nil {
		return err
	}
	claimed, err := r.claimHolder(ctx, root)
	if err != nil {
		return err
	}
	defer claimed.Release()
	return r.createHolder(ctx, root)
}

// holderSpec describes the holder container, in the same pool and on the same node as the old container. Its notes get
// the given records too.
func (r *Reinstallation) holderSpec(lines ...string) lifecycle.ContainerSpec {
	spec := r.spec.New
	spec.VMID, spec.UID, spec.Node, spec.Source = 0, records.NewUID(), r.guest.Node, ""
	spec.Name, spec.Password, spec.SSHKeys = holderName(r.guest), "", nil
	spec.IsOptional, spec.Changes = r.isTrial, records.Changes{}
	spec.Description = fmt.Sprintf("It holds %s of container %d while that is reinstalled or restored. Do not destroy it.\n\n%s\n",
		strings.Join(append(slices.Clone(r.spec.Keep), "the firewall and the ACL"), ", "), r.guest.VMID, keepsLine(r.guest, r.wasRunning))
	for _, job := range r.replicas {
		spec.Description += job.String() + "\n"
	}
	for _, address := range r.addresses {
		spec.Description += address.String() + "\n"
	}
	if r.spec.OldSource != "" {
		spec.Description += records.OldSourceLine(r.spec.OldSource) + "\n"
	}
	for _, line := range lines {
		spec.Description += line + "\n"
	}
	spec.Description += records.OldConfigLine(r.spec.OldConfig, len(spec.Description))
	return spec
}

// createHolder creates the holder container from the new template.
func (r *Reinstallation) createHolder(ctx context.Context, root string) error {
	spec := r.holderSpec()
	spec.Settings = map[string]string{rootSlot: root, "memory": "16", "swap": "0"}
	if system := r.spec.New.Settings["ostype"]; system == unmanagedSystem {
		spec.Settings["ostype"] = system // Otherwise PVE detects the template's system, and rejects one that it does not support.
	}
	created, err := lifecycle.CreateContainer(ctx, r.c, spec)
	if _, ok := errors.AsType[*lifecycle.UnfinishedError](err); ok {
		return r.adoptHolder(ctx, err, func() error { return r.createHolder(ctx, root) })
	}
	if err != nil {
		return fmt.Errorf("the container was not stopped, because a temporary container cannot be created from the new template: %w", err)
	}
	r.holder = created.Guest
	return r.requireUsableTemplate(ctx)
}

// adoptHolder takes over a holder container that an earlier run started to create. If that is of no use, it is destroyed,
// and the function again creates another.
func (r *Reinstallation) adoptHolder(ctx context.Context, cause error, again func() error) error {
	if err := r.findHolder(ctx); err != nil {
		return err
	}
	if r.holder.VMID == 0 {
		return cause
	}
	if err := r.discardUselessHolder(ctx); err != nil || r.holder.VMID != 0 {
		return err
	}
	return again()
}

func (r *Reinstallation) destroyHolder(ctx context.Context) error {
	err := destroyEmpty(ctx, r.c, r.holder)
	if err == nil {
		r.holder = proxmox.Guest{}
	}
	return err
}

// destroyEmpty destroys a holder container, provided that it is empty.
func destroyEmpty(ctx context.Context, c *proxmox.Client, holder proxmox.Guest) error {
	_, err := lifecycle.Destroy(ctx, c, holder, lifecycle.DestroyOptions{Check: mustBeEmpty})
	return err
}

// HoldsFor reports whether a guest is the holder container of a reinstall, and returns the VMID of the container
// being reinstalled. A holder has its own ownership marker, so that it can be destroyed, but belongs to no resource.
// A guest with a copy of a holder's description does not count, because the marker is not valid there.
func HoldsFor(c *guestconfig.Config) (vmid int, holds bool) {
	if _, marked := c.Marker(); !marked || c.Kind != guestconfig.KindContainer {
		return 0, false
	}
	if all := records.KeepsIn(c.Description()); len(all) > 0 {
		return all[0].VMID, true
	}
	return 0, false
}
