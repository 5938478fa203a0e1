package predict_test

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

const (
	no, maybe, yes = predict.No, predict.Maybe, predict.Yes

	systemDisk, dataDisk = "local-lvm:vm-100-disk-0", "local-lvm:vm-100-disk-1"
	vmNIC                = "virtio=BC:24:11:00:00:01,bridge=vmbr0"
	containerNIC         = "name=eth0,bridge=vmbr0,hwaddr=BC:24:11:00:00:01"
)

type texts = map[string]string

func guest(kind guestconfig.Kind, up predict.Fact, values, more texts) predict.Guest {
	maps.Copy(values, more)
	return predict.Of(&guestconfig.Config{Kind: kind, VMID: 100, Node: "pve1", Current: values}, up)
}

func vm(up predict.Fact, more texts) predict.Guest {
	return guest(guestconfig.KindVM, up, texts{
		"cores": "2", "memory": "2048", "boot": "order=scsi0", "net0": vmNIC, "scsi0": systemDisk + ",size=8G", "scsi1": dataDisk + ",size=1G",
	}, more)
}

func container(up predict.Fact, more texts) predict.Guest {
	return guest(guestconfig.KindContainer, up, texts{"net0": containerNIC, "rootfs": systemDisk + ",size=8G", "mp0": dataDisk + ",mp=/data,size=1G"}, more)
}

func writing(key string, value predict.Value) predict.Steps {
	return predict.Steps{Node: "pve1", Write: func(wanted *predict.Values) { wanted.Write(key, value) }}
}

func text(of string) predict.Value { return predict.Value{Text: of} }

func TestWriteToARunningGuest(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		start                predict.Guest
		key, value           string
		major                int
		pending, disconnects predict.Fact
	}{
		"a name":                        {start: vm(yes, nil), key: "name", value: "web"},
		"cores":                         {start: vm(yes, nil), key: "cores", value: "4", pending: yes},
		"cores of a stopped VM":         {start: vm(no, nil), key: "cores", value: "4"},
		"cores of a VM that may run":    {start: vm(maybe, nil), key: "cores", value: "4", pending: maybe},
		"memory":                        {start: vm(yes, nil), key: "memory", value: "4096", pending: yes},
		"memory with hotplug":           {start: vm(yes, texts{"hotplug": "memory"}), key: "memory", value: "4096"},
		"a removed disk":                {start: vm(yes, nil), key: "scsi1"},
		"a removed disk, no hotplug":    {start: vm(yes, texts{"hotplug": "network"}), key: "scsi1", pending: yes},
		"a disk's cache":                {start: vm(yes, nil), key: "scsi1", value: dataDisk + ",size=1G,cache=none", pending: yes},
		"a disk's backup flag":          {start: vm(yes, nil), key: "scsi1", value: dataDisk + ",size=1G,backup=0"},
		"a rate limit":                  {start: vm(yes, nil), key: "net0", value: vmNIC + ",rate=5"},
		"a VLAN without hotplug":        {start: vm(yes, texts{"hotplug": "0"}), key: "net0", value: vmNIC + ",tag=5", disconnects: yes},
		"an MTU":                        {start: vm(yes, nil), key: "net0", value: vmNIC + ",mtu=1400", disconnects: yes},
		"an MTU without hotplug":        {start: vm(yes, texts{"hotplug": "disk"}), key: "net0", value: vmNIC + ",mtu=1400", pending: yes},
		"a container's first address":   {start: container(yes, nil), key: "net0", value: containerNIC + ",ip=192.0.2.5/24"},
		"a container's address":         {start: container(yes, texts{"net0": containerNIC + ",ip=192.0.2.5/24"}), key: "net0", value: containerNIC + ",ip=192.0.2.6/24", disconnects: yes},
		"a removed mount point":         {start: container(yes, nil), key: "mp0", pending: yes},
		"a new device on PVE 8":         {start: container(yes, nil), key: "dev0", value: "/dev/fuse", major: 8, pending: yes},
		"a new device on PVE 9":         {start: container(yes, nil), key: "dev0", value: "/dev/fuse", major: 9},
		"a new device on an unread PVE": {start: container(yes, nil), key: "dev0", value: "/dev/fuse", pending: maybe},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			steps := writing(c.key, text(c.value))
			steps.Major = c.major
			got := predict.Apply(c.start, steps)
			if got.Pending[c.key] != c.pending || got.Disconnects() != c.disconnects || got.GoesDown != no {
				t.Errorf("pending: %s, disconnects: %s, goes down: %s; want %s, %s, no", got.Pending[c.key], got.Disconnects(), got.GoesDown, c.pending, c.disconnects)
			}
			if wanted := got.Wanted.Get(c.key); wanted.Text != c.value {
				t.Errorf("the wanted value is %q, want %q", wanted.Text, c.value)
			}
			if current := got.Current.Get(c.key); c.pending == yes && !current.IsSame(c.start.Current.Get(c.key)) {
				t.Errorf("the current value is %q, although the change is pending", current.Text)
			}
		})
	}
}

