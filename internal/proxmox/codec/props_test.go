package codec

import (
	"errors"
	"slices"
	"strings"
	"testing"
)

func TestDisk(t *testing.T) {
	t.Parallel()
	const written = "local:140/vm-140-disk-1.qcow2,backup=0,cache=writeback,discard=on,iothread=1,replicate=0,size=1G,ssd=1"
	d, err := ParseDisk(written)
	if err != nil {
		t.Fatal(err)
	}
	if d.Volume != "local:140/vm-140-disk-1.qcow2" || *d.Size != Size(1<<30) || d.Storage() != "local" || d.IsCDROM() || d.IsCloudInit() {
		t.Errorf("read %+v", d)
	}
	if got := d.Text(); got != written {
		t.Errorf("the drive is written %q", got)
	}
	if d, err := ParseDisk("file=none,media=cdrom"); err != nil || d.Volume != "none" || d.Size != nil || !d.IsCDROM() {
		t.Errorf("read %+v (%v)", d, err)
	}
}

// TestLinkedClone checks that base volumes and linked clones are recognized by their names.
func TestLinkedClone(t *testing.T) {
	t.Parallel()
	for volume, want := range map[string]struct{ base, linked bool }{
		"local:9001/base-9001-disk-0.qcow2":                         {base: true},
		"local:9001/base-9001-disk-0.qcow2/112/vm-112-disk-0.qcow2": {linked: true},
		"zfs:base-9001-disk-0":                                      {base: true},
		"zfs:base-9001-disk-0/vm-112-disk-0":                        {linked: true},
		"zfs:base-9001-disk-0/base-112-disk-0":                      {base: true, linked: true},
		"local-lvm:vm-112-disk-0":                                   {},
		"base-1-x:vm-112-disk-0":                                    {},
	} {
		if d := (Disk{Volume: volume}); d.IsBase() != want.base || d.IsLinked() != want.linked {
			t.Errorf("%s: base %v, linked %v", volume, d.IsBase(), d.IsLinked())
		}
	}
}

func TestMount(t *testing.T) {
	t.Parallel()
	m := ParseMount("local:vm-1-disk-1,mp=/data,backup=1,size=2G")
	if m.Volume != "local:vm-1-disk-1" || *m.Path != "/data" || !*m.Backup || *m.Size != Size(2<<30) {
		t.Errorf("read %+v", m)
	}
	if m := ParseMount("local:vm-1-disk-1,backup=perhaps"); m.Volume != "local:vm-1-disk-1" || m.Backup != nil {
		t.Errorf("read %+v", m)
	}
}

func TestNIC(t *testing.T) {
	t.Parallel()
	for _, written := range []string{"virtio=BC:24:11:00:00:01,bridge=vmbr0,link_down=1", "macaddr=BC:24:11:00:00:01,bridge=vmbr0,link_down=yes,model=virtio"} {
		n, err := ParseNIC(written)
		if err != nil || n.Model != "virtio" || *n.MAC != "BC:24:11:00:00:01" || *n.Bridge != "vmbr0" || !*n.LinkDown {
			t.Errorf("%q is read as %+v (%v)", written, n, err)
		}
	}
	if n, err := ParseNIC("e1000"); err != nil || n.Model != "e1000" || n.MAC != nil || n.Bridge != nil || n.LinkDown != nil {
		t.Errorf("read %+v (%v)", n, err)
	}
	for name, test := range map[string]struct{ written, model, mac, want string }{
		"model":         {"virtio=BC:24:11:D7:08:9E,bridge=vmbr0,queues=2", "e1000", "BC:24:11:D7:08:9E", "e1000=BC:24:11:D7:08:9E,bridge=vmbr0,queues=2"},
		"address":       {"bridge=vmbr0,virtio=BC:24:11:D7:08:9E", "virtio", "bc:24:11:00:00:01", "bridge=vmbr0,virtio=bc:24:11:00:00:01"},
		"no address":    {"virtio=BC:24:11:D7:08:9E,bridge=vmbr0", "virtio", "", "virtio,bridge=vmbr0"},
		"first MAC":     {"virtio,bridge=vmbr0", "virtio", "BC:24:11:00:00:01", "virtio=BC:24:11:00:00:01,bridge=vmbr0"},
		"long form":     {"model=virtio,bridge=vmbr0,macaddr=BC:24:11:00:00:01", "e1000", "BC:24:11:00:00:01", "e1000=BC:24:11:00:00:01,bridge=vmbr0"},
		"new":           {"", "virtio", "", "virtio"},
		"new, with MAC": {"", "virtio", "BC:24:11:00:00:01", "virtio=BC:24:11:00:00:01"},
	} {
		if got, err := SetNIC(test.written, test.model, test.mac); err != nil || got != test.want {
			t.Errorf("%s: got %q (%v), want %q", name, got, err, test.want)
		}
	}
	for _, refused := range [][2]string{{"virtio", "BC:24:11:00:00:01,tag=1"}, {"virtio,tag", "1"}, {"virtio,tag=1", ""}} {
		var is *PropError
		if got, err := SetNIC("", refused[0], refused[1]); !errors.As(err, &is) {
			t.Errorf("%v: got %q (%v), want a PropError", refused, got, err)
		}
	}
}

