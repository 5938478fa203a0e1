package seed_test

import (
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/seed"
)

func TestCheckLogin(t *testing.T) {
	t.Parallel()
	user, password, keys := seed.Login{User: "x"}, seed.Login{Password: "x"}, seed.Login{Keys: []string{"x"}}
	for name, test := range map[string]struct {
		userData string
		login    seed.Login
		named    bool
		says     string // "" if there is no conflict.
	}{
		"no user data":                    {"", user, true, ""},
		"a cloud-config":                  {"#cloud-config\npackages: [nginx]\n", password, false, ""},
		"a script":                        {"#!/bin/sh\n", keys, false, ""},
		"Talos":                           {"version: v1alpha1\n", keys, false, "not in a cloud-init format"},
		"Ignition":                        {`{"ignition": {}}`, user, true, "not in a cloud-init format"},
		"a PowerShell script":             {"#ps1\n", password, false, "not in a cloud-init format"},
		"compressed":                      {"\x1f\x8b\x08", keys, false, "not in a cloud-init format"},
		"user in both":                    {"#cloud-config\nuser: bob\n", user, true, "also sets user"},
		"user in user data, keys only":    {"#cloud-config\nuser: bob\n", keys, false, ""},
		"password in both":                {"#cloud-config\npassword: x\n", password, false, "also sets password"},
		"chpasswd with users":             {"#cloud-config\nchpasswd: {users: [{name: bob, type: RANDOM}]}\n", password, false, "also sets chpasswd with users"},
		"passwords do not expire":         {"#cloud-config\nchpasswd: {expire: false}\n", password, false, ""},
		"users with the default one":      {"#cloud-config\nusers: [default, {name: bob}]\n", keys, false, ""},
		"users without the default one":   {"#cloud-config\nusers: [{name: bob}]\n", keys, false, "does not include default"},
		"users without default, user set": {"#cloud-config\nusers: [{name: bob}]\n", keys, true, ""},
		"vendor data disabled":            {"#cloud-config\nvendor_data: {enabled: false}\n", user, true, "disables vendor_data"},
		"vendor data disabled, keys only": {"#cloud-config\nvendor_data: {enabled: false}\n", keys, false, ""},
	} {
		switch err := seed.CheckLogin(test.userData, test.login, test.named); {
		case test.says == "" && err != nil:
			t.Errorf("%s: got %v, want no error", name, err)
		case test.says != "" && (err == nil || !strings.Contains(err.Error(), test.says)):
			t.Errorf("%s: %v, want %q", name, err, test.says)
		}
	}
}

// TestPasswordHashesMatchOpenSSL compares the hashes with the output of `openssl passwd -6`.
func TestPasswordHashesMatchOpenSSL(t *testing.T) {
	t.Parallel()
	for password, want := range map[string]string{
		"a":                       "$6$ag/tg/PI0bkC.0/w$xKp68ponqdQ69OHeqTwTcg7hXjWHvkTq.IA9MqVVWutEhf4CakNV5A2uym9cesAIVyQw7Ytv5JiCFwbVhwD7z1",
		"Hello world!":            "$6$ag/tg/PI0bkC.0/w$7inUZbpOnBMapsi2Pa9ssbUNvU7H768F27fWDG9Pq3CDG7VEByTQ47.uIzoi42Wx99/0jPR8rhsNqCRTUXqnF/",
		strings.Repeat("pä", 40):  "$6$ag/tg/PI0bkC.0/w$km5P3X7ptsjMnei3r0i17G.zpWh4ltM7Vz7i9tlXJMJehzVzaDMogvJ4fwJgfVnrAWMR0se26zyT3c6dlmNeb.",
		"$6$saltstring$svn8UoSVa": "$6$saltstring$svn8UoSVa",
		"$6 is the price":         "$6$ag/tg/PI0bkC.0/w$NA03OXwfAxow/CaImsCg0H.cK9O502.wsc701k5Zswlc5OVwHduUw6Bv/DPsYOcmA3WlWYIohNKd30EnxcCX.1",
	} {
		got, err := seed.Login{Password: password, Owner: "3f0c1f0e-6a4e-4d7e-9a53-0f6c2b1d9a77"}.VendorData("")
		if err != nil || !strings.Contains(got, "\npassword: "+want+"\n") {
			t.Errorf("%s: want the hash %s, got (error: %v):\n%s", password, want, err, got)
		}
	}
	one, _ := seed.Login{Password: "a", Owner: "one"}.VendorData("")
	other, _ := seed.Login{Password: "a", Owner: "other"}.VendorData("")
	if one == other {
		t.Error("two owners have the same salt")
	}
}
