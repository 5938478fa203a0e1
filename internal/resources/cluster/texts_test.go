package cluster_test

import (
	"fmt"
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
)

// held is what PVE returns of an object.
func held(t *testing.T, lab *protocol.Lab, path string) (object map[string]any) {
	t.Helper()
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodGet, path, nil, &object))
	return object
}

func guestLab(t *testing.T) *protocol.Lab {
	t.Helper()
	return protocol.NewLab(t, provider.New("test")(), "full", o{"vmid_range": o{"first": 20000, "last": 20099}, "defaults": o{"node": "pve1"}})
}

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

func TestTextOutsideLatin1LeavesItsNeighboursAlone(t *testing.T) {
	t.Parallel()
	lab := guestLab(t)
	for kind, first := range textsInFiles("one", "Büro") {
		neighbour := lab.Manage(t, kind)
		if failed := neighbour.Apply(t, first).Errors(); len(failed) != 0 {
			t.Fatal(failed)
		}
		second := textsInFiles("two", "Rack 4 — Süd")[kind]
		if accepted, problem := converge(t, lab, kind, lab.Manage(t, kind), second); !accepted || problem != "" {
			t.Errorf("%s: %s", kind, problem)
		}
		lab.NextRun(t)
		neighbour.WantEmpty(t, first)
	}
	if comment := held(t, lab, "/cluster/mapping/usb/one")["description"]; comment != "Büro" {
		t.Errorf("the web interface shows %q", comment)
	}
	if dn := held(t, lab, "/access/domains/one")["base_dn"]; dn != "ou=BÃ¼ro" {
		t.Errorf("the directory gets %q, which is not UTF-8", dn)
	}
}

// TestTextsOfEarlierReleasesPlanEmpty has PVE hold what was sent without an encoding.
func TestTextsOfEarlierReleasesPlanEmpty(t *testing.T) {
	t.Parallel()
	lab := networkLab(t)
	for name, text := range map[string]string{"latin1": "Büro", "bytes": "BÃ¼ro", "wide": "a – b"} {
		creating("/access/domains", byhand.Params{"realm": name, "type": "ldap", "server1": "dc", "base_dn": "ou=" + text, "user_attr": "uid", "comment": "Ours"}).make(t, lab)
		lab.NextRun(t)
		wantSettled(t, lab, imported(t, lab, "proxmox_realm", name), o{"name": name, "comment": "Ours\n", "ldap": o{"server": "dc", "base_dn": "ou=" + text, "user_attr": "uid"}})
	}
}

func TestLineBreakIsRefusedInThePlan(t *testing.T) {
	t.Parallel()
	lab := guestLab(t)
	for kind, config := range textsInFiles("one", "Managed by Terraform\n") {
		if plan, diagnostics := lab.Manage(t, kind).Plan(t, config); plan != nil || !diagnostics.Mention("contains a line break") {
			t.Errorf("%s: %s", kind, diagnostics)
		}
	}
}

func TestHARuleCommentIsStoredAsWritten(t *testing.T) {
	t.Parallel()
	lab := networkLab(t)
	after(underHA...)(t, lab)
	rule := lab.Manage(t, ruleCourse.kind)
	for _, comment := range []string{"große Knoten", "fast — only", "see a%41", "see a%2541", "see a%41", "two\nlines"} {
		settle(t, lab, rule, with(ruleCourse.config, o{"comment": comment}))
		if stored := held(t, lab, "/cluster/ha/rules/near-storage")["comment"]; stored != comment {
			t.Errorf("%q is stored as %q", comment, stored)
		}
	}
}

// after is a preparation by plain calls.
func after(calls ...call) func(*testing.T, *protocol.Lab) o {
	return func(t *testing.T, lab *protocol.Lab) o {
		t.Helper()
		for _, each := range calls {
			each.make(t, lab)
		}
		return nil
	}
}

func creating(path string, params byhand.Params) call { return call{http.MethodPost, path, params} }

// converge plans a configuration and applies it as the CLI does. The problem is why the plan
// has refused it, or else what went wrong afterwards.
func converge(t *testing.T, lab *protocol.Lab, kind string, object *protocol.Resource, config o) (accepted bool, problem string) {
	t.Helper()
	nextRun := func() {
		if kind == "proxmox_volume" { // A run refuses a second plan of one name. Others save the login.
			lab.NextRun(t)
		}
	}
	nextRun()
	plan, diagnostics := object.Plan(t, config)
	if plan == nil {
		return false, diagnostics.Errors().String()
	}
	if len(plan.Replace) > 0 {
		lab.NextRun(t)
		object.Refresh(t)
		if successor, diagnostics := lab.Manage(t, kind).Plan(t, config); successor == nil && !diagnostics.Mention("already") {
			return false, diagnostics.Errors().String()
		}
		if failed := object.Apply(t, nil).Errors(); len(failed) > 0 {
			return true, "the deletion fails: " + failed.String()
		}
		lab.NextRun(t)
		if plan, diagnostics = object.Plan(t, config); plan == nil {
			return true, "the second plan fails: " + diagnostics.String()
		}
	}
	if !plan.Empty() {
		if failed := plan.Apply(t).Errors(); len(failed) > 0 {
			return true, "the apply fails: " + failed.String()
		}
	}
	nextRun()
	object.Refresh(t)
	if plan, diagnostics = object.Plan(t, config); plan == nil {
		return true, "the next plan fails: " + diagnostics.String()
	} else if !plan.Empty() {
		changes := plan.Changes(t)
		return true, fmt.Sprintf("the next plan changes %v from %#v", changes, object.State[changes[0]])
	}
	return true, ""
}
