package seeds

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

// file returns a file of the lab's running guest.
func (v *vm) file(t *testing.T, name string) string {
	t.Helper()
	response, err := v.lab.Do(http.MethodGet, fmt.Sprintf("/nodes/%s/qemu/%d/agent/file-read", v.State["node"], vmid), map[string]string{"file": name})
	protocol.Must(t, err)
	return fmt.Sprint(response)
}

// TestNewInstanceIsAnnounced expects the warning exactly if the lab's guest gets a new host key.
func TestNewInstanceIsAnnounced(t *testing.T) {
	t.Parallel()
	drive := o{"seed": nil, "cloud_init": o{"user": "ops", "ssh_keys": []any{keyOne}, "interfaces": onNet0("10.0.0.11")}}
	secret := o{"seed.user_data_wo": countsRuns, "seed.user_data_wo_version": 1}
	meta, pinned := o{"seed.meta_data": "instance-id: one\n"}, o{"seed.instance_id": "one", "seed.ssh_keys": []any{keyOne}}
	keyInData := func(key string) o { return o{"seed.user_data": "#cloud-config\nssh_authorized_keys: [" + key + "]\n"} }
	pinnedData := func(data, address string) o {
		return o{"seed.instance_id": "one", "seed.user_data": "#cloud-config\n" + data, "seed.interfaces": onNet0(address)}
	}
	const disables = "write_files: [{path: /etc/cloud/cloud.cfg.d/99.cfg, content: 'network: {config: disabled}'}]"
	once := o{"seed.replace_on_change": true, "seed.user_data": countsRuns}
	newMAC := o{"network": o{"net0": device(secondMAC)}}
	for name, test := range map[string]struct {
		first, then o
		warnings    []string
	}{
		"seed: name":                 {nil, o{"name": "www"}, nil},
		"seed: MAC address":          {o{"seed.interfaces": onNet0("10.0.0.11")}, newMAC, nil},
		"seed: MAC, no network":      {nil, newMAC, []string{networkLost, "seed.interfaces"}},
		"seed: network added":        {nil, o{"seed.interfaces": onNet0("10.0.0.11")}, []string{secondBoot}},
		"seed: network added, data":  {nil, o{"seed.interfaces": onNet0("10.0.0.11"), "seed.user_data": countsRuns}, []string{newInstance}},
		"seed: network removed":      {o{"seed.interfaces": onNet0("10.0.0.11")}, o{"seed.interfaces": nil}, nil},
		"seed: id in meta data":      {meta, o{"seed.meta_data": "instance-id: two\n"}, []string{newInstance}},
		"seed: meta data removed":    {meta, o{"seed.meta_data": nil}, []string{newInstance}},
		"seed: id moved":             {meta, o{"seed.meta_data": nil, "seed.instance_id": "one"}, nil},
		"seed: password, meta data":  {meta, o{"seed.password_wo": "first", "seed.password_wo_version": 1}, []string{loginLost, "in the meta data"}},
		"seed: key, constant id":     {pinned, o{"seed.ssh_keys": []any{keyTwo}}, nil},
		"seed: key, cloudbase-init":  {o{"seed.user_data": cloudbase, "seed.ssh_keys": []any{keyOne}}, o{"seed.ssh_keys": []any{keyTwo}}, []string{loginLost, keyStays, "seed.instance_id to a new value"}},
		"seed: key, no vendor data":  {o{"seed.user_data": "#cloud-config\nvendor_data: {enabled: false}\n"}, o{"seed.ssh_keys": []any{keyTwo}}, []string{loginLost}},
		"seed: key, other secret":    {secret, o{"seed.ssh_keys": []any{keyTwo}, "seed.user_data_wo": "#!/bin/sh\n"}, nil},
		"seed: comment of a key":     {pinned, o{"seed.ssh_keys": []any{keyOne + "@laptop"}}, nil},
		"seed: id removed":           {pinned, o{"seed.instance_id": nil}, []string{newInstance}},
		"seed: same secret":          {secret, o{"name": "www"}, nil},
		"seed: other secret":         {secret, o{"seed.user_data_wo_version": 2, "seed.user_data_wo": "#!/bin/sh\n"}, []string{newInstance}},
		"seed: other secret, moved":  {secret, o{"seed.storage": "local", "seed.user_data_wo": "#!/bin/sh\n"}, nil},
		"seed: other secret, device": {secret, o{`network["net1"]`: device(secondMAC), "seed.user_data_wo": "#!/bin/sh\n"}, nil},
		"seed: key in data":          {keyInData(keyOne), keyInData(keyTwo), []string{newInstance, keyStays}},
		"seed: key in data, same id": {pinnedData("ssh_authorized_keys: ["+keyOne+"]", "10.0.0.11"), keyInData(keyTwo), []string{loginLost, keyStays}},
		"seed: data, constant id":    {pinned, o{"seed.user_data": countsRuns}, []string{"changed data does not run"}},
		"seed: former MAC address":   {o{"seed.network_config": ownNetwork("10.0.0.11/24", 1500)}, newMAC, []string{formerMAC}},
		"seed: updates removed":      {pinnedData("updates: {network: {when: [boot-new-instance]}}", "10.0.0.11"), pinnedData("{}", "10.0.0.12"), []string{secondBoot}},
		"seed: network disabled":     {pinnedData(disables, "10.0.0.11"), pinnedData(disables, "10.0.0.12"), []string{networkLost, "Delete that file"}},
		"seed: id, not replaced":     {once, o{"seed.instance_id": "two"}, []string{newInstance}},
		"seed: data, not replaced":   {once, o{"seed.replace_on_change": false, "seed.user_data": countsRuns + "# Again.\n"}, []string{newInstance}},
		"seed: password removed": {
			o{"seed.instance_id": "one", "seed.password_wo": "first", "seed.password_wo_version": 1},
			o{"seed.password_wo": nil, "seed.password_wo_version": nil},
			[]string{"removed password may stay"},
		},
		"seed to drive":          {nil, drive, []string{newInstance, userStays}},
		"drive to seed":          {drive, o{"cloud_init": nil, "seed": o{"storage": "seeds", "user": "ops", "ssh_keys": []any{keyTwo}}}, []string{newInstance, keyStays}},
		"drive: name":            {drive, o{"name": "www"}, []string{newInstance}},
		"drive: inherited":       {o{"seed": nil}, o{"name": "www"}, []string{newInstance}},
		"drive: address":         {drive, o{"cloud_init.interfaces": onNet0("10.0.0.12")}, []string{newInstance}},
		"drive: MAC address":     {drive, newMAC, []string{newInstance}},
		"drive: key":             {drive, o{"cloud_init.ssh_keys": []any{keyTwo}}, []string{newInstance, keyStays}},
		"drive: user":            {drive, o{"cloud_init.user": "ann"}, []string{newInstance, userStays}},
		"drive: default spelled": {drive, o{"cloud_init.upgrade": true}, nil},
		"drive: another device":  {drive, o{`network["net1"]`: device(secondMAC)}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			const hostKey = "/etc/ssh/ssh_host_ed25519_key.pub"
			v := newVM(t)
			v.config = with(t, v.config, running)
			wantWarnings(t, v.change(t, test.first))
			before := v.file(t, hostKey)
			v.config = v.config.With(t, "power", "stopped")
			wantWarnings(t, v.change(t, test.then), test.warnings...)
			wantWarnings(t, v.change(t, running))
			if changed := v.file(t, hostKey) != before; changed != slices.Contains(test.warnings, newInstance) {
				t.Errorf("the host key has changed: %t", changed)
			}
		})
	}
}

