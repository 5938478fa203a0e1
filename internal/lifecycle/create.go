package lifecycle

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"strconv"
	"time"

	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/gueststate"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// Creation never adopts an existing guest, apart from [TakeOver], and never loses track of a new guest.
//
// The marker is sent in the clone request. PVE writes the clone's configuration, including the
// marker, once a disk is copied; until then there is only a stub with "lock: clone". This has three
// consequences:
//   - The owner of a stub is unknown until its clone ends.
//   - After a lost response, only the marker shows whether the clone is ours. The request can
//     safely be repeated for the same VMID, because PVE never creates a guest over an existing
//     one.
//   - Before cloning, every guest in the range that could turn out to be an unfinished guest
//     with this name must be checked.

// callGrace is how long a clone request may continue after the creation is canceled. The response has the ID of the
// clone task, which must be saved and would otherwise be lost.
const callGrace = 30 * time.Second

// pollInterval is the interval between polls of an operation that PVE is still running.
const pollInterval = time.Second

// CloneSpec describes a guest to clone from a template.
type CloneSpec struct {
	// Kind defaults to [guestconfig.KindVM].
	Kind guestconfig.Kind
	// TemplateNode is the template's node. Template is its VMID, which must be outside the client's
	// range.
	TemplateNode string
	Template     int
	// Node is the target node, or "" for the template's node. Any other node requires the template
	// to be on shared storage.
	Node string
	// Linked requests a linked clone, whose disks are based on the template's disks. A linked clone cannot be given
	// another storage.
	Linked bool
	// Storage, Format and Pool default to the template's storages and formats, and no pool.
	Storage, Format, Pool string
	Name                  string
	// Description is the user's text for the guest's notes, without the ownership marker.
	Description string
	// UID is the unique ID in the new guest's ownership marker. See [records.NewUID].
	UID string
	// Source identifies what the guest is created from. It is written to the Progress field of the ownership marker,
	// where a later run can read it. It may be "".
	Source string
	// VMID is a free VMID in the client's range, or 0 to allocate one.
	VMID int
	// LimitKiB is the bandwidth limit in KiB/s, or 0 for PVE's default.
	LimitKiB int
	// Progress receives status messages and the lines of the clone's log. It may be nil.
	Progress func(line string)
}

// target returns the target parameter of the clone request. PVE expects it to be empty for a clone on the template's
// own node.
func (s CloneSpec) target() string {
	if s.Node == s.TemplateNode {
		return ""
	}
	return s.Node
}

// Created is the result of creating a guest.
type Created struct {
	// Guest has a VMID whenever a managed guest exists or may still appear, even if an error is
	// returned. The caller must save it, or the guest is orphaned.
	Guest proxmox.Guest
	// Own is the proof of ownership for the first change to the new guest. It comes from the read that verified the
	// guest's ownership marker. It is nil on error.
	Own *proxmox.Owned
	// Warnings are to be shown to the user. They include PVE's own warnings, and one for each check that the provider
	// could not complete.
	Warnings []string
	// SameName describes the other finished, managed guests that have the new guest's name, each with its UID.
	SameName []string
	// UnlistedBackups is why a storage could not be searched for the backups of an earlier guest with the allocated VMID.
	UnlistedBackups error
}

// UnfinishedError reports that an earlier run started creating a guest with this name and did not finish. Creating a
// second guest would orphan the first.
type UnfinishedError struct {
	Kind       guestconfig.Kind
	VMID       int
	Node, Name string
	UID        string
	// source is the Progress field of the unfinished guest's ownership marker, which identifies what that guest was
	// being created from.
	source string
}

func (e *UnfinishedError) Error() string {
	return fmt.Sprintf("%s is incomplete because an earlier run did not finish it (uid %s), so no duplicate is created",
		proxmox.NameGuest(e.Kind, e.VMID, e.Name, e.Node), e.UID)
}