func TestReboot(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		key   string
		value predict.Value
		want  predict.Fact
	}{
		"a pending change":              {"cores", text("4"), yes},
		"an immediate change":           {"name", text("web"), no},
		"an unknown value":              {"cores", predict.Unknown, maybe},
		"an unknown immediate value":    {"name", predict.Unknown, no},
		"a device that the VM may keep": {"scsi1", predict.Value{}, maybe},
	} {
		steps := writing(c.key, c.value)
		steps.MayReboot = yes
		if got := predict.Apply(vm(yes, nil), steps); got.Reboots != c.want || got.GoesDown != c.want || got.Up != yes || len(got.Pending) > 0 {
			t.Errorf("%s: reboots: %s, goes down: %s, up: %s, pending: %v; want %s", name, got.Reboots, got.GoesDown, got.Up, got.Pending, c.want)
		}
	}
}

// unknownKeys returns the sorted keys whose current or wanted values are not fully known.
func unknownKeys(r predict.Result) string {
	var keys []string
	for _, values := range []predict.Values{r.Current, r.Wanted} {
		for key, value := range values.All() {
			if !value.IsKnown() {
				keys = append(keys, key)
			}
		}
	}
	slices.Sort(keys)
	return strings.Join(slices.Compact(keys), " ")
}

func TestUnknownInputReachesOnlyWhatDependsOnIt(t *testing.T) {
	t.Parallel()
	unknownHotplug := vm(yes, nil)
	unknownHotplug.Current.Set("hotplug", predict.Unknown)
	for name, c := range map[string]struct {
		start    predict.Guest
		steps    predict.Steps
		keys     string
		pending  map[string]predict.Fact
		goesDown predict.Fact
	}{
		"nothing":                  {start: vm(yes, nil), steps: writing("name", text("web"))},
		"a value":                  {start: vm(yes, nil), steps: writing("cores", predict.Unknown), keys: "cores", pending: map[string]predict.Fact{"cores": maybe}},
		"a value of a stopped VM":  {start: vm(no, nil), steps: writing("cores", predict.Unknown), keys: "cores"},
		"a rate limit":             {start: vm(yes, nil), steps: writing("net0", text(vmNIC).Without("rate")), keys: "net0"},
		"the size of a disk":       {start: vm(yes, nil), steps: predict.Steps{Volumes: map[string]predict.Volume{"scsi1": {HasUnknownSize: true}}}, keys: "scsi1"},
		"whether it is stopped":    {start: vm(yes, nil), steps: predict.Steps{Stops: maybe}, goesDown: maybe},
		"hotplug, for a name":      {start: unknownHotplug, steps: writing("name", text("web")), keys: "hotplug"},
		"hotplug, for more memory": {start: unknownHotplug, steps: writing("memory", text("4096")), keys: "hotplug memory", pending: map[string]predict.Fact{"memory": maybe}},
	} {
		got := predict.Apply(c.start, c.steps)
		if unknownKeys(got) != c.keys || !maps.Equal(got.Pending, c.pending) || got.GoesDown != c.goesDown || got.Disconnects() != no {
			t.Errorf("%s: unknown: %q, pending: %v, goes down: %s, disconnects: %s; want %q, %v, %s, no",
				name, unknownKeys(got), got.Pending, got.GoesDown, got.Disconnects(), c.keys, c.pending, c.goesDown)
		}
	}
}

func TestUnknownValueMayDifferFromAnUnknownOne(t *testing.T) {
	t.Parallel()
	start := predict.Unread(guestconfig.KindVM)
	start.Up = yes
	if got := predict.Apply(start, writing("cores", predict.Unknown)); got.Pending["cores"] != maybe {
		t.Errorf("pending: %v, want cores: maybe", got.Pending)
	}
}

func TestBootOrder(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		steps   predict.Steps
		isKnown bool
	}{
		"a device that it does not list is removed":  {writing("scsi1", predict.Value{}), true},
		"a device that it lists is removed":          {writing("scsi0", predict.Value{}), false},
		"a CD-ROM drive is added":                    {writing("ide0", text("none,media=cdrom")), false},
		"an unknown drive is added":                  {writing("ide0", predict.Unknown), false},
		"drives are added in unknown slots":          {predict.Steps{Write: func(wanted *predict.Values) { wanted.Open(guestconfig.DiskSlots) }}, false},
		"network devices are added in unknown slots": {predict.Steps{Write: func(wanted *predict.Values) { wanted.Open(guestconfig.NetworkSlots) }}, true},
	} {
		if got := predict.Apply(vm(no, nil), c.steps).Wanted.Get("boot"); got.IsKnown() != c.isKnown {
			t.Errorf("%s: the boot order is %+v, want known: %t", name, got, c.isKnown)
		}
	}
}