func TestNewKeyIsAddedWithoutAdviceToKeepTheInstance(t *testing.T) {
	t.Parallel()
	v := newVM(t)
	v.config = with(t, v.config, running)
	v.change(t, o{"seed.user": "ops", "seed.ssh_keys": []any{keyOne}})
	if plan := v.change(t, o{"seed.user_data": "#cloud-config\nssh_authorized_keys: [" + keyTwo + "]\n"}); plan.Contains("instance_id") {
		t.Errorf("the plan advises what would lose the key: %s", plan)
	}
	if keys := v.file(t, "/home/ops/.ssh/authorized_keys"); !strings.Contains(keys, keyOne+"\n"+keyTwo) {
		t.Errorf("the guest has %s, want both keys", keys)
	}
}

func TestRestartReportsTheNewAddress(t *testing.T) {
	t.Parallel()
	for source, more := range map[string]o{"seed": nil, "cloud_init": {"seed": nil}} {
		t.Run(source, func(t *testing.T) {
			t.Parallel()
			v := newVM(t)
			v.config = with(t, with(t, v.config, running), more)
			v.change(t, o{source + ".interfaces": onNet0("10.0.0.11")})
			for _, step := range []o{{"to": onNet0("10.0.0.12"), "want": "10.0.0.12"}, {"to": o{"net0": o{"ipv4": o{"method": "dhcp"}}}}} {
				v.Run(t, protocol.Step{Config: with(t, v.config, o{"wait_for": nil, source + ".interfaces": step["to"]})})
				v.State.Want(t, o{"ipv4_address": step["want"], "addresses_stale": true})
			}
		})
	}
}

