package vm_test

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/resources/vm"
	"terraform-provider-proxmox/pvelab"
)

var (
	cases = flag.Int("cases", 200, "how many random configurations TestProperty tries on PVE 9.2; a fifth as many on 8.4")
	seed  = flag.Uint64("seed", 0, "the only seed that TestProperty tries; 0 is many")
)

// workers is the number of VMs created concurrently. Most of the time is spent waiting for tasks.
const workers = 8

// TestProperty creates VMs from random configurations and updates them to others. After each apply
// the plan must be empty, and PVE's API must show the configured values. Rerun a failing seed with
// -seed.
func TestProperty(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	count := *cases
	if testing.Short() {
		count = min(count, 20)
	}
	for version, count := range map[string]int{"9.2": count, "8.4": count / 5} {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			lab := protocol.NewLabOf(t, pvelab.Options{Version: version, Speed: 1000}, provider.New("test")(), "full", protocol.Object{
				"vmid_range": protocol.Object{"first": 20000, "last": 29999},
				"limits":     protocol.Object{"requests": 32, "tasks_per_node": 32, "tasks_per_storage": 32},
			})
			labtest.MakeVLANAware(t, lab.Lab)
			mapDevices(t, lab)
			first, last := uint64(1), uint64(count)
			if *seed != 0 {
				first, last = *seed, *seed
			}
			t.Logf("seeds %d to %d", first, last)
			seeds := make(chan uint64)
			var group sync.WaitGroup
			for range workers {
				group.Go(func() {
					for each := range seeds {
						t.Run(fmt.Sprintf("seed=%d", each), func(t *testing.T) { tryRandom(t, lab, version, each) })
					}
				})
			}
			for each := first; each <= last; each++ {
				seeds <- each
			}
			close(seeds)
			group.Wait()
		})
	}
}

// mapDevices creates the mappings that the random configurations use. Each running VM takes PCI devices of its own.
func mapDevices(t *testing.T, lab *protocol.Lab) {
	t.Helper()
	create := func(kind, name string, entries ...string) {
		protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPost, "/cluster/mapping/"+kind, byhand.Params{"id": name, "map": entries}, nil))
	}
	for domain, name := range []string{"gpu", "dongle"} {
		var entries []string
		for bus := range 256 {
			entries = append(entries, fmt.Sprintf("node=pve1,path=%04x:%02x:00.0,id=10de:2204", domain+1, bus))
		}
		create("pci", name, entries...)
	}
	create("usb", "dongle", "node=pve1,id=1a86:7523")
	create("dir", "share", "node=pve1,path=/srv/share")
}

func tryRandom(t *testing.T, lab *protocol.Lab, version string, seed uint64) {
	t.Helper()
	known, err := proxmox.ParseVersion(version)
	if err != nil {
		t.Fatal(err)
	}
	r := &vm.Random{Rand: rand.New(rand.NewPCG(seed, 0)), Version: known, Running: seed%3 == 0}
	guest := lab.Manage(t, "proxmox_vm")
	var before map[string]any
	for _, what := range []string{"created", "changed"} {
		config := r.Config(before)
		// A new VM with the name of one that is refreshed but not yet planned counts as its replacement.
		config["name"] = fmt.Sprintf("%s-%d", config["name"], seed)
		block := object(config)
		block["template"], block["on_ssh_key_removal"] = 9000, "warn"
		if !r.Running {
			block["power"] = "stopped"
		}
		plan, diagnostics := guest.Plan(t, block)
		if diagnostics.Errors().Contains("would be cut off until it restarts") {
			block["reboot"] = "never"
			plan, diagnostics = guest.Plan(t, block)
		}
		if diagnostics.Errors().Contains("first apply without both entries") {
			had, _ := before["disks"].(map[string]any)
			staying := maps.Clone(block.At(t, "disks"))
			maps.DeleteFunc(staying, func(slot string, _ any) bool { return had[slot] == nil })
			if failed := guest.Apply(t, block.With(t, "disks", staying)).Errors(); len(failed) != 0 {
				t.Fatalf("%s: %s", what, failed)
			}
			plan, diagnostics = guest.Plan(t, block)
		}
		if plan == nil {
			t.Fatalf("%s: the plan failed: %s\n%v", what, diagnostics, config)
		}
		if diagnostics := plan.Apply(t); len(diagnostics.Errors()) != 0 {
			t.Fatalf("%s: %s\n%v", what, diagnostics, config)
		}
		if diagnostics := guest.Refresh(t); len(diagnostics) != 0 {
			t.Fatalf("%s: the refresh reported %s", what, diagnostics)
		}
		again, diagnostics := guest.Plan(t, block)
		if again == nil || !again.Empty() {
			t.Fatalf("%s: the next plan is not empty: %s\n%s\n%v", what, strings.Join(again.Changes(t), ", "), diagnostics, config)
		}
		vmid, _ := guest.State["vmid"].(float64)
		real, err := lab.Hand.Config(t.Context(), int(vmid))
		if err != nil {
			t.Fatal(err)
		}
		template, err := lab.Hand.Config(t.Context(), 9000)
		protocol.Must(t, err)
		for _, difference := range vm.Differences(t, config, before, real, template) {
			t.Errorf("%s: %s", what, difference)
		}
		before = config
	}
}

// object converts a configuration to the protocol tests' type.
func object(of map[string]any) protocol.Object {
	converted := protocol.Object{}
	for name, each := range of {
		switch each := each.(type) {
		case map[string]any:
			converted[name] = object(each)
		case []string:
			items := []any{}
			for _, item := range each {
				items = append(items, item)
			}
			converted[name] = items
		default:
			converted[name] = each
		}
	}
	return converted
}
