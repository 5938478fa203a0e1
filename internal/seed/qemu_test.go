package seed_test

import (
	"encoding/json"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/child"
	"terraform-provider-proxmox/internal/seed"
)

// imageVariable names the directory that scripts/debian-image.sh prints.
const imageVariable = "QEMU_TEST_IMAGE"

// bootLimit catches a guest that hangs. A boot takes about a minute in software emulation.
const bootLimit = 20 * time.Minute

// commonArguments are the kernel's. systemd would give up on the console on a busy machine.
const commonArguments = "root=/dev/sda rw console=ttyS0 quiet systemd.default_device_timeout_sec=1200 "

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// copyDisk returns a copy of a disk, or of the image's if from is "".
func copyDisk(t *testing.T, from string) string {
	t.Helper()
	if os.Getenv(imageVariable) == "" {
		t.Skip("boots a real guest: run .ci/full qemu")
	}
	if from == "" {
		from = filepath.Join(os.Getenv(imageVariable), "disk.raw")
	}
	disk := filepath.Join(t.TempDir(), "disk.raw")
	must(t, child.Command(t, "cp", "--sparse=always", from, disk).Run())
	return disk
}

// fileOn returns a file of a stopped guest, or "" if there is none.
func fileOn(t *testing.T, disk, path string) string {
	t.Helper()
	content, err := child.Command(t, "debugfs", "-R", "cat "+path, disk).Output()
	must(t, err)
	return string(content)
}

// putFile adds a file to a stopped guest.
func putFile(t *testing.T, disk, path, content string) {
	t.Helper()
	local := filepath.Join(t.TempDir(), "file")
	must(t, os.WriteFile(local, []byte(content), 0o600))
	must(t, child.Command(t, "debugfs", "-w", "-R", "write "+local+" "+path, disk).Run())
	if fileOn(t, disk, path) != content {
		t.Fatalf("debugfs has not written %s", path)
	}
}

// guest is a VM without a network, whose disk and CD-ROM drive are attached as Proxmox VE 9 does it.
type guest struct {
	console string
	exited  chan struct{}
	monitor net.Conn
	replies *json.Decoder
}

// hardware is a machine type, and the device of the seed's drive.
type hardware struct{ machine, drive string }

func boot(t *testing.T, disk string, files seed.Files, kernelArguments string) *guest {
	t.Helper()
	return hardware{"pc", "ide-cd,bus=ide.1"}.boot(t, disk, files, kernelArguments)
}

func (h hardware) boot(t *testing.T, disk string, files seed.Files, kernelArguments string) *guest {
	t.Helper()
	dir, image := t.TempDir(), os.Getenv(imageVariable)
	built, err := seed.NewImage(files)
	must(t, err)
	content, err := io.ReadAll(built.Open())
	must(t, err)
	must(t, os.WriteFile(dir+"/seed.iso", content, 0o600))
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	must(t, err)
	defer listener.Close()

	g := &guest{console: dir + "/console", exited: make(chan struct{})}
	qemu := child.Command(t, "qemu-system-x86_64", "-machine", h.machine, "-nodefaults", "-display", "none", "-nic", "none", "-m", "768",
		"-kernel", image+"/vmlinuz", "-initrd", image+"/initrd.img", "-append", commonArguments+kernelArguments,
		"-serial", "file:"+g.console, "-qmp", "tcp:"+listener.Addr().String(), "-device", "virtio-rng-pci", "-device", "virtio-scsi-pci",
		"-blockdev", "node-name=drive-scsi0,driver=file,filename="+disk, "-device", "scsi-hd,id=scsi0,drive=drive-scsi0",
		"-blockdev", "node-name=drive-seed,driver=file,read-only=on,filename="+dir+"/seed.iso", "-device", h.drive+",id=seed,drive=drive-seed")
	qemu.Stderr = os.Stderr
	must(t, qemu.Start())
	go func() {
		_ = qemu.Wait() // The end of the test kills a guest that still runs.
		_ = listener.Close()
		close(g.exited)
	}()
	t.Cleanup(func() {
		if <-g.exited; t.Failed() {
			t.Log(g.screen(t))
		}
	})
	g.monitor, err = listener.Accept()
	must(t, err)
	g.replies = json.NewDecoder(g.monitor)
	g.ask(`{"execute": "qmp_capabilities"}`)
	return g
}

