package seeds

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"terraform-provider-proxmox/internal/acctest/child"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// rootsVariable names the directory that scripts/debian-roots.sh prints.
const rootsVariable = "BOOT_TEST_ROOTS"

// The root file systems there, by Debian's release and network stack.
const (
	netplan12, netplan13   = "12/netplan", "13/netplan"
	ifupdown12, ifupdown13 = "12/ifupdown", "13/ifupdown"
	manager12, manager13   = "12/networkmanager", "13/networkmanager"
)

// facts are what a guest reports, by the names of the functions in testdata/probe.sh.
type facts map[string]string

// guest is a real system that boots with the drive and the network devices of a VM in the lab.
type guest struct {
	*vm
	root, directory string
	// one, two and hand are public SSH keys, with which the guest tries to log in to itself.
	one, two, hand string
	hostKey        string
	// announced is set if a plan has warned of new host keys since the last boot.
	announced bool
	// used collects the attributes of seed that guests were configured with.
	used *sync.Map
}

func newGuest(t *testing.T, root string, used *sync.Map) *guest {
	t.Helper()
	g := &guest{vm: newVM(t), root: filepath.Join(os.Getenv(rootsVariable), root), directory: t.TempDir(), used: used}
	g.write(t, "test/facts", "")
	g.one, g.two, g.hand = g.newKey(t, "one"), g.newKey(t, "two"), g.newKey(t, "hand")
	return g
}

func (g *guest) uses(stack string) bool { return filepath.Base(g.root) == stack }

func (g *guest) newKey(t *testing.T, name string) string {
	t.Helper()
	protocol.Must(t, child.Command(t, "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", name, "-f", filepath.Join(g.directory, "test", name)).Run())
	return strings.TrimSpace(g.read(t, "test/"+name+".pub"))
}

func (g *guest) write(t *testing.T, name, content string) {
	t.Helper()
	name = filepath.Join(g.directory, name)
	protocol.Must(t, os.MkdirAll(filepath.Dir(name), 0o700))
	protocol.Must(t, os.WriteFile(name, []byte(content), 0o600))
}

func (g *guest) read(t *testing.T, name string) string {
	t.Helper()
	content, err := os.ReadFile(filepath.Join(g.directory, name))
	protocol.Must(t, err)
	return string(content)
}

// apply changes the VM, and checks the warnings of its plan.
func (g *guest) apply(t *testing.T, changes o, warnings ...string) {
	t.Helper()
	g.expect(t, g.change(t, changes), warnings...)
	if seed, ok := g.config.Get(t, "seed").(o); ok {
		for name := range seed {
			g.used.Store(name, true)
		}
	}
}

func (g *guest) expect(t *testing.T, plan protocol.Diagnostics, warnings ...string) {
	t.Helper()
	wantWarnings(t, plan, warnings...)
	g.announced = g.announced || slices.Contains(warnings, newInstance)
}

// boot boots the guest once and checks its facts. At each boot cloud-init must succeed with the
// instance id of the state, and the host keys must change exactly if a plan has announced it.
func (g *guest) boot(t *testing.T, want facts) {
	t.Helper()
	want["errors"] = ""
	if id, ok := g.State.Get(t, "seed.instance_id").(string); ok {
		want["instance"] = id
	}
	got := g.ask(t, want)
	for name, value := range want {
		if got[name] != value {
			t.Errorf("%s: the guest has %q, want %q", name, got[name], value)
		}
	}
	if changed := g.hostKey != "" && got["hostkey"] != g.hostKey; changed != g.announced || got["hostkey"] == "" {
		t.Errorf("the host key was %q and is %q; a new one was announced: %t", g.hostKey, got["hostkey"], g.announced)
	}
	g.hostKey, g.announced = got["hostkey"], false
}

func (g *guest) ask(t *testing.T, want facts) facts {
	t.Helper()
	var label string
	var files map[string]string
	if g.config["seed"] != nil || g.config["cdrom"] != nil {
		label, files = g.drive(t)
	}
	protocol.Must(t, os.RemoveAll(filepath.Join(g.directory, "drive")))
	for name, content := range files {
		g.write(t, "drive/"+name, content)
	}
	lines := []string{"hostkey=\n"}
	for _, name := range slices.Sorted(maps.Keys(want)) {
		lines = append(lines, name+"="+want[name]+"\n")
	}
	g.write(t, "test/wanted", strings.Join(lines, ""))
	g.write(t, "test/label", label)
	g.write(t, "test/facts", "")

	arguments, devices := []string{"testdata/boot.sh", g.root, g.directory}, g.State.At(t, "addresses")
	for _, slot := range slices.Sorted(maps.Keys(devices)) {
		arguments = append(arguments, fmt.Sprint(devices.At(t, slot)["mac"]))
	}
	console, err := child.Command(t, "sh", arguments...).CombinedOutput()
	got := facts{}
	for line := range strings.Lines(g.read(t, "test/facts")) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		got[name] = value
	}
	if err != nil || len(got) != len(lines) {
		t.Fatalf("the boot failed (%v) with the facts %q:\n%s", err, got, console)
	}
	return got
}
