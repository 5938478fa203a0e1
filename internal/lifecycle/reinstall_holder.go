package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// keepsKey begins the line in a holder's description that says for whom it holds
// volumes:
//
//	terraform-proxmox-keeps=<uuid>/<vmid>[ running]
const (
	keepsKey     = "terraform-proxmox-keeps="
	keepsRunning = " running"
)

// hadKey begins the line that says what the other container had, encoded as a query.
const hadKey = "terraform-proxmox-had="

// hadLine is that line. Notes that leave no room for it are left out; used is the length
// of the holder's other lines.
func hadLine(had map[string]string, used int) string {
	values := url.Values{}
	for key, value := range had {
		values.Set(key, value)
	}
	const markerRoom = 256
	if len(values.Encode()) > codec.MaxDescription-markerRoom-used {
		values.Del("description")
	}
	return hadKey + values.Encode()
}

// hadIn reads the line; nil where there is none.
func hadIn(description string) map[string]string {
	for line := range codec.DescriptionLines(description) {
		text, ok := strings.CutPrefix(line, hadKey)
		if values, err := url.ParseQuery(text); ok && err == nil {
			had := make(map[string]string, len(values))
			for key := range values {
				had[key] = values.Get(key)
			}
			return had
		}
	}
	return nil
}

// keepsLine is that line.
func keepsLine(guest proxmox.Guest, running bool) string {
	line := keepsKey + guest.UID + "/" + strconv.Itoa(guest.VMID)
	if running {
		line += keepsRunning
	}
	return line
}

// keepsFor reports whether a description is that of a holder of the guest's
// volumes, and whether the guest ran when it was made.
func keepsFor(guest proxmox.Guest, description string) (running, ok bool) {
	for line := range codec.DescriptionLines(description) {
		switch line {
		case keepsLine(guest, false):
			return false, true
		case keepsLine(guest, true):
			return true, true
		}
	}
	return false, false
}

// holderName is the host name of a container that holds another's volumes.
func holderName(guest proxmox.Guest) string { return fmt.Sprintf("keeps-%d", guest.VMID) }

// Holder is a container that holds the volumes of another one, which was being
// reinstalled.
type Holder struct {
	Guest proxmox.Guest
	// Slots are the mount points whose volumes it holds.
	Slots      []string
	WasRunning bool
	// Had is what the other container had when its reinstallation began, by key.
	Had map[string]string
	// HasAccess is set where it has a whole copy of the other one's firewall and ACL.
	HasAccess bool

	replicas []replica
}

// UnclearHolderError is a container with the name of one that holds the volumes of
// another, and without the notes that would prove it. To take that as absence could
// lose those volumes.
type UnclearHolderError struct {
	Node string
	VMID int
	// Guest is whose volumes it may hold.
	Guest proxmox.Guest
}

func (e *UnclearHolderError) Error() string {
	name := holderName(e.Guest)
	return fmt.Sprintf("%s may hold volumes of %s, whose reinstallation was not finished: it has the name of such a container, and its notes do not say so any more. "+
		"Write the line %q into them, and the line of its marker, or give it another name if it is somebody else's",
		proxmox.NameGuest(guestconfig.KindContainer, e.VMID, name, e.Node), e.Guest, keepsLine(e.Guest, false))
}