func TestNewMACGetsALease(t *testing.T) {
	t.Parallel()
	v := newVM(t)
	v.change(t, running.With(t, "seed", o{"storage": "seeds", "user_data": "#cloud-config\nupdates: {network: {when: [boot]}}\n"}))
	v.change(t, o{"network": o{"net0": device(secondMAC)}}).WantContains(t, "may be restarted")
	if v.State["ipv4_address"] == nil {
		t.Error("the guest has no address")
	}
	v.change(t, o{"network": o{"net0": device(firstMAC)}, "reboot": "never"}).WantContains(t, "next start: seed")
	v.State.Want(t, o{"ipv4_address": nil, "reboot_required": []any{"seed"}})
}

func TestAddedNetworkArrivesAtTheSecondBoot(t *testing.T) {
	t.Parallel()
	v := newVM(t)
	v.change(t, running)
	leased := v.State["ipv4_address"]
	wantWarnings(t, v.change(t, o{"seed.interfaces": onNet0("10.0.0.11")}), secondBoot)
	v.State.Want(t, o{"ipv4_address": leased})
	v.change(t, o{"power": "stopped"})
	v.change(t, running)
	v.State.Want(t, o{"ipv4_address": "10.0.0.11"})
}

func TestSharedSeedIsPendingUntilTheBoot(t *testing.T) {
	t.Parallel()
	v := newVM(t)
	image := v.lab.Manage(t, "proxmox_seed_iso")
	insert := func(address string, more o) {
		wantWarnings(t, run(t, image, o{"storage": "seeds", "interfaces": o{"eth0": o{"mac_address": firstMAC, "ipv4": static(address+"/24", "10.0.0.1")}}}))
		v.config = with(t, with(t, v.config, more), o{"seed": nil, "cdrom": o{"ide2": o{"volume_id": image.State["volume_id"]}}})
		if saved := v.Run(t, protocol.Step{Config: v.config, Unknown: []string{`cdrom["ide2"].volume_id`}}); len(saved.Diagnostics().Errors()) > 0 {
			t.Fatal(saved.Diagnostics())
		}
	}
	insert("10.0.0.11", running)
	insert("10.0.0.12", nil)
	v.State.Want(t, o{"ipv4_address": "10.0.0.12", "reboot_required": []any{}})
	insert("10.0.0.13", o{"reboot": "auto"})
	v.State.Want(t, o{"ipv4_address": "10.0.0.12", "reboot_required": []any{"seed"}})
}

