package firewall_test

import (
	"fmt"
	"maps"
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// TestNodeFirewall checks a node's firewall, and that the plan fails if it would lock the provider out.
func TestNodeFirewall(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	const at = "/nodes/pve2/firewall"
	config := func(conntrack int) object {
		return shares(object{"node": "pve2"}, object{
			"options": object{
				"enabled": true, "conntrack_max": conntrack, "conntrack_tcp_timeout_syn_recv_seconds": 45, "tcp_flags": true, "log_level_in": "warning",
			},
			"rules": []any{port("22,8006", object{"interface": "vmbr0"}), object{"direction": "forward", "action": "DROP", "source": "192.0.2.0/24"}},
		})
	}
	firewall := lab.Manage(t, "proxmox_firewall")
	for _, size := range []int{40000, 50000} {
		apply(t, firewall, config(size))
		wantRules(t, lab.Hand, at, "in ACCEPT tcp 22,8006 vmbr0", "forward DROP 192.0.2.0/24")
		wantOptions(t, lab.Hand, at, map[string]string{
			"enable": "1", "nf_conntrack_max": fmt.Sprint(size), "nf_conntrack_tcp_timeout_syn_recv": "45", "tcpflags": "1", "log_level_in": "warning",
		})
		wantEmpty(t, lab, firewall, config(size))
	}
	shut := object{"rules": []any{object{"direction": "in", "action": "DROP", "protocol": "tcp"}}}
	refusedPlan(t, lab, firewall, shares(object{"node": "pve2"}, shut)).WantContains(t, "would lock the provider out", "port 8006 for 127.0.0.1")
	shut["accept_lockout_risk"] = true
	if _, diagnostics := firewall.Plan(t, shares(object{"node": "pve2"}, shut)); len(diagnostics.Without(withoutEffect)) != 0 {
		t.Errorf("with accept_lockout_risk: got %s, want no diagnostics", diagnostics)
	}
	imported, diagnostics := lab.Import(t, "proxmox_firewall", "node/pve2", nil)
	if imported == nil {
		t.Fatal(diagnostics)
	}
	wantEmpty(t, lab, imported, config(50000))
	apply(t, firewall, nil)
	wantRules(t, lab.Hand, at)
	wantOptions(t, lab.Hand, at, map[string]string{})
}

// TestClusterFirewallPreventsLockout checks that the cluster's firewall is not enabled if that would lock the provider
// out. The check uses the resulting list, including manually created rules.
func TestClusterFirewallPreventsLockout(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	const at, lockout = "/cluster/firewall", "The cluster's firewall would lock the provider out"
	cluster := object{"cluster": true}
	on := func(attributes object) object {
		config := shares(cluster, object{"options": object{"enabled": true, "policy_in": "DROP"}})
		maps.Copy(config, attributes)
		return config
	}
	firewall := lab.Manage(t, "proxmox_firewall")
	wantRefused(t, lab, firewall, on(object{"rules": []any{port("22", nil)}}), lockout, "8006 from 127.0.0.1")
	wantRefused(t, lab, firewall, on(nil), lockout)
	removeFault := lab.InjectFault(t, pvelab.Fault{Method: http.MethodGet, Path: at + "/rules", Status: http.StatusInternalServerError, Text: "no answer", Times: -1})
	wantRefused(t, lab, firewall, on(nil), "check whether the cluster's firewall locks the provider out", "no answer")
	removeFault()
	plan, diagnostics := firewall.Plan(t, on(object{"rules": []any{port("22", object{"source": protocol.Unknown})}}))
	if plan == nil {
		t.Errorf("a rule with an unknown source was rejected: %s", diagnostics)
	}

	byHand(t, lab.Hand, http.MethodPost, at+"/rules", byhand.Params{"type": "in", "action": "ACCEPT", "macro": "SSH", "enable": "1"})
	tagged := func(rules ...any) object { return on(object{"ownership": "tagged", "tag": "mine", "rules": rules}) }
	api := port("8006", nil)
	apply(t, firewall, tagged(api))
	wantRules(t, lab.Hand, at, "in ACCEPT tcp 8006 # [terraform:mine]", "in ACCEPT SSH")
	wantEmpty(t, lab, firewall, tagged(api))
	if firewall.State["id"] != "cluster:mine" {
		t.Errorf("id is %v, want cluster:mine", firewall.State["id"])
	}
	wantRefused(t, lab, firewall, tagged(), lockout, "8006 from 127.0.0.1")
	wantRefused(t, lab, firewall, tagged(api, object{"direction": "in", "action": "DROP", "protocol": "tcp", "destination_port": "22"}), lockout, "22 from 127.0.0.1")
	imported, diagnostics := lab.Import(t, "proxmox_firewall", "cluster:mine", nil)
	if imported == nil {
		t.Fatal(diagnostics)
	}
	wantEmpty(t, lab, imported, tagged(api))
	apply(t, firewall, nil)
	wantRules(t, lab.Hand, at, "in ACCEPT SSH")
	wantOptions(t, lab.Hand, at, map[string]string{})
}

// TestSecurityGroupOwnership checks that a security group is deleted with the resource that created it unless it
// contains other rules, and is recreated if it is gone.
func TestSecurityGroupOwnership(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	const at = "/cluster/firewall/groups/web"
	group := object{"security_group": "web"}
	config := func(comment any, ports string) object {
		return shares(group, object{"comment": comment, "ownership": "tagged", "tag": "mine", "rules": []any{port(ports, nil)}})
	}
	firewall := lab.Manage(t, "proxmox_firewall")
	comments := func() string { return fmt.Sprint(namesOf(t, lab.Hand, "/cluster/firewall/groups", "comment")) }
	rules := func() string { return fmt.Sprint(namesOf(t, lab.Hand, at, "comment")) }
	apply(t, firewall, config("one", "80"))
	wantEmpty(t, lab, firewall, config("one", "80"))
	apply(t, firewall, config("two", "81"))
	if comments() != "[two]" || rules() != "[[terraform:mine]]" {
		t.Errorf("got group comments %s and rule comments %s, want [two] and [[terraform:mine]]", comments(), rules())
	}
	wantEmpty(t, lab, firewall, config("two", "81"))
	byHand(t, lab.Hand, http.MethodDelete, at+"/0", nil)
	byHand(t, lab.Hand, http.MethodDelete, at, nil)
	lab.NextRun(t)
	gone := lab.Manage(t, "proxmox_firewall")
	*gone = *firewall
	apply(t, gone, nil) // There is nothing to destroy.
	if diagnostics := firewall.Refresh(t); len(diagnostics) != 0 || firewall.State != nil {
		t.Fatalf("%v: %s", firewall.State, diagnostics)
	}

	apply(t, firewall, config("two", "80"))
	byHand(t, lab.Hand, http.MethodPost, at, byhand.Params{"type": "in", "action": "DROP", "comment": "theirs"})
	firewall.Apply(t, nil).WantContains(t, "The security group web was not deleted", "rules that this resource does not manage")
	if rules() != "[theirs]" {
		t.Errorf("got rule comments %s, want [theirs]", rules())
	}
	byHand(t, lab.Hand, http.MethodDelete, at+"/0", nil)

	// A group that already existed is kept too, with its unconfigured comment.
	byHand(t, lab.Hand, http.MethodPost, "/cluster/firewall/groups", byhand.Params{"group": "web", "rename": "web", "comment": "two"})
	apply(t, firewall, config(nil, "80"))
	if comments() != "[two]" {
		t.Errorf("got group comments %s, want [two]", comments())
	}
	apply(t, firewall, nil)
	if comments() != "[two]" || rules() != "[]" {
		t.Errorf("got group comments %s and rule comments %s, want [two] and []", comments(), rules())
	}
	for id, want := range map[string]string{"security_group/nope": `there is no security group "nope"`, "what/ever": "Cannot import"} {
		if found, diagnostics := lab.Import(t, "proxmox_firewall", id, nil); found != nil || !strings.Contains(diagnostics.String(), want) {
			t.Errorf("import of %s: got %s, want the error %q", id, diagnostics, want)
		}
	}
	imported, diagnostics := lab.Import(t, "proxmox_firewall", "security_group/web", nil)
	if imported == nil {
		t.Fatal(diagnostics)
	}
	wantEmpty(t, lab, imported, shares(group, object{"comment": "two"}))
}

// TestBrokenGroupIsRolledBack checks that a new security group whose rules could not be written is not left
// behind untracked.
func TestBrokenGroupIsRolledBack(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	firewall := lab.Manage(t, "proxmox_firewall")
	config := shares(object{"security_group": "web"}, object{"rules": []any{port("80", nil)}})
	lab.InjectFault(t, pvelab.Fault{Method: http.MethodPost, Path: "/cluster/firewall/groups/web", Status: http.StatusInternalServerError, Text: "no, and no"})
	firewall.Apply(t, config).WantContains(t, "create the firewall of security_group/web", "no, and no")
	if groups := namesOf(t, lab.Hand, "/cluster/firewall/groups", "group"); len(groups) > 0 || firewall.State != nil {
		t.Errorf("got groups %v and state %v, want neither", groups, firewall.State)
	}
	apply(t, firewall, config)
	apply(t, firewall, nil)
	if groups := namesOf(t, lab.Hand, "/cluster/firewall/groups", "group"); len(groups) > 0 {
		t.Errorf("got groups %v after the destroy, want none", groups)
	}
}

// TestTakeoverOfEnabledFirewall checks that a new resource is no lockout if it changes no filtering.
func TestTakeoverOfEnabledFirewall(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	const at, lockout = "/cluster/firewall", "would lock the provider out"
	byHand(t, lab.Hand, http.MethodPut, at+"/options", byhand.Params{"enable": 1, "policy_in": "DROP"})
	byHand(t, lab.Hand, http.MethodPost, at+"/aliases", byhand.Params{"name": "Lan", "cidr": "10.0.0.1/32"})
	byHand(t, lab.Hand, http.MethodPost, at+"/ipset", byhand.Params{"name": "admins"})
	byHand(t, lab.Hand, http.MethodPost, at+"/ipset/admins", byhand.Params{"cidr": "10.1.0.0/24"})
	byHand(t, lab.Hand, http.MethodPost, at+"/rules", byhand.Params{"type": "in", "action": "ACCEPT", "proto": "tcp", "dport": "80", "enable": 1})
	same := shares(object{"cluster": true}, object{
		"options": object{"enabled": true}, "rules": []any{port("80", nil)},
		"aliases": object{"lan": "10.0.0.1"}, "ip_sets": object{"admins": []any{"10.1.0.0/24"}},
	})
	firewall := lab.Manage(t, "proxmox_firewall")
	for name, value := range (object{
		"options": object{"enabled": true, "policy_in": "REJECT"}, "rules": []any{},
		"aliases": object{"lan": "10.0.0.2"}, "ip_sets": object{"admins": []any{}},
	}) {
		other := maps.Clone(same)
		other[name] = value
		wantRefused(t, lab, firewall, other, lockout)
	}
	plan, diagnostics := firewall.Plan(t, same)
	if plan == nil || len(diagnostics) != 1 {
		t.Fatalf("got %s, want one warning", diagnostics)
	}
	diagnostics.Warnings().WantContains(t, "takes over an existing firewall")
	if diagnostics := plan.Apply(t); len(diagnostics) != len(diagnostics.Warnings()) {
		t.Fatal(diagnostics)
	}
	wantOptions(t, lab.Hand, at, map[string]string{"enable": "1", "policy_in": "DROP"})
	wantEmpty(t, lab, firewall, same)
}
