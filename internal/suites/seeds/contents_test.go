package seeds

import (
	"encoding/base64"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/seed"
	"terraform-provider-proxmox/pvelab"
)

func TestNodeResolver(t *testing.T) {
	t.Parallel()
	v := newVM(t)
	wantServer := func(want bool) {
		t.Helper()
		if _, files := v.drive(t); strings.Contains(files["network-config"], "nameserver") != want {
			t.Errorf("want a name server: %t, got\n%s", want, files["network-config"])
		}
	}
	v.change(t, o{"seed.interfaces": onNet0("10.0.0.11")})
	wantServer(true)
	v.setNodeDNS(t, "127.0.0.53")
	v.WantSettled(t, protocol.Step{Config: v.config})
	v.change(t, o{"seed.interfaces": onNet0("10.0.0.12")}).Single(t, "gets no name server", "none that a guest can reach", "seed.dns.servers")
	wantServer(false)

	v.lab.InjectFault(t, pvelab.Fault{Method: http.MethodGet, Path: "/nodes/pve1/dns", Status: http.StatusForbidden})
	v.change(t, o{"seed.interfaces": onNet0("10.0.0.13")}).Single(t, "gets no name server", "Sys.Audit on /nodes/pve1")
	for _, servers := range [][]any{{}, {"10.0.0.53"}} {
		if plan := v.change(t, o{"seed.dns": o{"servers": servers}}); len(plan) > 0 {
			t.Error(plan)
		}
		wantServer(len(servers) > 0)
	}
}

const (
	talos     = "version: v1alpha1\nmachine: {type: worker}\n"
	ignition  = `{"ignition": {"version": "3.4.0"}}`
	cloudbase = "#ps1\nhostname\n"
)

// TestOtherSystemsGetTheirFormat checks what the parsers of Talos, Afterburn and cloudbase-init need.
func TestOtherSystemsGetTheirFormat(t *testing.T) {
	t.Parallel()
	for userData, want := range map[string]struct {
		network, without, vendorData string
		onChange                     []string
	}{
		talos:     {"on-link: true", "version: 1", "", nil},
		ignition:  {"gateway: 198.51.100.1", "eth0", "#cloud-config\n{}\n", []string{networkLost}},
		cloudbase: {"type: dhcp\n", "slaac", "", []string{networkLost}},
	} {
		v := newVM(t)
		v.change(t, o{"seed.user_data": userData, `network["net1"]`: device(secondMAC), "seed.interfaces": o{
			"net0": o{"ipv4": static("203.0.113.7/32", "198.51.100.1")}, "net1": o{"ipv4": o{"method": "dhcp"}, "ipv6": o{"method": "auto"}},
		}})
		_, files := v.drive(t)
		if network := files["network-config"]; !strings.Contains(network, want.network) || strings.Contains(network, want.without) || files["vendor-data"] != want.vendorData {
			t.Errorf("the seed has %q", files)
		}
		wantWarnings(t, v.change(t, o{"seed.interfaces": onNet0("10.0.0.11")}), want.onChange...)
	}
}

