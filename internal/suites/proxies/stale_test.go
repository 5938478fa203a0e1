package proxies

import (
	"fmt"
	"net/http"
	"path"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/pvelab"
)

// firewallWith accepts some ports from an IP set.
func firewallWith(ports ...string) o {
	rules := []any{}
	for _, port := range ports {
		rules = append(rules, o{"direction": "in", "action": "ACCEPT", "protocol": "tcp", "destination_port": port, "source": "+admins"})
	}
	return o{"scope": o{"vm": 20000}, "options": o{"enabled": true}, "ip_sets": o{"admins": []any{"10.0.9.0/24", "10.0.8.1"}}, "rules": rules}
}

func wantPorts(t *testing.T, lab *protocol.Lab, want string) {
	t.Helper()
	listed, err := lab.Do(http.MethodGet, "/nodes/pve1/qemu/20000/firewall/rules", nil)
	protocol.Must(t, err)
	var ports []string
	rules, _ := listed.([]any)
	for _, each := range rules {
		rule, _ := each.(map[string]any)
		ports = append(ports, fmt.Sprint(rule["dport"]))
	}
	if got := strings.Join(ports, " "); got != want {
		t.Fatalf("the firewall accepts the ports %q, want %q", got, want)
	}
}

// TestFirewallRulesAreNotReadFromANodeOutsideTheCluster covers the calls for a guest that PVE does not forward to its node.
func TestFirewallRulesAreNotReadFromANodeOutsideTheCluster(t *testing.T) {
	t.Parallel()
	tier.Long(t)
	duringEachOutage(t, func(t *testing.T, lab *protocol.Lab) {
		apply(t, lab.Manage(t, "proxmox_vm"), web.With(t, "vmid", 20000))
		for range 2 {
			lab.Through(t, "balancer")
			firewall := lab.Manage(t, "proxmox_firewall")
			if failed := firewall.Run(t, step{Config: firewallWith("22", "80", "443")}).Diagnostics().Errors(); len(failed) != 0 {
				t.Fatal(failed)
			}
			wantPorts(t, lab, "22 80 443")
			lab.Restart(t)
			edit := firewall.Run(t, step{Config: firewallWith("22")}).Diagnostics()
			if edit.Contains("seem to be gone") {
				t.Errorf("the firewall exists: %s", edit)
			}
			if failed := edit.Errors(); len(failed) != 0 {
				switch path.Base(t.Name()) {
				case "down":
					t.Fatal(failed)
				case "cut_off": // A node without corosync lists all nodes as online, so a refresh may take its rules.
					failed.WantContains(t, "the endpoint is a load balancer", "fallback_endpoints")
				}
				wantPorts(t, lab, "22 80 443")
				lab.Through(t, "pve2")
				if failed := firewall.Run(t, step{Config: firewallWith("22")}).Diagnostics().Errors(); len(failed) != 0 {
					t.Fatal(failed)
				}
			}
			wantPorts(t, lab, "22")
			lab.Through(t, "pve2")
			apply(t, firewall, nil)
			wantPorts(t, lab, "")
		}
	})
}

// TestChangeThatItsNodeHasRejectedIsSentOnce matters because a node may reject a change after a part of it has had an effect.
func TestChangeThatItsNodeHasRejectedIsSentOnce(t *testing.T) {
	t.Parallel()
	duringEachOutage(t, func(t *testing.T, lab *protocol.Lab) {
		vm := apply(t, lab.Manage(t, "proxmox_vm"), web.With(t, "vmid", 20000).With(t, "storage", "local-zfs"))
		id, err := lab.Faults().Add(pvelab.Fault{
			Method: http.MethodPost, Path: "/nodes/pve1/qemu/20000/snapshot", Times: -1, Status: http.StatusInternalServerError, Text: "volume 'local:iso/a.iso' does not exist",
		})
		protocol.Must(t, err)
		apply(t, apply(t, lab.Manage(t, "proxmox_user"), user), nil) // The deletion finds the balancer.
		failed := lab.Manage(t, "proxmox_snapshot").Run(t, step{Config: o{"vmid": vm.State["vmid"], "name": "before"}}).Diagnostics().Errors()
		if failed.WantContains(t, "does not exist"); lab.Faults().Hits(id) != 1 {
			t.Errorf("the change was sent %d times", lab.Faults().Hits(id))
		}
	})
}

