package seed_test

import (
	"math/rand/v2"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/seed"
)

func TestListener(t *testing.T) {
	t.Parallel()
	type span struct{ reads, size int64 }
	const success, script = 34816, 14336
	for name, c := range map[string]struct {
		spans []span
		want  seed.Outcome
	}{
		"success after a boot":        {[]span{{61, 4096}, {20, success}, {20, success}, {20, success}}, seed.Success},
		"failure":                     {[]span{{20, script}, {20, script}, {20, script}}, seed.FailedScript},
		"slow guest":                  {[]span{{1, success}, {4, success}, {0, 0}, {5, success}, {2, success}, {3, success}}, seed.Success},
		"too short":                   {[]span{{500, success}, {500, success}, {2, success}}, 0},
		"other reads in between":      {[]span{{20, success}, {20, success}, {5, 4096}, {20, success}, {20, success}}, 0},
		"another outcome in between":  {[]span{{20, success}, {20, success}, {20, script}, {20, success}}, 0},
		"restarted VM":                {[]span{{20, success}, {20, success}, {-40, success}, {20, success}}, 0},
		"firmware in a loop":          {[]span{{20, 2048}, {20, 2048}, {20, 2048}, {20, 2048}}, 0},
		"almost the size of a signal": {[]span{{20, success + 512}, {20, success + 512}, {20, success + 512}}, 0},
	} {
		var listener seed.Listener
		var total seed.Reads
		var got seed.Outcome
		for _, each := range c.spans {
			total.Operations, total.Bytes = total.Operations+each.reads, total.Bytes+each.reads*each.size
			got = max(got, listener.Observe(total))
		}
		if got != c.want {
			t.Errorf("%s: the outcome is %q, want %q", name, got, c.want)
		}
	}
}

// TestListenerIgnoresBoots reads pages at random, as a guest in a boot loop does.
func TestListenerIgnoresBoots(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	var listener seed.Listener
	var total seed.Reads
	for span := range 2000 {
		for range random.IntN(60) {
			total.Operations, total.Bytes = total.Operations+1, total.Bytes+[]int64{2048, 4096, 16384, 49152, 65536}[random.IntN(5)]
		}
		if outcome := listener.Observe(total); outcome == seed.Success {
			t.Fatalf("span %d is taken for %q", span, outcome)
		}
	}
}

func TestCheckCustomization(t *testing.T) {
	t.Parallel()
	const multipart = "Content-Type: multipart/mixed; boundary=b\nMIME-Version: 1.0\n\n--b\nContent-Type: text/cloud-config\n\npower_state: {mode: reboot}\n--b--\n"
	for content, want := range map[string]string{
		"#cloud-config\npackages: [qemu-guest-agent]\n":      "",
		"#!/bin/sh\napt-get install -y qemu-guest-agent\n":   "",
		"#cloud-config\npackage_reboot_if_required: false\n": "",

		"":                               "no header",
		"packages: [a]\n":                "no header",
		"\ufeff#cloud-config\n":          "byte order mark",
		"#cloud-config\nruncmd: [\n":     "not YAML",
		multipart:                        "power_state",
		"#cloud-config\npower_state: {}": "power_state",

		"#cloud-config\npackage_reboot_if_required: yes\n": "package_reboot_if_required",
		"#cloud-config\nvendor_data: {enabled: False}\n":   "vendor_data",
		"#cloud-config\napt_reboot_if_required: true\n":    "reboot_if_required",

		"#cloud-config\nvendor_data: {disabled_handlers: [text/cloud-boothook]}\n": "disabled_handlers",
		"#cloud-config\nvendor_data: {disabled_handlers: text/cloud-boothook}\n":   "disabled_handlers",
		"#cloud-config\nvendor_data: {disabled_handlers: [text/x-shellscript]}\n":  "",
	} {
		if err := seed.CheckCustomization(content); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want an error with %q", content, err, want)
		}
	}
}

func TestFirmwareIsNoReader(t *testing.T) {
	t.Parallel()
	for reads, want := range map[seed.Reads]bool{{}: false, {Operations: 1, Bytes: 2048}: false, {Operations: 10, Bytes: 20480}: false, {Operations: 37, Bytes: 155648}: true} {
		if reads.BySystem() != want {
			t.Errorf("%+v: got %t, want %t", reads, !want, want)
		}
	}
}

func TestCustomizationRisks(t *testing.T) {
	t.Parallel()
	const config = "#cloud-config\n"
	for content, want := range map[string]string{
		config + "runcmd:\n- ls\n- cloud-init status --wait\n":         "waits for itself",
		config + "runcmd:\n- [/usr/bin/cloud-init, status, -l, -w]\n":  "waits for itself",
		config + "bootcmd:\n- sudo cloud-init status --wait || true\n": "waits for itself",
		config + "runcmd:\n- cloud-init clean --logs\n":                "cloud-init clean",
		config + "runcmd:\n- apt-get -y upgrade && reboot\n":           "reboots or powers off",
		config + "runcmd:\n- [shutdown, -h, now]\n":                    "reboots or powers off",
		"#!/bin/sh\nif true; then systemctl poweroff; fi\n":            "reboots or powers off",

		"## template: jinja\n" + config + "hostname: {{ v1.distro }}\npower_state: {mode: reboot}\n": "power_state",
		"## template: jinja\n" + config + "runcmd:\n  - echo {{ v1.distro }}\n  - reboot\n":          "reboots or powers off",
		"## template: jinja\n#!/bin/sh\necho {{ v1.distro }}\nreboot\n":                              "reboots or powers off",

		config + "runcmd:\n- cloud-init status\n- echo reboot\n- shutdown -c\n- 'true # ; reboot'\n": "",
		config + "runcmd:\n- cloud-init status --wait &\n- [echo, a; reboot]\n":                      "",
		config + "write_files:\n- {path: /a, content: reboot}\n":                                     "",
		"#!/bin/sh\ncat >/a <<EOF\nreboot\nEOF\necho 'a\nreboot\n'\nreboot_needed=1\n":               "",
	} {
		risks := seed.CustomizationRisks(content)
		if len(risks) != min(len(want), 1) || want != "" && !strings.Contains(risks[0].Error(), want) {
			t.Errorf("%q: got %v, want %q", content, risks, want)
		}
	}
}
