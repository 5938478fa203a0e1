package datasources_test

import (
	"encoding/base64"
	"net/http"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

type object = protocol.Object

const (
	kind     = "proxmox_guest_file"
	fileRead = "GET /nodes/{node}/qemu/{vmid}/agent/file-read"
)

var web = object{"name": "web", "vmid": 20000, "template": 9000, "storage": "local-lvm"}

// newGuestFileLab returns a lab with the running VM 20000.
func newGuestFileLab(t *testing.T, version string) (*protocol.Lab, *protocol.Resource) {
	t.Helper()

	lab := protocol.NewLabOf(t, pvelab.Options{Version: version, Speed: 400}, provider.New("test")(), "full", object{
		"vmid_range": object{"first": 20000, "last": 20099}, "defaults": object{"node": "pve1"},
	})
	vm := lab.Manage(t, "proxmox_vm")
	if failed := vm.Apply(t, web).Errors(); len(failed) != 0 {
		t.Fatal(failed)
	}
	return lab, vm
}

func write(t *testing.T, lab *protocol.Lab, path, content string) error {
	return lab.Hand.Call(t.Context(), http.MethodPost, "/nodes/pve1/qemu/20000/agent/file-write",
		byhand.Params{"file": path, "content": base64.StdEncoding.EncodeToString([]byte(content)), "encode": 0}, nil)
}

func readGuestFile(t *testing.T, lab *protocol.Lab, config object) object {
	t.Helper()

	state, diagnostics := lab.ReadDataSource(t, kind, config.With(t, "vmid", 20000))
	if len(diagnostics) != 0 {
		t.Fatal(diagnostics)
	}
	return state
}

// after calls do once the lab has served more requests of a route.
func after(t *testing.T, lab *protocol.Lab, route string, more int, do func()) {
	before := lab.Counters().Snapshot()
	go func() {
		for t.Context().Err() == nil {
			if lab.Counters().Snapshot().Sub(before).Requests[route] >= more {
				do()
				return
			}
			time.Sleep(10 * time.Millisecond)
		}
	}()
}

func TestContent(t *testing.T) {
	t.Parallel()

	labtest.EachVersion(t, func(t *testing.T, version string) {
		lab, _ := newGuestFileLab(t, version)
		readGuestFile(t, lab, object{"path": "/etc/hostname"}).Want(t, object{"content": "web\n"})
		for content, want := range map[string]any{"Büro – 日本\r\n": "Büro – 日本\r\n", "BÃ¼ro": "BÃ¼ro", "": "", "007": "007", "\xff\x00\xfe": nil} {
			protocol.Must(t, write(t, lab, "/srv/a b&c", content))
			both := object{"content": want, "content_base64": base64.StdEncoding.EncodeToString([]byte(content))}
			readGuestFile(t, lab, object{"path": "/srv/a b&c"}).Want(t, both)
			opened, _ := lab.OpenEphemeral(t, kind, object{"vmid": 20000, "path": "/srv/a b&c"})
			opened.Want(t, both)
		}

		privilege := map[bool]string{true: "VM.Monitor", false: "VM.GuestAgent.FileRead"}[version == "8.4"]
		lab.Restrict(t, map[string]string{"/vms": "VM.Audit"})
		lab.WantDataSourceError(t, kind, object{"vmid": 20000, "path": "/etc/hostname"}, privilege)
		lab.Restrict(t, map[string]string{"/vms": "VM.Audit " + privilege})
		readGuestFile(t, lab, object{"path": "/etc/hostname"})
	})
}

func TestWaits(t *testing.T) {
	t.Parallel()

	protocol.OnFakeClock(t, func(t *testing.T) {
		lab, _ := newGuestFileLab(t, "")
		readGuestFile(t, lab, object{"path": "/etc/hostname"})
		late := object{"vmid": 20000, "path": "/etc/late"}
		lab.WantDataSourceError(t, kind, late, "the file does not exist", "wait = true")
		readGuestFile(t, lab, late.With(t, "optional", true)).Want(t, object{"content": nil, "content_base64": nil})
		_, said := lab.ReadDataSource(t, kind, late.With(t, "wait", true).With(t, "timeout", protocol.ShortTimeout))
		said.Errors().WantContains(t, "timed out waiting for the file")
		after(t, lab, fileRead, 2, func() { _ = write(t, lab, "/etc/late", "here") })
		readGuestFile(t, lab, late.With(t, "wait", true)).Want(t, object{"content": "here"})

		// A frozen guest is rejected in the words of a disabled command.
		lab.Faults().FreezeGuest(20000, true)
		after(t, lab, fileRead, 4, func() { lab.Faults().FreezeGuest(20000, false) })
		readGuestFile(t, lab, late).Want(t, object{"content": "here"})

		// A VM is stopped for a moment while it reboots.
		protocol.Must(t, lab.Hand.Power(t.Context(), 20000, "stop"))
		after(t, lab, fileRead, 2, func() { _ = lab.Hand.Power(t.Context(), 20000, "start") })
		readGuestFile(t, lab, late).Want(t, object{"content": "here"})
	})
}

func TestErrors(t *testing.T) {
	t.Parallel()

	lab, _ := newGuestFileLab(t, "")
	fails := func(vmid int, path string, words ...string) {
		t.Helper()
		lab.NextRun(t)
		lab.WantDataSourceError(t, kind, object{"vmid": vmid, "path": path}, words...)
	}
	marker := "terraform-proxmox-uid=5f0c1f3e-6a7b-4c8d-9e0f-112233445566/"
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 20001, byhand.Params{"agent": 1}))
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 20002, byhand.Params{"agent": "enabled=0", "description": marker + "20002"}))
	protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/lxc", byhand.Params{
		"vmid": 20003, "ostemplate": "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst", "rootfs": "local-lvm:1", "description": marker + "20003",
	}))
	for vmid, words := range map[int]string{
		20001: "unmanaged", 20002: "agent is not enabled", 20003: "it is a container", 20004: "depends_on", 9000: "it is a template", 100: "outside the VMID range",
	} {
		fails(vmid, "/etc/hostname", words)
	}
	fails(20000, "/srv/Büro", "outside ASCII")
	if n := lab.Counters().Snapshot().Requests[fileRead]; n != 0 {
		t.Errorf("%d reads were sent, want none", n)
	}

	lab.Faults().BlockRPCs(20000, "guest-file-open")
	fails(20000, "/etc/hostname", "guest-file-open is disabled in the guest agent", "/etc/sysconfig/qemu-ga")
	protocol.Must(t, lab.Hand.Power(t.Context(), 20000, "stop"))
	fails(20000, "/etc/hostname", "the VM is stopped", "optional = true")
	readGuestFile(t, lab, object{"path": "/etc/hostname", "optional": true}).Want(t, object{"content": nil})
}

