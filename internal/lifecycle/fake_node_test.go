package lifecycle

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// The calls of a [fakeNode] that tests replace or count, besides those that the scripts name.
const (
	callCreateVM    = "POST /nodes/pve1/qemu"
	callConfigTask  = "POST /nodes/pve1/qemu/10000/config"
	callMoveDisk    = "POST /nodes/pve1/qemu/10000/move_disk"
	callVMStatus    = "GET /nodes/pve1/qemu/10000/status/current"
	callWriteCT     = "PUT /nodes/pve1/lxc/10000/config"
	callDestroyCT   = "DELETE /nodes/pve1/lxc/10000"
	callTasks       = "GET /nodes/pve1/tasks"
	callNextID      = "GET /cluster/nextid"
	callTankContent = "GET /nodes/pve1/storage/tank/content"
)

// Volumes with the VMID of a [fakeNode]'s guest.
const (
	tankDisk0 = "tank:vm-10000-disk-0"
	tankDisk1 = "tank:vm-10000-disk-1"
	tankDisk2 = "tank:vm-10000-disk-2"
	vgDisk0   = "vg:vm-10000-disk-0"
	thinDisk0 = "thin:vm-10000-disk-0"
	thinDisk1 = "thin:vm-10000-disk-1"
)

// tankTimeout is what a task logs if it cannot delete a volume on tank, and does not name it.
const tankTimeout = "can't lock file '/var/lock/pve-manager/pve-storage-tank' - got timeout"

func logNotDeleted(volid string) string {
	return "Could not remove disk '" + volid + "', check manually: dataset is busy"
}

// fakeNode is a PVE with one VMID, 10000. A test says how each task ends, what it logs and which volumes it leaves,
// also in combinations that the lab cannot be steered to, and then looks at the guest and the volumes that exist.
// A call that the node does not know fails the test, and so does an operation that does not end.
type fakeNode struct {
	t   *testing.T
	ctx context.Context
	// interrupt ends ctx, which is the context of the operation under test.
	interrupt context.CancelFunc
	options   proxmox.Options
	clock     *nodeClock

	mu   sync.Mutex
	kind guestconfig.Kind
	node string
	// config is nil while no guest has the VMID.
	config, pending map[string]string
	status          clienttest.Entry
	volumes         []string
	// others are the other guests in the cluster's list, and tasks the entries of the task list of pve1.
	others, tasks []clienttest.Entry
	listedName    string
	storages      []clienttest.Entry
	granted       clienttest.Entry
	// ends has how the next tasks of a type end. All further ones succeed.
	ends map[string][]taskEnd
	// replies has the responses that replace the node's own.
	replies map[string]nodeReply
	calls   []string
	started int
}

// nodeReply responds to the nth request of a call, counted from 1. The function serve handles the request as usual.
type nodeReply func(nth int, serve func() pvetest.Step) pvetest.Step

// taskEnd is how a task ends. A task with an exit status other than a warning has no effect, except for leaves and then.
type taskEnd struct {
	exit string
	log  []string
	// leaves are volumes that exist after the task, whatever it was asked to do.
	leaves []string
	// hidesLog makes the log unreadable, and then changes the node when the task has ended.
	hidesLog bool
	then     func(*fakeNode)
}

// nodeClock never really sleeps, and lets a test change the node at each pause.
type nodeClock struct {
	*pvetest.IdleClock

	// mu is the node's mutex.
	mu      *sync.Mutex
	pauses  int
	atPause func(nth int)
}

func (c *nodeClock) Sleep(ctx context.Context, d time.Duration) error {
	c.mu.Lock()
	c.pauses++
	c.atPause(c.pauses)
	c.mu.Unlock()
	return c.IdleClock.Sleep(ctx, d)
}

// newFakeNode returns a node without a guest, for a token with all privileges that matter here.
func newFakeNode(t *testing.T) *fakeNode {
	t.Helper()

	n := &fakeNode{
		t: t, kind: guestconfig.KindVM, node: "pve1", listedName: "web", status: clienttest.Entry{"status": "stopped"},
		ends: map[string][]taskEnd{}, replies: map[string]nodeReply{}, pending: map[string]string{},
		clock:   &nodeClock{IdleClock: pvetest.NewIdleClock(), atPause: func(int) {}},
		granted: clienttest.Entry{"/": privilegesNamed("Sys.Audit", "VM.Audit", "VM.Allocate", "VM.Config.Disk", "Datastore.Audit", "Datastore.Allocate")},
	}
	n.clock.mu = &n.mu
	n.ctx, n.interrupt = context.WithCancel(t.Context())
	for _, storage := range [][2]string{{"tank", "zfspool"}, {"thin", "lvmthin"}, {"vg", "lvm"}} {
		n.storages = append(n.storages, clienttest.Entry{
			"storage": storage[0], "type": storage[1], "content": "images,rootdir", "enabled": 1, "active": 1, "total": 100, "avail": 50,
		})
	}
	endpoint, ca := pvetest.Serve(t, pvetest.Quorate(n))
	n.options = proxmox.Options{
		VMIDRange: clienttest.Range,
		Endpoint:  endpoint, CAPEM: ca, TokenID: "terraform@pve!test", TokenSecret: "11111111-2222-4333-8444-555555555555",
		Retry: proxmox.RetryPolicy{MaxElapsed: 1}, Clock: n.clock,
	}
	return n
}

func privilegesNamed(names ...string) clienttest.Entry {
	granted := clienttest.Entry{}
	for _, name := range names {
		granted[name] = 1
	}
	return granted
}

func (n *fakeNode) client() *proxmox.Client {
	n.t.Helper()

	c, err := proxmox.New(n.options)
	pvetest.NoError(n.t, err)
	return c
}

