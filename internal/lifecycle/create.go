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
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Creation never adopts a guest and never loses one.
//
// The marker goes out with the clone call. PVE writes the clone's
// configuration, the marker with it, when a disk is done: until then there is a
// stub that carries nothing but "lock: clone". Three things follow. A stub is
// nobody's until its clone has ended. After a lost answer the marker alone
// tells whether the clone is ours; the same call for the same id may be
// repeated meanwhile, since PVE makes a guest only where there is none. And
// before a clone everything in the range that might turn out to be an
// unfinished guest of this name has to be looked at.

// callGrace is how long a clone call may go on after its creation was
// cancelled, so that its answer, the task to save, is not thrown away.
const callGrace = 30 * time.Second

// lookPause is the time between two looks at what PVE is still working on.
const lookPause = time.Second

// CloneSpec asks for a new guest, a clone of another one.
type CloneSpec struct {
	// Kind is [guestconfig.KindVM] when it is empty.
	Kind guestconfig.Kind
	// TemplateNode is where the template is. Template, its vmid, has to be
	// outside the client's range.
	TemplateNode string
	Template     int
	// Node is where the VM is to be, "" for the template's own node. Another
	// one needs the template on a shared storage.
	Node string
	// Linked is a clone whose disks stand on the template's. It has no storage of its own.
	Linked bool
	// Storage, Format and Pool are PVE's defaults when empty: the template's storages
	// and formats, and no pool.
	Storage, Format, Pool string
	Name                  string
	// Description is the user's text, without a marker.
	Description string
	// UID is the marker's, see [codec.NewUID].
	UID string
	// VMID is a free id in the client's range, 0 to allocate one.
	VMID int
	// Progress receives what is being waited for and the lines of the clone's
	// log. It may be nil.
	Progress func(line string)
}

// target is the node to name in the call: PVE wants none for its own.
func (s CloneSpec) target() string {
	if s.Node == s.TemplateNode {
		return ""
	}
	return s.Node
}

// Created is what a creation has made.
type Created struct {
	// Guest has a VMID whenever a guest of ours exists or may come to exist,
	// beside an error too: it has to be saved, or it is lost.
	Guest proxmox.Guest
	// Own is the permission for the first change, granted by the read that
	// verified the clone. It is nil beside an error.
	Own *proxmox.Owned
	// Warnings are for the user: what PVE warned of, and what could not be
	// proven.
	Warnings []string
	// Namesakes name finished guests of ours, each with its uid, that have the name
	// of the one that was made.
	Namesakes []string
}

// UnfinishedError says that an earlier run began a guest of this name and did
// not finish it. A second one would make the first an orphan.
type UnfinishedError struct {
	Kind       guestconfig.Kind
	VMID       int
	Node, Name string
	UID        string
}

func (e *UnfinishedError) Error() string {
	return fmt.Sprintf("%s is incomplete because an earlier run did not finish it (uid %s): import it by its id, %d, and the next apply finishes it, or "+
		"destroy it in Proxmox VE; no duplicate is created", proxmox.NameGuest(e.Kind, e.VMID, e.Name, e.Node), e.UID, e.VMID)
}

// CreateClone makes a VM: it waits for clones in the range that might turn out
// to be this guest, refuses to make a second one ([*UnfinishedError]), takes an
// id, clones, waits and verifies the marker, which then says "creating" until
// the caller's last configuration write.
//
// When the context ends in the middle the error is an [*apierrors.InterruptedError] and
// Created.Guest is filled: [ResumeClone] goes on from there. After any
// other error Created.Guest is filled if something of ours is, or may be, left.
func CreateClone(ctx context.Context, c *proxmox.Client, s CloneSpec) (Created, error) {
	if bounds := c.VMIDRange(); bounds.Contains(s.Template) {
		return Created{}, fmt.Errorf("template %d is inside the range of guest ids %s, which is reserved for guests that the provider creates", s.Template, bounds)
	}
	kind, capability := guestconfig.KindVM, "vm.create"
	if s.Kind == guestconfig.KindContainer {
		kind, capability = s.Kind, "container.clone"
	}
	o := order{
		kind: kind, node: cmp.Or(s.Node, s.TemplateNode), taskNode: s.TemplateNode, storages: []string{s.Storage},
		name: s.Name, description: s.Description, uid: s.UID, vmid: s.VMID, pool: s.Pool, progress: s.Progress,
		what: fmt.Sprintf("clone template %d to", s.Template), capability: capability,
		scope: privileges.Scope{"template": {strconv.Itoa(s.Template)}},
		call: func(ctx context.Context, vmid int, description string) (codec.UPID, error) {
			return c.Guests(kind).Clone(ctx, proxmox.CloneRequest{
				TemplateNode: s.TemplateNode, Template: s.Template, NewID: vmid, Name: s.Name,
				Description: description, Target: s.target(), Storage: s.Storage, Format: s.Format, Pool: s.Pool, Full: !s.Linked,
			})
		},
	}
	if s.Storage != "" {
		o.scope[map[guestconfig.Kind]string{guestconfig.KindVM: "images", guestconfig.KindContainer: "rootdir"}[kind]] = []string{s.Storage}
	}
	return carryOut(ctx, c, o)
}