// Holders finds the containers that hold a guest's volumes, on whatever node. One
// that cannot be read is an error: it may be the one. So is one whose notes are gone
// ([*UnclearHolderError]). Those that were found are returned beside the error.
func Holders(ctx context.Context, c *proxmox.Client, guest proxmox.Guest) ([]Holder, error) {
	resources, err := c.Cluster.Resources(ctx, "vm")
	if err != nil {
		return nil, err
	}
	var found []Holder
	var doubt error
	for _, r := range resources {
		if !mayHold(c, r, guest) || isNamedOtherwise(ctx, c, r, guest) {
			continue
		}
		config, err := c.Containers.Pending(ctx, r.Node, r.VMID)
		if apierrors.IsNotFound(err) {
			config, err = c.ConfigElsewhere(ctx, r)
		}
		if err == nil && config == nil {
			continue
		}
		if err != nil {
			doubt = fmt.Errorf("find out whether %s holds volumes of %s: %w", proxmox.NameGuest(guestconfig.KindContainer, r.VMID, r.Name, r.Node), guest, err)
			continue
		}
		running, keeps := keepsFor(guest, config.Description())
		if !keeps && config.Name() == holderName(guest) && !codec.HasMarker(config.Description()) && !proxmox.IsStub(proxmox.Guest{}, config) {
			doubt = &UnclearHolderError{Node: config.Node, VMID: r.VMID, Guest: guest}
		}
		if marker, marked := config.Marker(); keeps && marked {
			held := proxmox.Guest{Kind: guestconfig.KindContainer, VMID: r.VMID, Node: config.Node, UID: marker.UID, MACs: config.MACs()}
			found = append(found, Holder{
				Guest: held, Slots: leftIn(config), WasRunning: running, HasAccess: !marker.Creating,
				Had: hadIn(config.Description()), replicas: replicasIn(config.Description()),
			})
		}
	}
	return found, doubt
}

// isNamedOtherwise reports whether a container is known not to have the name of the guest's
// holder. A holder is made beside its guest: there, only the node's own word counts.
func isNamedOtherwise(ctx context.Context, c *proxmox.Client, r proxmox.Resource, guest proxmox.Guest) bool {
	if r.Node == guest.Node {
		if _, err := c.View.LiveGuests(ctx, r.Node, guestconfig.KindContainer); err != nil {
			return false
		}
	}
	named, err := mayBeNamed(ctx, c, r, holderName(guest))
	return err == nil && !named
}

// HeldFor reports whether there is a container by whose name it may hold volumes of
// the guest, as far as the shared view knows: it costs a refresh no call for each guest. Where
// the cluster lists one without its name, as a new one for ten seconds, its node's list tells.
func HeldFor(ctx context.Context, c *proxmox.Client, guest proxmox.Guest) (bool, error) {
	resources, err := c.View.Guests(ctx)
	if err != nil {
		return false, err
	}
	// A holder is made beside its guest, and the refresh has read that node's list.
	beside, err := c.View.LiveGuests(ctx, guest.Node, guestconfig.KindContainer)
	name := holderName(guest)
	return slices.ContainsFunc(resources, func(r proxmox.Resource) bool {
		if !mayHold(c, r, guest) {
			return false
		}
		if unnamed(r) {
			current, err := c.View.Current(ctx, r)
			return err != nil || current.Name == name
		}
		return r.Name == name || beside[r.VMID].Name == name
	}), err
}

// mayHold reports whether a listed guest may be a container that holds volumes of
// another one, whatever its name.
func mayHold(c *proxmox.Client, r proxmox.Resource, guest proxmox.Guest) bool {
	return r.Type == string(guestconfig.KindContainer) && c.VMIDRange().Contains(r.VMID) && r.VMID != guest.VMID
}