func TestIneffectivePartsAreNamed(t *testing.T) {
	t.Parallel()
	v := newVM(t)
	dhcp := o{"method": "dhcp"}
	for want, changes := range map[string]o{
		"Talos ignores dns.domain":  {"seed.user_data": talos, "seed.interfaces": onNet0("10.0.0.11"), "seed.dns": o{"domain": "a.test"}},
		"outside the subnet":        {"seed.user_data": ignition, "seed.interfaces": onNet0("10.1.0.11")},
		"ignores host_name":         {"seed.user_data": ignition, "seed.host_name": "www"},
		"renames no interface":      {"seed.user_data": ignition, "seed.interfaces": onNet0("10.0.0.11").With(t, "net0.name", "ens18")},
		"may add no route":          {"os_type": "win10", "seed.interfaces": onNet0("10.1.0.11")},
		"Each boot undoes":          {"seed.user_data": "#!/bin/sh\nrm /etc/netplan/*\n", "seed.interfaces": onNet0("10.0.0.11")},
		"Move the name to":          {"seed.user_data": "#cloud-config\nuser: ops\n", "seed.password_wo": yescryptOfFirst, "seed.password_wo_version": 1},
		"byte order mark":           {"seed.user_data": "\ufeff" + ignition},
		"Windows ignores user":      {"os_type": "win10", "seed.user": "ops"},
		"no DHCPv6":                 {"seed.user_data": ignition, "seed.interfaces": o{"net0": o{"ipv4": dhcp, "ipv6": dhcp}}},
		"reads only version 1":      {"seed.user_data": ignition, "seed.network_config": o{"version": 2}},
		"not a YAML mapping":        {"seed.user_data": ignition, "seed.interfaces": onNet0("10.0.0.11"), "seed.vendor_data": "#!/bin/sh\ntrue\n"},
		"without a static address":  {"seed.user_data": cloudbase, "seed.interfaces": o{"net0": o{"ipv4": dhcp}}, "seed.dns": o{"servers": []any{"10.0.0.53"}}},
		"Windows uses SLAAC":        {"os_type": "win10", "seed.interfaces": o{"net0": o{"ipv6": o{"method": "auto"}}}},
		"has no IPv6":               mixed,
		"has no IPv4":               {"seed.interfaces": o{"net0": o{"ipv6": static("2001:db8::11/64", "2001:db8::1")}}, "seed.dns": mixed["seed.dns"]},
		"dns.servers is ignored":    {"seed.dns": o{"servers": []any{"10.0.0.53"}}},
		"Add default to that list":  {"seed.ssh_keys": []any{keyOne}, "seed.vendor_data": "#cloud-config\nusers: [{name: monitor}]\n"},
		"net0 and net1 each have a": {`network["net1"]`: device(secondMAC), "seed.interfaces": onNet0("10.0.0.11").With(t, "net1", o{"ipv4": static("10.1.0.11/24", "10.1.0.1")})},
	} {
		v.lab.NextRun(t)
		_, diagnostics := v.Plan(t, with(t, v.config, changes))
		diagnostics.Single(t, "WARNING", want)
	}
}

func TestServersWithAnInterfaceOfTheirVersionAreSilent(t *testing.T) {
	t.Parallel()
	v := newVM(t)
	for _, interfaces := range []o{
		onNet0("10.0.0.11").With(t, "net0.ipv6", o{"method": "auto"}),
		onNet0("10.0.0.11").With(t, "net0.ipv6", o{"address": protocol.Unknown}),
		onNet0("10.0.0.11").With(t, "net1", o{"ipv6": o{"address": "2001:db8::11/64"}}),
	} {
		v.lab.NextRun(t)
		if _, plan := v.Plan(t, with(t, with(t, v.config, mixed), o{`network["net1"]`: device(secondMAC), "seed.interfaces": interfaces})); len(plan) > 0 {
			t.Error(plan)
		}
	}
}

// cloud-init 25.3 copies the IPv4 servers to an IPv6 subnet without a resolver, and then writes an option that ifupdown refuses.
func TestSecondSubnetHasTheSearchDomain(t *testing.T) {
	t.Parallel()
	v := newVM(t)
	v.change(t, o{"seed.interfaces": onNet0("10.0.0.11").With(t, "net0.ipv6", o{"method": "auto"})})
	if _, files := v.drive(t); !strings.Contains(files["network-config"], "ipv6_slaac\n          dns_search:") {
		t.Error(files["network-config"])
	}
}

// TestCleanupFollowsLostNames checks that only a guest that may have an outdated profile gets the script, and keeps it.
func TestCleanupFollowsLostNames(t *testing.T) {
	t.Parallel()
	v := newVM(t)
	both := onNet0("10.0.0.12").With(t, "net1", o{"ipv4": o{"method": "dhcp"}})
	for i, interfaces := range []o{onNet0("10.0.0.11"), both, both.With(t, "net0.name", "eth0"), onNet0("10.0.0.12"), onNet0("10.0.0.13")} {
		v.change(t, o{`network["net1"]`: device(secondMAC), "seed.interfaces": interfaces})
		_, files := v.drive(t)
		if has := strings.Contains(files["vendor-data"], base64.StdEncoding.EncodeToString([]byte(seed.ProfileCleanup))); has != (i >= 3) {
			t.Errorf("seed %d has the script: %t", i, has)
		}
	}
	name, _ := records.ParseSeed(fmt.Sprint(v.State.Get(t, "seed.volume_id")))
	v.importWith(t, name)
}