// ContainerSpec asks for a new container, unpacked from a template.
type ContainerSpec struct {
	Node string
	// Template is a volume of the content "vztmpl" that the node can read.
	Template string
	// Settings are configuration keys, volumes among them: "rootfs", "mp0", "net0" …
	// "tags" are left to the caller's first write where there is a pool: PVE asks for
	// the right to them on the guest alone, which is not in the pool yet.
	Settings map[string]string
	Pool     string
	// Name is the host name.
	Name string
	// Description is the user's text, without a marker.
	Description string
	// UID is the marker's, see [codec.NewUID]; Source too.
	UID, Source string
	// Rests is the marker's, too.
	Rests bool
	// VMID is a free id in the client's range, 0 to allocate one.
	VMID int
	// Password and SSHKeys are root's inside; PVE keeps neither.
	Password   string
	SSHKeys    []string
	Privileged bool
	// Progress receives what is being waited for and the lines of the task's log.
	// It may be nil.
	Progress func(line string)
}

// CreateContainer makes a container as [CreateClone] makes a VM: its marker
// says "creating" until the caller's last configuration write.
func CreateContainer(ctx context.Context, c *proxmox.Client, s ContainerSpec) (Created, error) {
	o := order{
		kind: guestconfig.KindContainer, node: s.Node, taskNode: s.Node, name: s.Name, description: s.Description,
		uid: s.UID, source: s.Source, rests: s.Rests, vmid: s.VMID, pool: s.Pool, progress: s.Progress,
		what: "unpack " + s.Template + " to", capability: "container.create", scope: privileges.Scope{},
		call: func(ctx context.Context, vmid int, description string) (codec.UPID, error) {
			settings := maps.Clone(s.Settings)
			settings["hostname"], settings["description"] = s.Name, description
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
	return carryOut(ctx, c, o)
}

// order is the making of one guest, of whatever kind and by whatever call.
type order struct {
	kind guestconfig.Kind
	// node is where the guest is to be, taskNode where the task runs that makes it.
	node, taskNode string
	// storages are those that the task writes to.
	storages               []string
	name, description, uid string
	// pool is "" for none. It need not be named in scope.
	pool string
	// source and rests are the marker's.
	source string
	rests  bool
	// restores is set where a backup is unpacked.
	restores bool
	// vmid is 0 to allocate one.
	vmid     int
	progress func(line string)
	// what says how the guest is made, before its name: clone template 9000 to.
	what string
	// capability is what the token needs, scope the objects that it needs it on.
	capability string
	scope      privileges.Scope
	// call asks PVE to make the guest, the marker in its description.
	call func(ctx context.Context, vmid int, description string) (codec.UPID, error)
}

func (o order) say(format string, args ...any) {
	if o.progress != nil {
		o.progress(fmt.Sprintf(format, args...))
	}
}

// checkOrder refuses, before any call, an id or a description that cannot be.
func checkOrder(c *proxmox.Client, o order) error {
	bounds := c.VMIDRange()
	switch {
	case !bounds.Configured():
		return proxmox.ErrNoRange
	case o.vmid != 0 && !bounds.Contains(o.vmid):
		return c.Gate.CheckRange(proxmox.Guest{Kind: o.kind, VMID: o.vmid, UID: o.uid})
	}
	// The longest id, so that a description that fits here fits every id.
	_, err := codec.JoinDescription(o.description, o.marker(bounds.Last))
	return err
}

// marker is the one that the guest has under an id until it is finished.
func (o order) marker(vmid int) codec.Marker {
	return codec.Marker{UID: o.uid, VMID: vmid, Creating: true, Source: o.source, Rests: o.rests}
}

// carryOut makes what is ordered.
func carryOut(ctx context.Context, c *proxmox.Client, o order) (Created, error) {
	if err := checkOrder(c, o); err != nil {
		return Created{}, err
	}
	if o.pool != "" {
		o.scope["pool"] = []string{o.pool}
	}
	settled, err := settle(ctx, c, o)
	if err != nil {
		return Created{}, err
	}
	k := &making{c: c, order: o, found: settled.seen.Census, warnings: settled.warnings, namesakes: settled.namesakes}
	return k.run(ctx)
}
