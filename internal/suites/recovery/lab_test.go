package recovery_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

func TestMain(m *testing.M) {
	tier.LongPackage()
	acctest.Main(m)
}

type (
	object = protocol.Object
	step   = protocol.Step
)

// newLab starts a cluster of three nodes. The token "least" is that of the bootstrap script.
func newLab(t *testing.T, token string) *protocol.Lab {
	t.Helper()
	return newLabOn(t, "", token)
}

// newLabOn is newLab for a version of PVE.
func newLabOn(t *testing.T, version, token string) *protocol.Lab {
	t.Helper()
	return protocol.NewLabOf(t, pvelab.Options{Version: version, Speed: 1000}, provider.New("test")(), token, object{
		"vmid_range": object{"first": 20000, "last": 20999}, "template_range": object{"first": 21000, "last": 21099},
		"defaults": object{"node": "pve1", "pool": "terraform"},
	})
}

// do makes a call as root, with parameters given as name and value pairs.
func do(t *testing.T, lab *protocol.Lab, method, route string, pairs ...string) any {
	t.Helper()
	params := map[string]string{}
	for pair := range slices.Chunk(pairs, 2) {
		params[pair[0]] = pair[1]
	}
	data, err := lab.Do(method, route, params)
	protocol.Must(t, err)
	return data
}

// volumesOn lists the IDs of a storage's volumes of one content type, as pve1 sees them.
func volumesOn(t *testing.T, lab *protocol.Lab, storage, content string) (volids []string) {
	t.Helper()
	listed, _ := do(t, lab, "GET", "/nodes/pve1/storage/"+storage+"/content", "content", content).([]any)
	for _, each := range listed {
		fields, _ := each.(map[string]any)
		volids = append(volids, fmt.Sprint(fields["volid"]))
	}
	slices.Sort(volids)
	return volids
}

// settle applies a configuration with the expected verb, and checks that the next plan is empty.
func settle(t *testing.T, r *protocol.Resource, verb protocol.Verb, config object) *protocol.Saved {
	t.Helper()
	saved := r.Run(t, step{Config: config})
	if saved.Verb != verb || len(saved.Diagnostics().Errors()) > 0 {
		t.Fatalf("want %s, got %s: %s", verb, saved.Verb, saved.Diagnostics())
	}
	r.WantSettled(t, step{Config: config})
	return saved
}

func create(t *testing.T, lab *protocol.Lab, kind string, config object) *protocol.Resource {
	t.Helper()
	r := lab.Manage(t, "proxmox_"+kind)
	settle(t, r, protocol.Create, config)
	return r
}

// restoring returns a configuration that asks for the restore of a backup.
func restoring(t *testing.T, config object, backup string) object {
	t.Helper()
	return config.With(t, "restore_from", backup).With(t, "restore_trigger", backup)
}

// replaceFromBackup is [settle] with -replace, which destroys the guest before it restores the configured backup.
func replaceFromBackup(t *testing.T, r *protocol.Resource, config object) *protocol.Saved {
	t.Helper()
	saved := r.Run(t, step{Config: config, Replace: true})
	if saved.Verb != protocol.Replace || len(saved.Diagnostics().Errors()) > 0 {
		t.Fatalf("want a replacement, got %s: %s", saved.Verb, saved.Diagnostics())
	}
	r.WantSettled(t, step{Config: config})
	return saved
}

// createRestored returns guest 20010 after a restore, so that a newer backup replaces it without -replace. It sets
// replace, restore_from and restore_trigger in the configuration.
func createRestored(t *testing.T, lab *protocol.Lab, kind string, config object) *protocol.Resource {
	t.Helper()
	config["replace"] = "auto"
	r := create(t, lab, kind, config)
	config["restore_from"], config["restore_trigger"] = backUp(t, lab), "1"
	replaceFromBackup(t, r, config)
	time.Sleep(time.Second) // A backup is named after its second.
	return r
}

// wantRejected expects a plan to fail with the given words.
func wantRejected(t *testing.T, r *protocol.Resource, s step, words ...string) {
	t.Helper()
	saved := r.Run(t, s)
	if saved.Verb != protocol.Refused {
		t.Fatalf("the plan is accepted: %s %s", saved.Verb, saved.Diagnostics())
	}
	saved.Planning.Errors().WantContains(t, words...)
}

func vmOn(storage string) object {
	return object{"name": "a", "storage": storage, "power": "stopped", "boot_order": []any{"scsi0"}, "disks": object{"scsi0": object{"size_gib": 1}}}
}

func containerOn(storage string) object {
	return object{
		"hostname": "a", "template": "local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst", "power": "stopped",
		"root_volume": object{"size_gib": 1, "storage": storage}, "network": object{"net0": object{"name": "eth0", "bridge": "vmbr0"}},
	}
}
