package objects_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
)

// textsInFiles has a configuration for each file that PVE writes without an encoding.
func textsInFiles(name, text string) map[string]o {
	return map[string]o{
		"proxmox_usb_mapping":     {"name": name, "comment": text, "devices": []any{o{"node": "pve1", "id": "1234:5678"}}},
		"proxmox_backup_job":      {"id": name, "schedule": "02:00", "storage": "local", "all": true, "notes_template": "{{guestname}} " + text},
		"proxmox_metric_server":   {"name": name, "enabled": false, "server": "192.0.2.5", "port": 8086, "influxdb": o{"protocol": "http", "organization": text}},
		"proxmox_realm":           {"name": name, "ldap": o{"server": "192.0.2.5", "base_dn": "ou=" + text, "user_attr": "uid"}},
		"proxmox_cluster_options": {"webauthn": o{map[string]string{"one": "rp", "two": "origin"}[name]: text}},
		"proxmox_vm":              {"name": name, "template": 9000, "power": "stopped", "ha": o{"state": "ignored", "comment": text}},
	}
}

func TestNonLatin1TextDoesNotCorruptOtherObjects(t *testing.T) {
	t.Parallel()
	lab := objecttest.GuestLab(t)
	for kind, first := range textsInFiles("one", "Büro") {
		neighbour := lab.Manage(t, kind)
		if failed := neighbour.Apply(t, first).Errors(); len(failed) != 0 {
			t.Fatal(failed)
		}
		second := textsInFiles("two", "Rack 4 — Süd")[kind]
		if accepted, problem := objecttest.Converge(t, lab, kind, lab.Manage(t, kind), second); !accepted || problem != "" {
			t.Errorf("%s: %s", kind, problem)
		}
		lab.NextRun(t)
		neighbour.WantEmpty(t, first)
	}
	if comment := objecttest.StoredObject(t, lab, "/cluster/mapping/usb/one")["description"]; comment != "Büro" {
		t.Errorf("the stored comment is %q, want Büro", comment)
	}
	if dn := objecttest.StoredObject(t, lab, "/access/domains/one")["base_dn"]; dn != "ou=BÃ¼ro" {
		t.Errorf("the stored base_dn is %q, want the UTF-8 bytes of ou=Büro", dn)
	}
}

// TestTextsOfEarlierReleasesPlanEmpty starts from texts that were sent to PVE without an encoding.
func TestTextsOfEarlierReleasesPlanEmpty(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	for name, text := range map[string]string{"latin1": "Büro", "bytes": "BÃ¼ro", "wide": "a – b"} {
		objecttest.Creating("/access/domains", byhand.Params{"realm": name, "type": "ldap", "server1": "dc", "base_dn": "ou=" + text, "user_attr": "uid", "comment": "Ours"}).Send(t, lab)
		lab.NextRun(t)
		objecttest.WantSettled(t, lab, objecttest.Imported(t, lab, "proxmox_realm", name), o{"name": name, "comment": "Ours\n", "ldap": o{"server": "dc", "base_dn": "ou=" + text, "user_attr": "uid"}})
	}
}

func TestLineBreakFailsThePlan(t *testing.T) {
	t.Parallel()
	lab := objecttest.GuestLab(t)
	for kind, config := range textsInFiles("one", "Managed by Terraform\n") {
		if plan, diagnostics := lab.Manage(t, kind).Plan(t, config); plan != nil || !diagnostics.Contains("contains a line break") {
			t.Errorf("%s: %s", kind, diagnostics)
		}
	}
}