func TestFateOfAVolume(t *testing.T) {
	t.Parallel()
	destroying := func(slot string) predict.Steps {
		steps := writing(slot, predict.Value{})
		steps.Destroys = []string{slot}
		return steps
	}
	replacing := func(slot string) map[string]predict.Volume { return map[string]predict.Volume{slot: {Replaced: yes}} }
	for name, c := range map[string]struct {
		start           predict.Guest
		steps           predict.Steps
		deleted, unused predict.Fact
		isOutgoing      bool
	}{
		"detached":                       {start: vm(yes, nil), steps: writing("scsi1", predict.Value{}), unused: yes},
		"under an unknown value":         {start: vm(yes, nil), steps: writing("scsi1", predict.Unknown), unused: maybe},
		"destroyed":                      {start: vm(yes, nil), steps: destroying("scsi1"), deleted: yes},
		"destroyed without hotplug":      {start: vm(yes, texts{"hotplug": "0"}), steps: destroying("scsi1"), isOutgoing: true},
		"destroyed, stopped container":   {start: container(no, nil), steps: destroying("mp0"), deleted: yes},
		"destroyed, running container":   {start: container(yes, nil), steps: destroying("mp0"), unused: yes, isOutgoing: true},
		"replaced by a VM's reinstall":   {start: vm(yes, nil), steps: predict.Steps{Swap: predict.Swap{Least: 1, Most: 1}, Volumes: replacing("scsi1")}, deleted: yes},
		"replaced, and kept":             {start: vm(yes, nil), steps: predict.Steps{Swap: predict.Swap{Least: 1, Most: 1, KeepsOld: yes}, Volumes: replacing("scsi1")}, unused: yes},
		"rebuilt with its container":     {start: container(yes, nil), steps: predict.Steps{Recreate: predict.Recreate{Happens: yes}, Volumes: replacing("mp0")}, deleted: yes},
		"kept when its container is not": {start: container(yes, nil), steps: predict.Steps{Recreate: predict.Recreate{Happens: yes}}},
	} {
		got := predict.Apply(c.start, c.steps)
		if got.Deleted[dataDisk] != c.deleted || got.Unused[dataDisk] != c.unused || (len(got.Outgoing.Texts()) > 0) != c.isOutgoing {
			t.Errorf("%s: deleted: %v, unused: %v, outgoing: %v; want %s, %s, %t", name, got.Deleted, got.Unused, got.Outgoing.Texts(), c.deleted, c.unused, c.isOutgoing)
		}
	}
}

func TestCopy(t *testing.T) {
	t.Parallel()
	source := vm(no, texts{"template": "1", "hotplug": "network", "scsi1": dataDisk + ",backup=0", "unused0": "local-lvm:vm-100-disk-2"})
	for name, c := range map[string]struct {
		copy            predict.Copy
		storage, copied string
	}{
		"a full clone":             {predict.Copy{}, "local-lvm", "scsi0 scsi1"},
		"a clone to ceph":          {predict.Copy{Storage: "ceph"}, "ceph", "scsi0 scsi1"},
		"to an unknown storage":    {predict.Copy{HasUnknownStorage: true}, "", "scsi0 scsi1"},
		"a linked clone":           {predict.Copy{Storage: "ceph", Linked: yes}, "local-lvm", "scsi0 scsi1"},
		"a restore, without scsi1": {predict.Copy{Restores: true}, "local-lvm", "scsi0"},
	} {
		got := predict.Apply(source, predict.Steps{Copy: &c.copy})
		disks := strings.Join(got.Wanted.Keys(slices.Concat(guestconfig.DiskSlots, guestconfig.UnusedSlots)), " ")
		if storage := got.Wanted.Get("scsi0").Storage(); storage != c.storage || disks != c.copied || strings.Join(got.Copied, " ") != c.copied {
			t.Errorf("%s: %s are on %q, with the data of %v; want %s on %q", name, disks, storage, got.Copied, c.copied, c.storage)
		}
		if values := got.Wanted; values.Get("hotplug").Text != "network" || values.Get("template").Exists() != no || values.Get("net0").Knows("macaddr") {
			t.Errorf("%s: got %v, want the source's hotplug, no template, and an unknown MAC address", name, values.Texts())
		}
	}
}

func TestDHCPIsStoredButWaitsForAStart(t *testing.T) {
	t.Parallel()
	dhcp := predict.Value{Text: containerNIC + ",ip=dhcp"}
	got := predict.Apply(container(yes, nil), predict.Steps{Write: func(wanted *predict.Values) { wanted.Set("net0", dhcp) }})
	if got.Pending["net0"] != yes || !got.Current.Get("net0").IsSame(dhcp) {
		t.Errorf("net0 is %v with %v pending, want it stored and pending", got.Current.Get("net0"), got.Pending)
	}
}

func TestAnMTUWaitsUnlessItIsTheDefault(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		mtu, standardBridge string
		pending             predict.Fact
	}{{"1400", "vmbr0", yes}, {"1500", "vmbr1", yes}, {"1500", "vmbr0", predict.No}} {
		write := func(wanted *predict.Values) {
			wanted.Set("net0", predict.Value{Text: containerNIC + ",mtu=" + test.mtu})
		}
		got := predict.Apply(container(yes, nil), predict.Steps{Write: write, StandardBridges: []string{test.standardBridge}})
		if got.Pending["net0"] != test.pending || got.Disconnects() != predict.No {
			t.Errorf("%+v: %v is pending, and %v disconnected", test, got.Pending, got.Disconnected)
		}
	}
}