func (g *guest) screen(t *testing.T) string {
	t.Helper()
	content, err := os.ReadFile(g.console)
	must(t, err)
	return string(content)
}

// ask returns the result of a QMP command, or nil if it fails or QEMU has exited.
func (g *guest) ask(command string) json.RawMessage {
	if _, err := io.WriteString(g.monitor, command); err != nil {
		return nil
	}
	for {
		var reply struct{ Return, Error json.RawMessage }
		if err := g.replies.Decode(&reply); err != nil || reply.Return != nil || reply.Error != nil {
			return reply.Return
		}
	}
}

// listen returns the guest's signal, or 0 if it powers off or done reports true first.
func (g *guest) listen(t *testing.T, done func() bool) seed.Outcome {
	t.Helper()
	var listener seed.Listener
	for began := time.Now(); time.Since(began) < bootLimit; time.Sleep(time.Second) {
		var drives []struct {
			QDev  string
			Stats struct {
				Operations int64 `json:"rd_operations"`
				Bytes      int64 `json:"rd_bytes"`
			}
		}
		if json.Unmarshal(g.ask(`{"execute": "query-blockstats"}`), &drives) != nil || done != nil && done() {
			return 0
		}
		for _, drive := range drives {
			if drive.QDev != "seed" {
				continue
			}
			if outcome := listener.Observe(seed.Reads(drive.Stats)); outcome != 0 {
				t.Logf("%q after %d reads with %d bytes", outcome, drive.Stats.Operations, drive.Stats.Bytes)
				return outcome
			}
		}
	}
	t.Fatal("timed out waiting for the guest")
	return 0
}

func (g *guest) eject() {
	g.ask(`{"execute": "blockdev-open-tray", "arguments": {"id": "seed", "force": true}}`)
	g.ask(`{"execute": "blockdev-remove-medium", "arguments": {"id": "seed"}}`)
}

func (g *guest) awaitPowerOff(t *testing.T) {
	t.Helper()
	select {
	case <-g.exited:
	case <-time.After(bootLimit):
		t.Fatal("timed out waiting for the guest to power off")
	}
}

func customization(userData string) seed.Files {
	return seed.Files{UserData: userData, MetaData: "instance-id: build\nlocal-hostname: golden\n", VendorData: seed.FinishVendorData("build")}
}

// TestQEMUCustomize customizes an image with real cloud-init, and boots two clones of it.
func TestQEMUCustomize(t *testing.T) {
	t.Parallel()
	template := copyDisk(t, "")
	g := boot(t, template, customization(`#cloud-config
write_files:
  - {path: /var/lib/cloud/scripts/per-instance/hello, permissions: "0755", content: "#!/bin/sh\nhostname >/etc/hello\n"}
users: []
runcmd:
  - systemctl restart terraform-proxmox-finish # as Ubuntu does after an upgrade
  - cat /etc/machine-id /etc/ssh/ssh_host_ed25519_key.pub >/etc/built
`), "")
	if outcome := g.listen(t, nil); outcome != seed.Success {
		t.Fatalf("the outcome is %q, want success", outcome)
	}
	g.eject()
	g.awaitPowerOff(t)
	for _, path := range []string{"/etc/machine-id", "/etc/ssh/ssh_host_ed25519_key", "/var/lib/cloud/data/instance-id", "/var/lib/systemd/random-seed"} {
		if fileOn(t, template, path) != "" {
			t.Errorf("the template still has %s", path)
		}
	}

	seen := fileOn(t, template, "/etc/built")
	if strings.Count(seen, "\n") != 2 {
		t.Fatalf("/etc/built is %q, want the machine id and host key of the build", seen)
	}
	for _, name := range []string{"one", "two"} {
		clone := copyDisk(t, template)
		g := boot(t, clone, seed.Files{UserData: "#cloud-config\npower_state: {mode: poweroff}\n", MetaData: "instance-id: " + name + "\nlocal-hostname: " + name + "\n"}, "")
		if outcome := g.listen(t, nil); outcome != 0 {
			t.Fatalf("clone %s signals %q", name, outcome)
		}
		g.awaitPowerOff(t)
		id, key := fileOn(t, clone, "/etc/machine-id"), strings.Fields(fileOn(t, clone, "/etc/ssh/ssh_host_ed25519_key.pub"))
		if len(id) != 33 || len(key) < 2 || strings.Contains(seen, id) || strings.Contains(seen, key[1]) {
			t.Fatalf("clone %s has the machine id %q and the host key %q, want others than in\n%s", name, id, key, seen)
		}
		t.Logf("clone %s: machine id %s, host key %s", name, strings.TrimSpace(id), key[1])
		seen += id + key[1] + "\n"
		if hello := fileOn(t, clone, "/etc/hello"); hello != name+"\n" {
			t.Errorf("the script for clones wrote %q in clone %s", hello, name)
		}
	}
}