// TestStuckContainerListLeavesGuestsAlone has a node whose list of containers times out, as it does with one stuck container.
func TestStuckContainerListLeavesGuestsAlone(t *testing.T) {
	t.Parallel()
	tier.Long(t)
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := newLab(t, pvelab.Options{})
		vm := apply(t, lab.Manage(t, "proxmox_vm"), web)
		db := o{"hostname": "db", "template": "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst", "root_volume": o{"size_gib": 1, "storage": "local-zfs"}}
		ct := apply(t, lab.Manage(t, "proxmox_container"), db)
		lab.Intercept(func(nodes http.RoundTripper) http.RoundTripper { return stuckList{nodes} })
		lab.InjectFault(t, pvelab.Fault{Method: http.MethodGet, Path: "/nodes/pve1/lxc", Times: -1, Status: 596, Text: "Connection timed out"})
		lab.Notes.Command = "first"
		lab.Restart(t)
		if said := ct.Refresh(t); len(said) != 0 || ct.State["status"] != "running" {
			t.Fatalf("the container is %s: %s", ct.State["status"], said)
		}
		lab.Restart(t)
		if failed := vm.Run(t, step{Config: web.With(t, "description", "edited")}).Diagnostics(); len(failed) != 0 {
			t.Error(failed)
		}
		apply(t, apply(t, ct, db.With(t, "description", "edited")), nil)
		apply(t, ct, db)
	})
}

// stuckList delays the list of containers for as long as PVE's proxy waits.
type stuckList struct{ nodes http.RoundTripper }

func (s stuckList) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.Method == http.MethodGet && strings.HasSuffix(req.URL.Path, "/lxc") {
		select {
		case <-time.After(oneWait):
		case <-req.Context().Done():
			return nil, req.Context().Err()
		}
	}
	return s.nodes.RoundTrip(req)
}

// TestSharedReadOutlastedByAWriteIsRenewed deletes rules that share a read of their guest. A node that is cut off holds a
// write for longer than that read serves.
func TestSharedReadOutlastedByAWriteIsRenewed(t *testing.T) {
	t.Parallel()
	tier.Long(t)
	behindBalancer(t, func(t *testing.T, lab *protocol.Lab, _ *protocol.Balancer) {
		apply(t, lab.Manage(t, "proxmox_vm"), web.With(t, "vmid", 20000))
		firewall := apply(t, lab.Manage(t, "proxmox_firewall"), firewallWith("22", "25", "53", "80", "123", "443"))
		protocol.Must(t, lab.Faults().NodeCut("pve3"))
		time.Sleep(time.Minute)
		lab.Through(t, "balancer")
		apply(t, firewall, firewallWith("22"))
		wantPorts(t, lab, "22")
	})
}

// TestRefreshKeepsRulesThatAnOutsiderLacks matters because a resource no longer counts rules as its own once they were gone.
func TestRefreshKeepsRulesThatAnOutsiderLacks(t *testing.T) {
	t.Parallel()
	tier.Long(t)
	behindBalancer(t, func(t *testing.T, lab *protocol.Lab, b *protocol.Balancer) {
		apply(t, lab.Manage(t, "proxmox_vm"), web.With(t, "vmid", 20000))
		protocol.Must(t, lab.Faults().StopCorosync("pve3"))
		time.Sleep(time.Minute)
		firewall := apply(t, lab.Manage(t, "proxmox_firewall"), firewallWith("22", "80"))
		lab.Through(t, "balancer")
		for round := range 12 {
			lab.Restart(t)
			for range round % 3 {
				b.Skip()
			}
			said := firewall.Refresh(t)
			if rules, _ := firewall.State["rules"].([]any); len(rules) != 2 {
				t.Fatalf("refresh %d leaves the rules %v: %s", round, rules, said)
			}
		}
	})
}
