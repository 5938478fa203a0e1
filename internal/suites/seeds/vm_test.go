package seeds

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/kdomanski/iso9660"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

type o = protocol.Object

const (
	vmid                = 20000
	keyOne              = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIB8XQN+/nc3algq7KKIntv6CHVhu/l+FhP8i230IcnP8 one"
	keyTwo              = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIDyepV/+blPaTFIpm7MmH8QKdUUeNgreC9OZJtEhrJ3A two"
	firstMAC, secondMAC = "BC:24:11:00:00:01", "BC:24:11:00:00:02"
	yescryptOfFirst     = "$y$j9T$0123456789abcdefghijk.$E9LlqUM8dFxxhQm6SOhzdtH539YhlEVRYnuMrZxTTB7"
	// countsRuns is user data that leaves a word each time that it runs.
	countsRuns = "#cloud-config\nruncmd: ['echo user >>/var/runs']\n"
)

// Parts of the plan's warnings.
const (
	newInstance     = "new SSH host keys"
	keyStays        = "A removed SSH key stays"
	userStays       = "The former user stays"
	loginLost       = "does not reach the guest"
	secondBoot      = "needs two boots"
	networkLost     = "may keep its former network"
	formerMAC       = "names a former MAC address"
	seedLost        = "Without its seed"
	rebuilt         = "rebuilt in the current format"
	maybeSecondBoot = "may need two boots"
)

// running are the changes that start a VM, restart it for cloud-init, and ask its agent for the addresses.
var running = o{"power": "running", "reboot": "auto-cloud-init", "wait_for": "agent"}

// vm is a proxmox_vm in a lab of its own, whose node has the name server 10.0.0.54.
type vm struct {
	*protocol.Resource
	lab    *protocol.Lab
	config o
}

func newVM(t *testing.T) *vm {
	t.Helper()
	lab := protocol.NewLabOf(t, pvelab.Options{Speed: 1000}, provider.New("test")(), "full", o{
		"defaults": o{"node": "pve1", "on_ssh_key_removal": "warn"}, "vmid_range": o{"first": vmid, "last": vmid + 9},
	})
	v := &vm{Resource: lab.Manage(t, "proxmox_vm"), lab: lab, config: o{
		"name": "web", "vmid": vmid, "template": 9000, "power": "stopped",
		"network": o{"net0": device(firstMAC)}, "seed": o{"storage": "seeds"},
	}}
	v.setNodeDNS(t, "10.0.0.54")
	return v
}

func (v *vm) setNodeDNS(t *testing.T, server string) {
	t.Helper()
	_, err := v.lab.Do(http.MethodPut, "/nodes/pve1/dns", map[string]string{"search": "node.test", "dns1": server})
	protocol.Must(t, err)
}

func device(mac string) o { return o{"bridge": "vmbr0", "mac_address": mac} }

func static(address, gateway string) o { return o{"address": address, "gateway": gateway} }

// onNet0 returns interfaces with one static address.
func onNet0(address string) o { return o{"net0": o{"ipv4": static(address+"/24", "10.0.0.1")}} }

// with returns a configuration with other values at paths.
func with(t *testing.T, config, changes o) o {
	t.Helper()
	for at, value := range changes {
		config = config.With(t, at, value)
	}
	return config
}

// run applies a configuration, expects an empty plan afterwards, and returns the warnings of the plan.
func run(t *testing.T, resource *protocol.Resource, config o) protocol.Diagnostics {
	t.Helper()
	saved := resource.Run(t, protocol.Step{Config: config})
	if failed := saved.Diagnostics().Errors(); len(failed) > 0 {
		t.Fatal(failed)
	}
	resource.WantSettled(t, protocol.Step{Config: config})
	return saved.Planning
}

// change is [run] for changes of the VM's configuration.
func (v *vm) change(t *testing.T, changes o) protocol.Diagnostics {
	t.Helper()
	v.config = with(t, v.config, changes)
	return run(t, v.Resource, v.config)
}

// wantWarnings checks that a plan has exactly these of the warnings about the next boot.
func wantWarnings(t *testing.T, got protocol.Diagnostics, want ...string) {
	t.Helper()
	got.WantContains(t, want...)
	for _, each := range got {
		for _, known := range []string{newInstance, keyStays, userStays, loginLost, secondBoot, networkLost, formerMAC, seedLost, rebuilt, maybeSecondBoot} {
			if strings.Contains(each.Summary, known) && !strings.Contains(fmt.Sprint(want), known) {
				t.Errorf("unexpected warning: %s: %s", each.Summary, each.Detail)
			}
		}
	}
}

// drive returns the label and the files of the image in the VM's drive.
func (v *vm) drive(t *testing.T) (label string, files map[string]string) {
	t.Helper()
	for _, value := range v.State.At(t, "devices") {
		if volid, _, _ := strings.Cut(fmt.Sprint(value), ","); strings.HasSuffix(volid, ".iso") {
			return v.readImage(t, volid)
		}
	}
	t.Fatal("the VM has no image in a drive")
	return "", nil
}

func (v *vm) readImage(t *testing.T, volid string) (label string, files map[string]string) {
	t.Helper()
	content, err := v.lab.ReadVolume("pve1", volid)
	protocol.Must(t, err)
	image, err := iso9660.OpenImage(bytes.NewReader(content))
	protocol.Must(t, err)
	label, err = image.Label()
	protocol.Must(t, err)
	root, err := image.RootDir()
	protocol.Must(t, err)
	children, err := root.GetChildren()
	protocol.Must(t, err)
	files = map[string]string{}
	for _, child := range children {
		text, err := io.ReadAll(child.Reader())
		protocol.Must(t, err)
		files[child.Name()] = string(text)
	}
	return label, files
}