func TestAnswerFiles(t *testing.T) {
	t.Parallel()
	const kickstart, secret = "text\n", "\ufeff<Password>correct-horse</Password>\r\n"
	v := newVM(t)
	image := v.lab.Manage(t, "proxmox_seed_iso")
	config := o{"storage": "seeds", "label": "OEMDRV", "files": o{"ks.cfg": kickstart, "omitted": nil}}
	for version := range 2 {
		content := fmt.Sprint(secret, version)
		config = with(t, config, o{"files_wo": o{"Autounattend.xml": content}, "files_wo_version": version})
		if plan := run(t, image, config); len(plan) > 0 || strings.Contains(fmt.Sprint(image.State), secret) {
			t.Errorf("the plan warns, or the state has the secret: %s", plan)
		}
		v.change(t, o{"seed": nil, "power": "running", "cdrom": o{"ide0": o{"volume_id": image.State["volume_id"]}}})
		v.State.Want(t, o{"reboot_required": []any{}})
		if label, files := v.drive(t); label != "OEMDRV" || !maps.Equal(files, map[string]string{"ks.cfg": kickstart, "Autounattend.xml": content}) {
			t.Errorf("the image %s has other files than the configured ones", label)
		}
	}
	run(t, image, config.With(t, "dns", o{}))
	if _, files := v.readImage(t, fmt.Sprint(image.State["volume_id"])); files["meta-data"] == "" {
		t.Error("an image with a setting of cloud-init has no meta data")
	}
	run(t, image, config.With(t, "user_data", countsRuns)).Single(t, "cloud-init would not find the seed")
	run(t, image, o{"storage": "seeds"})
	if label, files := v.readImage(t, fmt.Sprint(image.State["volume_id"])); label != "cidata" || files["ks.cfg"] != "" {
		t.Errorf("the image %s has kept its label or its files", label)
	}
}

func TestWarningsOfAnImage(t *testing.T) {
	t.Parallel()
	image := newVM(t).lab.Manage(t, "proxmox_seed_iso")
	for want, config := range map[string]o{
		"take the image for a seed": {"files": o{"a": ""}},
		"ks.cfg begins with a byte": {"label": "OEMDRV", "files": o{"ks.cfg": "\ufefftext\n"}},
		"setup has CRLF":            {"label": "cidata", "files_wo": o{"setup": "#!/bin/sh\r\n"}, "files_wo_version": 1},
	} {
		_, diagnostics := image.Plan(t, config.With(t, "storage", "seeds"))
		diagnostics.Single(t, "WARNING", want)
	}
	if plan := run(t, image, o{"storage": "seeds", "user_data": cloudbase, "ssh_keys": []any{keyOne}}); len(plan) > 0 {
		t.Error(plan)
	}
}

func TestInvalidFilesFailThePlan(t *testing.T) {
	t.Parallel()
	image, many := newVM(t).lab.Manage(t, "proxmox_seed_iso"), o{}
	for i := range 101 {
		many[fmt.Sprint(i)] = ""
	}
	for want, config := range map[string]o{
		"has no directories":      {"files": o{"../a": protocol.Unknown}},
		"not a valid name":        {"files": o{"büro": ""}},
		"longer than 64":          {"files": o{strings.Repeat("a", 65): ""}},
		"the attribute user_data": {"files": o{"User-Data": ""}},
		"Windows ignores case":    {"files": o{"a": "", "A": ""}},
		"given twice":             {"files": o{"a": ""}, "files_wo": o{"a": ""}, "files_wo_version": 1},
		"limit of 100":            {"files": many},
		"limit of 33554432":       {"files": o{"a": strings.Repeat("a", 32<<20), "b": "b"}},
		"1 to 16":                 {"label": strings.Repeat("a", 17)},
	} {
		_, diagnostics := image.Plan(t, config.With(t, "storage", "seeds"))
		diagnostics.Errors().Single(t, want)
	}
}