// TestQEMUStaleModule customizes an image whose own configuration lists a module that cloud-init
// does not have.
func TestQEMUStaleModule(t *testing.T) {
	t.Parallel()
	disk := copyDisk(t, "")
	putFile(t, disk, "/etc/cloud/cloud.cfg.d/91_stale.cfg", "cloud_config_modules: [refresh_rmc_and_interface, no-such-module, runcmd]\n")
	g := boot(t, disk, customization("#cloud-config\nusers: []\nruncmd: [cp /var/log/cloud-init.log /etc/built]\n"), "")
	if outcome := g.listen(t, nil); outcome != seed.Success {
		t.Fatalf("the outcome is %q, want success", outcome)
	}
	g.eject()
	g.awaitPowerOff(t)
	if !strings.Contains(fileOn(t, disk, "/etc/built"), "Could not find module named cc_no_such_module") {
		t.Error("cloud-init has not warned of the module")
	}
}

// TestQEMUSeedOnSCSI customizes an image on q35, whose IDE slots a cloud kernel may not see.
func TestQEMUSeedOnSCSI(t *testing.T) {
	t.Parallel()
	g := hardware{"q35", "scsi-cd,scsi-id=0,lun=30"}.boot(t, copyDisk(t, ""), customization("#cloud-config\nusers: []\n"), "")
	if outcome := g.listen(t, nil); outcome != seed.Success {
		t.Fatalf("the outcome is %q, want success", outcome)
	}
	g.eject()
	g.awaitPowerOff(t)
}

// TestQEMUFailures checks that no failure of real cloud-init looks like success.
func TestQEMUFailures(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, userData string
		want           seed.Outcome
	}{
		{"script", "#cloud-config\nusers: []\nruncmd: [set -e, ls /no/such/thing]\n", seed.FailedScript},
		{"packages", "#cloud-config\npackages: [qemu-guest-agent]\n", seed.FailedPackages},
		{"early module", "#cloud-config\nbootcmd: [exit 3]\n", seed.FailedModule},
		{"invalid YAML", "#cloud-config\nruncmd: [\n", seed.SkippedUserData},
		{"misspelled module", "#cloud-config\ncloud_config_modules: [run-cmd]\n", seed.SkippedUserData},
		{"reboot", "#cloud-config\nruncmd: [reboot, sleep 600]\n", seed.Rebooted},
		{"power off", "#cloud-config\nruncmd: [poweroff]\n", 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			g := boot(t, copyDisk(t, ""), customization(c.userData), "")
			if outcome := g.listen(t, nil); outcome != c.want {
				t.Fatalf("the outcome is %q, want %q", outcome, c.want)
			}
			if c.want != seed.FailedScript {
				return
			}
			g.eject()
			var shown string
			g.listen(t, func() bool {
				_, shown, _ = strings.Cut(g.screen(t), "Customization failed")
				return strings.Contains(shown, "login:")
			})
			if g.ask(`{"execute": "query-status"}`) == nil {
				t.Error("the guest has powered off, want it to keep running and show the failure")
			}
			if shown, _, _ = strings.Cut(shown, "login:"); !strings.Contains(shown, "/no/such/thing") || strings.Contains(shown, "[SHA256]") {
				t.Errorf("the console shows %q, want the error of ls and no randomart", shown)
			}
		})
	}
	t.Run("cloud-init never runs", func(t *testing.T) {
		g := boot(t, copyDisk(t, ""), customization("#cloud-config\n"), "cloud-init=disabled")
		prompts := 0
		if outcome := g.listen(t, func() bool {
			prompts += strings.Count(g.screen(t), "login:")
			return prompts > 15
		}); outcome != 0 || prompts == 0 {
			t.Errorf("the outcome is %q, want a guest that boots and signals nothing", outcome)
		}
	})
}