// FuzzSet checks that any value changes only its own key.
func FuzzSet(f *testing.F) {
	for _, value := range []string{"vmbr0", "/data", "/data,backup=1,ro=1", "passthrough,quota=1", "a=b", "x\ny", "\x1b[2J", ",", " ", "a;b"} {
		f.Add("local-lvm:vm-1-disk-0,mp=/srv,size=1G", "mp", value)
		f.Add("mp=/srv", "", value)
		f.Add("virtio=BC:24:11:D7:08:9E,bridge=vmbr0", "tag", value)
	}
	f.Fuzz(func(t *testing.T, before, key, value string) {
		props, err := ParseProps(before)
		if err != nil || value == "" || props.Set(key, value) != nil {
			return
		}
		written, err := ParseProps(props.Text())
		if err != nil && strings.TrimSpace(before+key+value) == before+key+value {
			t.Fatalf("%q with %q at %q is %q: %v", before, value, key, props.Text(), err)
		}
		for _, prop := range written.All() {
			if had, _ := props.Get(prop.Key); had != prop.Value {
				t.Errorf("%q at %q wrote %s=%q into %q", value, key, prop.Key, prop.Value, before)
			}
		}
	})
}

func TestPropsSetDefaultKey(t *testing.T) {
	t.Parallel()
	p, err := ParseProps("flags=+aes")
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(p.Set("", "host"), p.Set("hidden", "1")); err != nil {
		t.Fatal(err)
	}
	if got := p.Text(); got != "host,flags=+aes,hidden=1" {
		t.Errorf("got %q, want host,flags=+aes,hidden=1", got)
	}
	if err := p.Set("", "kvm64"); err != nil {
		t.Fatal(err)
	}
	p.Delete("flags")
	if v, ok := p.Get(""); p.Text() != "kvm64,hidden=1" || v != "kvm64" || !ok {
		t.Errorf("got %q, want kvm64,hidden=1", p.Text())
	}
}

func TestParsePropsRejectsInvalidInput(t *testing.T) {
	t.Parallel()
	for _, s := range []string{"a=1,a=2", "x,y", "=1", "a=", "a=1,,b="} {
		if p, err := ParseProps(s); err == nil {
			t.Errorf("%q is read as %v", s, p.All())
		}
	}
	if _, err := ParseNIC("virtio,link_down=x"); err == nil || !strings.Contains(err.Error(), "link_down") {
		t.Errorf("invalid link_down: got %v, want an error that names the key", err)
	}
	if _, err := ParseDisk("local:1,size=x"); err == nil {
		t.Error("an invalid size was accepted")
	}
}

func FuzzProps(f *testing.F) {
	for _, seed := range []string{
		"virtio=BC:24:11:D7:08:9E,bridge=vmbr0,firewall=1", "model=virtio,macaddr=BC:24:11:00:00:01,bridge=vmbr0",
		"local:110/vm-110-disk-0.qcow2,discard=on,iothread=1,size=2560M", "none,media=cdrom", "local:1,foo=1",
		"local:140/vm-140-disk-1.raw,iops_rd=100,iops_rd_max=200,iops_rd_max_length=3,mbps_wr=10,mbps_wr_max=20,size=1G",
		"enabled=1,fstrim_cloned_disks=1,type=virtio", "yes", "cputype=host,flags=+aes;-pcid", "order=ide2;scsi0", " ", "a,,b=c=d", "x=1,0",
		"uuid=dae1c79c-3efc-4682-8d14-c99d540c1c13,base64=1,manufacturer=VGVzdA==",
		"name=eth0,bridge=vmbr0,firewall=1,gw=10.99.0.1,hwaddr=BC:24:11:C1:13:E8,ip=10.99.0.210/24,type=veth",
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, s string) {
		props, err := ParseProps(s)
		if err != nil {
			return
		}
		if again, err := ParseProps(props.Text()); err != nil || again.Text() != props.Text() {
			t.Errorf("%q is rewritten as %q and %q (%v)", s, props.Text(), again.Text(), err)
		}
		written, err := SetNIC(s, "e1000", "BC:24:11:00:00:01")
		if err != nil {
			t.Fatalf("%q: %v", s, err)
		}
		changed, err := ParseProps(written)
		if err != nil {
			t.Fatalf("%q: %v", written, err)
		}
		nic, _ := ParseNIC(written)
		if nic.Model != "e1000" {
			t.Errorf("%q has the model %q", written, nic.Model)
		}
		for _, prop := range props.All() {
			isDevice := prop.Key == "" || prop.Key == "model" || prop.Key == "macaddr" || slices.Contains(nicModels, prop.Key)
			if got, _ := changed.Get(prop.Key); !isDevice && got != prop.Value {
				t.Errorf("%q lost its %q: %q", s, prop.Key, written)
			}
		}
	})
}