// withGuest gives the VMID to a managed guest with these keys and values, and creates its volumes.
func (n *fakeNode) withGuest(kind guestconfig.Kind, pairs ...string) *fakeNode {
	n.kind, n.config = kind, map[string]string{"description": records.Marker{UID: pvetest.UIDA, VMID: 10000}.String()}
	for pair := range slices.Chunk(pairs, 2) {
		n.config[pair[0]] = pair[1]
		n.addVolumes(codec.VolumeIn(pair[1]))
	}
	return n
}

func (n *fakeNode) withVM(pairs ...string) *fakeNode {
	return n.withGuest(guestconfig.KindVM, pairs...)
}

// withStranger gives the VMID to an unmanaged VM.
func (n *fakeNode) withStranger() { n.withVM("description", "", "name", "other") }

// guest returns the identity of the managed guest.
func (n *fakeNode) guest() proxmox.Guest {
	return proxmox.Guest{Kind: n.kind, VMID: 10000, Node: "pve1", UID: pvetest.UIDA}
}

// read returns the guest's configuration as the client reads it.
func (n *fakeNode) read(c *proxmox.Client) *guestconfig.Config {
	n.t.Helper()

	config, err := c.Guests(n.kind).Pending(n.ctx, n.node, 10000)
	pvetest.NoError(n.t, err)
	return config
}

func (n *fakeNode) addVolumes(volids ...string) {
	n.volumes = slices.Compact(slices.Sorted(slices.Values(append(n.volumes, volids...))))
	n.deleteVolume("")
}

func (n *fakeNode) deleteVolume(volid string) {
	n.volumes = slices.DeleteFunc(n.volumes, func(each string) bool { return each == volid })
}

func (n *fakeNode) storage(name string) clienttest.Entry {
	return clienttest.Cluster{"": n.storages}.Find("", name)
}

// grantThroughPool gives the token its privileges on guests through a pool, so it sees no volume of a guest that is gone.
func (n *fakeNode) grantThroughPool() {
	onGuests := privilegesNamed("VM.Audit", "VM.Allocate", "VM.Config.Disk")
	n.granted = clienttest.Entry{"/pool/lab": onGuests, "/vms/10000": onGuests, "/storage": privilegesNamed("Datastore.Audit")}
}

// hideVolumes leaves the token no privilege to see the volumes of the storages.
func (n *fakeNode) hideVolumes(storages ...string) {
	for _, name := range storages {
		n.granted["/storage/"+name] = privilegesNamed("Datastore.AllocateSpace")
	}
}

func replyData(data any) pvetest.Step { return pvetest.On("").Data(data) }

// respond replaces every response to a call.
func (n *fakeNode) respond(call string, data any) {
	n.replies[call] = func(int, func() pvetest.Step) pvetest.Step { return replyData(data) }
}

// reject fails the given requests of a call, counted from 1, or all if none is given.
func (n *fakeNode) reject(call string, status int, message string, requests ...int) {
	n.replies[call] = func(nth int, serve func() pvetest.Step) pvetest.Step {
		if len(requests) > 0 && !slices.Contains(requests, nth) {
			return serve()
		}
		return pvetest.On("").Fail(status, message)
	}
}

// loseFirstResponse lets the first request of a call take effect, and loses its response.
func (n *fakeNode) loseFirstResponse(call string) {
	n.replies[call] = func(nth int, serve func() pvetest.Step) pvetest.Step {
		if response := serve(); nth > 1 {
			return response
		}
		return pvetest.On("").Fail(596, "Broken pipe")
	}
}

// afterFirst changes the node once it has handled the first request of a call.
func (n *fakeNode) afterFirst(call string, change func()) {
	n.replies[call] = func(nth int, serve func() pvetest.Step) pvetest.Step {
		if nth == 1 {
			defer change()
		}
		return serve()
	}
}

// count returns the number of calls that contain part.
func (n *fakeNode) count(part string) int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return len(slices.DeleteFunc(slices.Clone(n.calls), func(call string) bool { return !strings.Contains(call, part) }))
}

func (n *fakeNode) wantCalls(part string, want int) {
	n.t.Helper()

	if got := n.count(part); got != want {
		n.t.Errorf("got %d calls with %q, want %d: %q", got, part, want, n.calls)
	}
}

func (n *fakeNode) wantWrites(want int) {
	n.t.Helper()

	if got := n.count("POST ") + n.count("PUT ") + n.count("DELETE "); got != want {
		n.t.Errorf("got %d writes, want %d: %q", got, want, n.calls)
	}
}

func (n *fakeNode) wantVolumes(want ...string) {
	n.t.Helper()

	if !slices.Equal(n.volumes, want) {
		n.t.Errorf("the volumes %q exist, want %q", n.volumes, want)
	}
}

// wantLeftovers expects a [*LeftoverError] that names exactly the volumes, which the next apply deletes. If want is
// nil, it expects no such error.
func wantLeftovers(t *testing.T, err error, want []string) {
	t.Helper()

	left, found := errors.AsType[*LeftoverError](err)
	if found != (want != nil) || found && !slices.Equal(left.Volumes, want) {
		t.Errorf("got %v, want the leftovers %q", err, want)
	}
}

// wantWarningWith expects a warning with the words, or no warning if they are empty.
func wantWarningWith(t *testing.T, warnings []string, words string) {
	t.Helper()

	if (len(warnings) == 0) != (words == "") || !strings.Contains(strings.Join(warnings, "\n"), words) {
		t.Errorf("got the warnings %q, want %q", warnings, words)
	}
}

// setUpWith calls the optional setup of a table's row.
func (n *fakeNode) setUpWith(setup func(*fakeNode)) {
	if setup != nil {
		setup(n)
	}
}