// Terraform opens an ephemeral resource in the plan as soon as its arguments are known.
func TestEphemeralFileOfAPlannedVM(t *testing.T) {
	t.Parallel()

	lab, vm := newGuestFileLab(t, "")
	want := func(vmid int, content any) {
		t.Helper()
		opened, said := lab.OpenEphemeral(t, kind, object{"vmid": vmid, "path": "/etc/hostname"})
		if len(said) != 0 {
			t.Fatal(said)
		}
		opened.Want(t, object{"content": content})
	}
	lab.Restart(t)
	created := lab.Manage(t, "proxmox_vm").Save(t, protocol.Step{Config: web.With(t, "vmid", 20001).With(t, "name", "db")})
	want(20001, protocol.Unknown)
	created.Apply(t)
	want(20001, "db\n")

	lab.Restart(t)
	written := object{"vmid": 20000, "path": "/written", "wait": true}
	command := lab.Manage(t, "proxmox_guest_command").Save(t, protocol.Step{Config: object{"vmid": 20000, "command": []any{"tee", "/written"}, "input": "x"}})
	opened, _ := lab.OpenEphemeral(t, kind, written)
	opened.Want(t, object{"content": protocol.Unknown})
	command.Apply(t)
	opened, _ = lab.OpenEphemeral(t, kind, written)
	opened.Want(t, object{"content": "x"})

	lab.Restart(t)
	vm.Save(t, protocol.Step{Config: web.With(t, "description", "changed")})
	want(20000, "web\n")
	vm.Save(t, protocol.Step{Config: web, Replace: true})
	want(20000, protocol.Unknown)
	_, said := lab.ReadDataSource(t, kind, object{"vmid": 20000, "path": "/etc/hostname"})
	said.Warnings().Single(t, "may be replaced", "depends_on")
}