// findHolder takes the holder of an earlier run over.
func (r *reinstallation) findHolder(ctx context.Context) error {
	holders, err := Holders(ctx, r.c, r.guest)
	if err != nil {
		return err
	}
	var empty []proxmox.Guest
	for _, holder := range holders {
		r.wasRunning = r.wasRunning || holder.WasRunning
		if r.holder.VMID == 0 && (len(holder.Slots) > 0 || len(holders) == 1) {
			r.holder, r.holdsAccess, r.noted, r.replicas = holder.Guest, holder.HasAccess, holder.Had, holder.replicas
			continue
		}
		if len(holder.Slots) > 0 {
			return fmt.Errorf("both %s and %s hold volumes of %s", r.holder, holder.Guest, r.guest)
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

// prepareHolder creates the holder where one is needed, and copies the container's firewall
// and ACL to it. marker is the container's.
func (r *reinstallation) prepareHolder(ctx context.Context, marker codec.Marker) error {
	if r.holdsAccess && marker.Creating && marker.Source != Reopened {
		return nil // An interrupted reinstallation created this container: the holder has the original.
	}
	access, err := readAccess(ctx, r.c, r.guest)
	if err != nil {
		return err
	}
	if r.holder.VMID == 0 {
		if err := r.findReplicas(ctx); err != nil {
			return err
		}
		if len(r.spec.Keep)+len(r.foreign)+len(r.replicas) == 0 && !r.spec.Hold && access.isEmpty() {
			return nil
		}
		if err := r.makeHolder(ctx); err != nil {
			return err
		}
	}
	if access.isEmpty() && !r.holdsAccess {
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

// restoreAccess copies the firewall and the ACL from the holder to the new container.
func (r *reinstallation) restoreAccess(ctx context.Context) error {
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

// makeHolder makes the container that the kept volumes move to: in the same pool
// and on the same node, with a root volume like the new one, since PVE makes none
// without a template.
func (r *reinstallation) makeHolder(ctx context.Context) error {
	spec := r.spec.New
	spec.VMID, spec.UID, spec.Node, spec.Source = 0, codec.NewUID(), r.guest.Node, ""
	spec.Name, spec.Password, spec.SSHKeys = holderName(r.guest), "", nil
	spec.Description = fmt.Sprintf("It holds %s of container %d while that is reinstalled. Do not destroy it.\n\n%s\n",
		strings.Join(append(slices.Clone(r.spec.Keep), "the firewall and the ACL"), ", "), r.guest.VMID, keepsLine(r.guest, r.wasRunning))
	for _, job := range r.replicas {
		spec.Description += job.line() + "\n"
	}
	spec.Description += hadLine(r.spec.Had, len(spec.Description))
	spec.Settings = map[string]string{}
	maps.Copy(spec.Settings, map[string]string{"rootfs": r.spec.New.Settings["rootfs"], "memory": "16", "swap": "0"})
	created, err := CreateContainer(ctx, r.c, spec)
	var begun *UnfinishedError
	if errors.As(err, &begun) {
		return r.adoptHolder(ctx, err)
	}
	if err != nil {
		return fmt.Errorf("create a temporary container for the kept volumes: %w", err)
	}
	r.holder = created.Guest
	return nil
}

// adoptHolder takes over the holder that an earlier run had begun.
func (r *reinstallation) adoptHolder(ctx context.Context, cause error) error {
	if err := r.findHolder(ctx); err != nil {
		return err
	}
	if r.holder.VMID == 0 {
		return cause
	}
	return nil
}

func (r *reinstallation) destroyHolder(ctx context.Context) error {
	err := destroyEmpty(ctx, r.c, r.holder)
	if err == nil {
		r.holder = proxmox.Guest{}
	}
	return err
}

// destroyEmpty destroys a holder that holds nothing any more.
func destroyEmpty(ctx context.Context, c *proxmox.Client, holder proxmox.Guest) error {
	_, err := Destroy(ctx, c, holder, DestroyOptions{Check: mustBeEmpty})
	return err
}

// HoldsFor reports whether the guest is a container that was made to hold the
// volumes of another one which is being reinstalled, and the id of that one. It
// carries a marker of its own, so that it can be destroyed, and is nobody's
// resource. Who merely copied its description has lost its marker with that.
func HoldsFor(c *guestconfig.Config) (vmid int, holds bool) {
	if _, marked := c.Marker(); !marked || c.Kind != guestconfig.KindContainer {
		return 0, false
	}
	for line := range codec.DescriptionLines(c.Description()) {
		rest, ok := strings.CutPrefix(line, keepsKey)
		if !ok {
			continue
		}
		_, id, _ := strings.Cut(strings.TrimSuffix(rest, keepsRunning), "/")
		if vmid, err := strconv.Atoi(id); err == nil {
			return vmid, true
		}
	}
	return 0, false
}