// CreateClone creates a guest from a template. It first waits for the running clones in the VMID range, because one
// of them may be an earlier run's attempt at the same guest, and returns an [*UnfinishedError] rather than create a
// duplicate. It then allocates a VMID, clones the template, waits for the task and verifies the ownership marker. The
// marker contains "creating" until the caller's last configuration write.
//
// If the context ends midway, the error is an [*apierrors.InterruptedError] and Created.Guest is
// set; [ResumeClone] continues from there. After any other error, Created.Guest is set if a managed
// guest was or may have been left behind.
func CreateClone(ctx context.Context, c *proxmox.Client, s CloneSpec) (Created, error) {
	if bounds := c.VMIDRange(); bounds.Contains(s.Template) {
		return Created{}, fmt.Errorf("template %d is inside the VMID range %s, which is reserved for guests that the provider creates: use a template outside vmid_range", s.Template, bounds)
	}
	kind, capability := guestconfig.KindVM, "vm.create"
	if s.Kind == guestconfig.KindContainer {
		kind, capability = s.Kind, "container.clone"
	}
	release := c.View.KeepSource(kind, s.TemplateNode, s.Template)
	defer release()
	o := createRequest{
		kind: kind, node: cmp.Or(s.Node, s.TemplateNode), taskNode: s.TemplateNode, storages: []string{s.Storage},
		name: s.Name, description: s.Description, uid: s.UID, source: s.Source, vmid: s.VMID, pool: s.Pool, progress: s.Progress,
		operation: fmt.Sprintf("clone template %d to", s.Template), capability: capability,
		scope: privileges.Scope{"template": {strconv.Itoa(s.Template)}},
		call: func(ctx context.Context, vmid int, description string) (codec.UPID, error) {
			upid, err := c.Guests(kind).Clone(ctx, proxmox.CloneRequest{
				TemplateNode: s.TemplateNode, Template: s.Template, NewID: vmid, Name: s.Name,
				Description: description, Target: s.target(), Storage: s.Storage, Format: s.Format, Pool: s.Pool, Full: !s.Linked, LimitKiB: s.LimitKiB,
			})
			source := gueststate.Found{Lock: apierrors.LockIn(err), Kind: kind, VMID: s.Template, Node: s.TemplateNode}
			return upid, cmp.Or(source.Judge(gueststate.Only(gueststate.Copy)).Err(), err)
		},
	}
	if !s.Linked {
		o.filled = StoragesOfVolumes
	}
	if s.Storage != "" {
		o.scope[map[guestconfig.Kind]string{guestconfig.KindVM: "images", guestconfig.KindContainer: "rootdir"}[kind]] = []string{s.Storage}
	} else if source, isKnown := c.View.CachedConfig(kind, s.TemplateNode, s.Template); isKnown {
		o.inheritedStorages = StoragesOfVolumes(source)
	}
	created, err := createGuest(ctx, c, o)
	if err == nil && s.target() != "" {
		volumesDue.Put(c.Facts, s.UID, c.Clock.Now().Add(lateVolumeWait))
	}
	return created, err
}

// ContainerSpec describes a container to create from an OS template.
type ContainerSpec struct {
	Node string
	// Template is a volume of content type "vztmpl" that the node can read.
	Template string
	// Settings are PVE's configuration keys, including volumes: "rootfs", "mp0", "net0" and so on. If Pool is set,
	// "tags" is not sent and the caller has to write it afterwards, because PVE checks the privilege for tags only on
	// the guest, which is not in the pool yet.
	Settings map[string]string
	Pool     string
	// Name is the hostname, or "" for PVE's default.
	Name string
	// Description is the user's text for the container's notes, without the ownership marker.
	Description string
	// UID is the unique ID in the container's ownership marker: see [records.NewUID]. Source identifies what the
	// container is created from, and is written to that marker too.
	UID, Source string
	// Stopped records in the ownership marker that the container is to stay stopped.
	Stopped bool
	// Changes is the record of the update in whose reinstall the container is created.
	Changes records.Changes
	// VMID is a free VMID in the client's range, or 0 to allocate one.
	VMID int
	// IsOptional is set for a temporary container that the run can do without: see [proxmox.Allocator.TakeSpare].
	IsOptional bool
	// Password and SSHKeys are for root in the container. PVE stores neither.
	Password   string
	SSHKeys    []string
	Privileged bool
	// Progress receives status messages and the lines of the task log. It may be nil.
	Progress func(line string)
}