func TestKeyThatBecomesUnknownMayStay(t *testing.T) {
	t.Parallel()
	v := newVM(t)
	v.change(t, o{"seed.user_data": cloudbase, "seed.ssh_keys": []any{keyOne}})
	for want, keys := range map[bool][]any{true: {protocol.Unknown}, false: {keyOne, protocol.Unknown}} {
		if _, plan := v.Plan(t, v.config.With(t, "seed.ssh_keys", keys)); plan.Contains("may stay valid") != want {
			t.Errorf("want a warning: %t, got %s", want, plan)
		}
	}
}

func inDrive(volume any) o { return o{"seed": nil, "cdrom": o{"ide2": o{"volume_id": volume}}} }

// TestSharedSeedInTheSameRun plans an image and then its VM, as the CLI does.
func TestSharedSeedInTheSameRun(t *testing.T) {
	t.Parallel()
	v := newVM(t)
	image := v.lab.Manage(t, "proxmox_seed_iso")
	config := o{"storage": "seeds", "interfaces": o{"lan": o{"mac_address": firstMAC, "ipv4": o{"method": "dhcp"}}}}
	run(t, image, config)
	v.change(t, inDrive(image.State["volume_id"]))
	for name, test := range map[string]struct {
		image    protocol.Step
		vm       o
		warnings []string
	}{
		"updated":       {protocol.Step{Config: config.With(t, "host_name", "www")}, inDrive(protocol.Unknown), nil},
		"replaced":      {protocol.Step{Config: config, Replace: true}, inDrive(protocol.Unknown), []string{newInstance}},
		"another drive": {protocol.Step{Config: config, Replace: true}, o{"cdrom": o{"ide0": o{"volume_id": protocol.Unknown}}}, []string{newInstance}},
		"no seed":       {protocol.Step{Config: config}, o{`cdrom["ide0"]`: o{"volume_id": protocol.Unknown}}, nil},
		"MAC address":   {protocol.Step{Config: config}, o{"network": o{"net0": device(secondMAC)}}, []string{formerMAC}},
	} {
		t.Log(name)
		v.lab.NextRun(t)
		image.Save(t, test.image)
		_, plan := v.Plan(t, with(t, v.config, test.vm))
		wantWarnings(t, plan, test.warnings...)
	}
}

func TestSharedSeedNeedsABoot(t *testing.T) {
	t.Parallel()
	v := newVM(t)
	image := v.lab.Manage(t, "proxmox_seed_iso")
	run(t, image, o{"storage": "seeds", "user": "ops"})
	v.change(t, inDrive("none").With(t, "power", "running"))
	for _, changes := range []o{inDrive(image.State["volume_id"]), {"network": o{"net0": device(secondMAC)}}} {
		v.change(t, changes.With(t, "reboot", "never")).WantContains(t, "next start: seed")
		v.State.Want(t, o{"reboot_required": []any{"seed"}})
		v.change(t, o{"reboot": "auto-cloud-init"})
		v.State.Want(t, o{"reboot_required": []any{}})
	}
}

// In the lab, a snippet's name stands for its content.
func TestNewInstanceInASnippetDeliversTheLogin(t *testing.T) {
	t.Parallel()
	const keys = "/home/ops/.ssh/authorized_keys"
	v := newVM(t)
	v.config = with(t, v.config, running)
	v.change(t, o{"seed": nil, "reboot": "auto-cloud-init", "cloud_init": o{"user": "ops", "ssh_keys": []any{keyOne}, "custom": o{"meta": "local:snippets/meta.yaml"}}})
	v.change(t, o{"cloud_init.ssh_keys": []any{keyOne, keyTwo}}).WantContains(t, loginLost, "change the instance-id in the snippet")
	if strings.Contains(v.file(t, keys), keyTwo) {
		t.Error("the same instance got the new key")
	}
	v.change(t, o{"cloud_init.custom.meta": "local:snippets/vendor.yaml"})
	if !strings.Contains(v.file(t, keys), keyTwo) {
		t.Error("the new instance lacks the new key")
	}
}
