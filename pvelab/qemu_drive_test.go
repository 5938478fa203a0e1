package pvelab

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
)

func TestDriveRewrite(t *testing.T) {
	t.Parallel()
	for in, want := range map[string]string{
		"local:1":                                  "local:1",
		"size=1024M,file=local:100/x.raw":          "local:100/x.raw,size=1G",
		"volume=local:100/x.raw,ssd=on,backup=no":  "local:100/x.raw,backup=0,ssd=1",
		"local:1,iops_rd_length=3,discard=on":      "local:1,discard=on,iops_rd_max_length=3",
		"none,media=cdrom":                         "none,media=cdrom",
		"local:0,import-from=local:import/x.qcow2": "local:0,import-from=local:import/x.qcow2",
	} {
		if got := parseDrive(in).print(); got != want {
			t.Errorf("%s is rewritten to %s", in, got)
		}
	}
}

func TestDriveConsistency(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		slot, value string
		ok          bool
	}{
		{"scsi0", "local:1,mbps_rd=10,mbps_rd_max=20", true},
		{"scsi0", "local:1,mbps_rd_max=20", false},
		{"scsi0", "local:1,mbps=10,mbps_rd=5", false},
		{"scsi0", "local:1,mbps=10,mbps_rd=0,mbps_rd_max=0", true}, // 0 means unlimited.
		{"ide2", "local:iso/x.iso,media=cdrom", true},
		{"virtio0", "local:iso/x.iso,media=cdrom", false},
		{"ide2", "local:iso/x.iso,media=cdrom,format=raw", false},
	} {
		if got := parseDrive(tc.value).consistent(tc.slot); got != tc.ok {
			t.Errorf("%s: %s is consistent: %v", tc.slot, tc.value, got)
		}
	}
}

func TestNICRewrite(t *testing.T) {
	t.Parallel()
	for in, want := range map[string]string{
		"model=virtio,bridge=vmbr0,macaddr=BC:24:11:00:00:01":                     "virtio=BC:24:11:00:00:01,bridge=vmbr0",
		"virtio=bc:24:11:00:00:02,tag=20,firewall=on,bridge=vmbr0,trunks=1;2;3-5": "virtio=bc:24:11:00:00:02,bridge=vmbr0,firewall=1,tag=20,trunks=1;2;3-5",
	} {
		if got := parseNIC(in).print(); got != want {
			t.Errorf("%s is rewritten to %s", in, got)
		}
	}
	if tags := trunkTags("1;2;3-5"); !slices.Equal(tags, []string{"1", "2", "3", "4", "5"}) {
		t.Errorf("the trunk's tags are %v, want 1 to 5", tags)
	}
}

func TestSizes(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]int64{
		"512": 512, "528K": 540672, "1.5G": 1610612736, "2T": 2 << 40, "+1G": 1 << 30, "2GiB": 2 << 30,
	} {
		if got, relative, ok := parseSize(text); got != want || relative != (text[0] == '+') || !ok {
			t.Errorf("%s is parsed as %d, relative: %v, valid: %v", text, got, relative, ok)
		}
	}
	if _, _, ok := parseSize("big"); ok {
		t.Error("big is accepted as a size")
	}
	for bytes, want := range map[int64]string{0: "0T", 512: "512", 540672: "528K", 2 << 30: "2G", 2560 << 20: "2560M"} {
		if got := formatSize(bytes); got != want {
			t.Errorf("%d is formatted as %s", bytes, got)
		}
	}
}

func TestDescriptionIsNormalizedAsInConfigFile(t *testing.T) {
	t.Parallel()
	g := newGuest("qemu", 100, "pve1")
	for in, want := range map[string]string{
		"two\nlines\n": "two\nlines", "  blanks  ": "  blanks", "a\r\nb": "a\r\nb", "\n \t": "",
	} {
		g.conf.set("description", in)
		if got := g.conf["description"]; got != want {
			t.Errorf("%q is read back as %q", in, got)
		}
	}
	g.conf["description"] = "kept"
	g.setPending("description", "\n\n")
	if _, waits := g.pending["description"]; waits {
		t.Error("a description of only newlines became a pending change")
	}
	g.setPending("ciuser", "")
	if g.pending["ciuser"] != " " {
		t.Errorf("an empty value is stored as %q, want a space", g.pending["ciuser"])
	}
}

func TestPendingListReportsForcedDeletes(t *testing.T) {
	t.Parallel()
	g := newGuest("qemu", 100, "pve1")
	g.conf = guestConfig{"scsi1": "local:100/a.raw", "cores": "2", "memory": "512"}
	g.pending = guestConfig{"cores": "4", "balloon": "0"}
	g.pendingDelete = map[string]bool{"scsi1": true, "memory": false}
	got := map[string]map[string]any{}
	for _, item := range g.pendingList() {
		key, _ := item["key"].(string)
		got[key] = item
	}
	if got["scsi1"]["delete"] != 2 || got["memory"]["delete"] != 1 || got["memory"]["value"] != "512" {
		t.Errorf("deletions: %v, %v", got["scsi1"], got["memory"])
	}
	if got["cores"]["value"] != int64(2) || got["cores"]["pending"] != int64(4) || got["balloon"]["pending"] != int64(0) {
		t.Errorf("changes: %v, %v", got["cores"], got["balloon"])
	}
	if _, ok := got["balloon"]["value"]; ok || got["digest"]["value"] != g.digest() {
		t.Errorf("balloon has a current value, or the digest is wrong: %v", got["digest"])
	}
	if merged := g.merged(); merged["scsi1"] != "" || merged["cores"] != "4" {
		t.Errorf("merged: %v", merged)
	}
}

// The media change fails, but still stays pending until the next start.
func TestHeldMedia(t *testing.T) {
	t.Parallel()
	l, c := vmLab(t, Options{})
	l.locked(func() {
		if _, err := l.storages["local"].addFile("pve1", "iso/x.iso", 1024); err != nil {
			t.Error(err)
		}
	})
	c.create("vmid=100", "memory=64", "ide2=local:iso/x.iso,media=cdrom")
	c.boot(l, "100")
	l.Faults().HoldMedia(100, true)
	const out = "ide2=none,media=cdrom"
	if a := c.call("PUT", "/nodes/pve1/qemu/100/config", form(out)); a.status != http.StatusBadRequest || !strings.Contains(fmt.Sprint(a.errors), "qmp command 'eject' failed - got timeout") {
		t.Errorf("the change returns %+v, want 400 with an eject timeout", a)
	}
	if held := c.config("100", "current=1")["ide2"]; !strings.Contains(fmt.Sprint(held), "local:iso/x.iso") {
		t.Errorf("the current ide2 is %v, want the image still inserted", held)
	}
	if waiting := c.pendingKeys("100"); !slices.Contains(waiting, "ide2") {
		t.Errorf("the pending keys are %v, want ide2 among them", waiting)
	}
	l.Faults().HoldMedia(100, false)
	c.must("PUT", "/nodes/pve1/qemu/100/config", out)
	if waiting := c.pendingKeys("100"); len(waiting) != 0 {
		t.Errorf("the pending keys are %v, want none", waiting)
	}
}