// CreateContainer creates a container. As with [CreateClone], its ownership marker contains "creating" until the
// caller's last configuration write.
func CreateContainer(ctx context.Context, c *proxmox.Client, s ContainerSpec) (Created, error) {
	o := createRequest{
		kind: guestconfig.KindContainer, node: s.Node, taskNode: s.Node, name: s.Name, description: s.Description, changes: s.Changes,
		uid: s.UID, source: s.Source, stopped: s.Stopped, vmid: s.VMID, isOptional: s.IsOptional, pool: s.Pool, progress: s.Progress,
		operation: "extract " + s.Template + " to", capability: "container.create", scope: privileges.Scope{}, filled: StoragesOfVolumes,
		call: func(ctx context.Context, vmid int, description string) (codec.UPID, error) {
			settings := maps.Clone(s.Settings)
			settings["hostname"], settings["description"] = s.Name, description
			if s.Name == "" {
				delete(settings, "hostname")
			}
			if s.Pool != "" {
				delete(settings, "tags")
			}
			return c.Containers.Create(ctx, proxmox.CreateRequest{
				Node: s.Node, VMID: vmid, Template: s.Template, Settings: settings,
				Password: s.Password, SSHKeys: s.SSHKeys, Privileged: s.Privileged, Pool: s.Pool,
			})
		},
	}
	for slot, value := range s.Settings {
		if guestconfig.IsMount(slot) {
			o.storages = append(o.storages, codec.ParseMount(value).Storage())
		}
	}
	o.scope["rootdir"] = o.storages
	if storage, _, err := codec.SplitVolID(s.Template); err == nil {
		o.scope["vztmpl"] = []string{storage}
	}
	return createGuest(ctx, c, o)
}

// createRequest describes the creation of one guest, independent of its kind and of the API call.
type createRequest struct {
	kind guestconfig.Kind
	// node is the node that the guest is created on.
	// taskNode is the node that runs the create task.
	node, taskNode string
	// storages are the storages that the task writes to.
	storages []string
	// inheritedStorages are those of its source's volumes, for a clone that names no storage. They may be unknown.
	inheritedStorages      []string
	name, description, uid string
	// pool is the pool to create the guest in, or "". [createGuest] adds it to scope.
	pool string
	// source identifies what the guest is created from. It is written to the guest's ownership marker.
	source string
	// changes is the record of an update for the guest's notes.
	changes records.Changes
	// stopped records in the ownership marker that the guest is to stay stopped.
	stopped bool
	// filled is a function that returns the storages to which the create task has copied data, so that the copies can
	// be checked for damage. It is nil for a linked clone.
	filled func(*guestconfig.Config) []string
	// restores is set if the guest is restored from a backup.
	restores bool
	// isOptional is set if the guest may only get a spare VMID.
	isOptional bool
	// vmid is the VMID to use, or 0 to allocate one.
	vmid     int
	progress func(line string)
	// operation is the text that precedes the guest's name in an error message, such as "clone template 9000 to".
	operation string
	// capability names the feature whose privileges the API token needs. It serves to explain PVE's "permission
	// denied".
	capability string
	// scope lists the objects on which the API token needs those privileges.
	scope privileges.Scope
	// call is the function that sends the create request, with the ownership marker in the description.
	call func(ctx context.Context, vmid int, description string) (codec.UPID, error)
}

func (o createRequest) report(format string, args ...any) {
	if o.progress != nil {
		o.progress(fmt.Sprintf(format, args...))
	}
}

// checkCreateRequest rejects an invalid VMID or description before any request is sent.
func checkCreateRequest(c *proxmox.Client, o createRequest) error {
	bounds := c.VMIDRange()
	switch {
	case !bounds.Configured():
		return proxmox.ErrNoRange
	case o.vmid != 0 && !bounds.Contains(o.vmid):
		return c.Gate.CheckRange(proxmox.Guest{Kind: o.kind, VMID: o.vmid, UID: o.uid})
	}
	// Check with the longest VMID, so that the description fits with any VMID.
	_, err := records.JoinDescription(o.description, o.marker(bounds.Last))
	return err
}

// marker returns the ownership marker that the new guest has under vmid until its creation is finished.
func (o createRequest) marker(vmid int) records.Marker {
	return records.Marker{UID: o.uid, VMID: vmid, Creating: true, Progress: o.source, Stopped: o.stopped}.Recording(o.changes)
}

// createGuest validates the request, checks for unfinished guests and creates the guest.
func createGuest(ctx context.Context, c *proxmox.Client, o createRequest) (Created, error) {
	if err := checkCreateRequest(c, o); err != nil {
		return Created{}, err
	}
	if o.pool != "" {
		o.scope["pool"] = []string{o.pool}
	}
	settled, err := checkUnfinished(ctx, c, o)
	if err != nil {
		return Created{}, err
	}
	k := &creator{c: c, createRequest: o, inventory: settled.scanned.Inventory, warnings: settled.warnings, sameName: settled.sameName}
	return k.run(ctx)
}
