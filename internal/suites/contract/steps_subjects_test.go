package contract

import (
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// sequence is a resource with the updates that [TestLaterStepFails] tries.
type sequence struct {
	*subject
	changes []o
	// several names the operations that need more than one write, so that none goes untested unnoticed.
	several string
	// undoes is set if a failed create or update restores the cluster itself.
	undoes bool
	// again are the words with which a failed apply says that it has to be repeated, and replace those with which a
	// refresh asks for -replace.
	again, replace string
	// byHand removes what an apply says that it cannot remove, or starts what it has left stopped.
	byHand setup
	// secret returns what no API call shows.
	secret func(*protocol.Lab) string
	// reset restores what the resource cannot, before each failure.
	reset setup
}

// sequences returns each resource that writes to PVE, except guests, node networks and SDN, whose own tests let their steps fail.
func sequences(t *testing.T) []*sequence {
	f := newFiles(t)
	subjects := slices.Concat(otherSubjects(f), objectSubjects(t))
	with := func(name string, changed o) *subject {
		s := subjects[slices.IndexFunc(subjects, func(s *subject) bool { return s.name() == name })]
		return s.as(s.variant, changed)
	}
	const notRestored, partly = "could not be restored", "partly in effect"
	drop, accept := o{"direction": "in", "action": "DROP", "source": "+bad"}, o{"direction": "in", "action": "ACCEPT", "source": "office"}
	plainRules := []any{o{"direction": "in", "action": "DROP", "source": "192.0.2.9"}, o{"direction": "in", "action": "ACCEPT"}}
	names := o{"rules": []any{drop}, "ip_sets": o{"bad": []any{"192.0.2.1"}}, "aliases": o{"old": "192.0.2.3"}, "comments": o{"old": "Old"}, "options": o{"policy_in": "ACCEPT"}}
	moreNames := o{
		"rules": []any{accept, drop}, "aliases": o{"office": "192.0.2.4"}, "ip_sets": o{"bad": []any{"192.0.2.2"}, "new": []any{"192.0.2.5"}},
		"comments": o{"+new": "New"}, "options": o{"policy_in": "ACCEPT", "policy_out": "ACCEPT"},
	}
	erasure := with("ceph_pool", o{"erasure_coding": o{"k": 2, "m": 1}, "size": 5, "min_size": 2})
	erasure.variant = "erasure"
	fence := with("fence_action", o{"action": "node.stop-guests", "node": "pve2", "vmid": nil, "nics": nil, "refence": true})
	fence.prepare = all(
		post("/nodes/pve2/qemu", "vmid=110"), post("/nodes/pve2/qemu/110/status/start"), post("/nodes/pve2/qemu", "vmid=111"), post("/nodes/pve2/qemu/111/status/start"),
	)

	found := []*sequence{
		{subject: with("certificate", nil), several: "create update0 destroy", undoes: true, again: notRestored},
		{subject: with("certificate+uploaded", nil), changes: []o{}},
		{
			subject: with("node_settings", o{"hosts": nil}), several: "create update0", undoes: true, again: notRestored,
			changes: []o{{"timezone": "Asia/Tokyo", "hosts": []any{"192.0.2.10 nas"}, "options": o{"description": "The second"}}},
			reset:   all(call(http.MethodPut, "/nodes/pve1/time", "timezone=Etc/UTC"), call(http.MethodPut, "/nodes/pve1/dns", "search=lab.invalid", "dns1=192.0.2.53")),
		},
		{subject: with("user", nil), several: "update0", secret: passwordOfAnn, changes: []o{{"password_wo": "Other12345!", "password_wo_version": 2, "comment": "Other"}}},
		{subject: with("ceph_pool", o{"size": 5, "min_size": 2}), several: "create update0", changes: []o{{"size": 3, "min_size": 1, "pg_num": 8, "pg_num_min": 4}}},
		{
			subject: with("ceph_fs", nil), several: "create update0 destroy",
			byHand: all(post("/nodes/pve1/ceph/start", "service=mds.one"), post("/nodes/pve2/ceph/start", "service=mds.two")),
			reset:  func(testing.TB, *protocol.Lab) { time.Sleep(serverStartInterval) }, // The started servers also join Ceph.
		},
		{subject: erasure, several: "create update0 destroy", replace: "-replace", changes: []o{{"size": 3, "min_size": 1, "target_size_gib": 2}}},
		{subject: with("firewall", names), several: "create update0 destroy", undoes: true, again: partly, changes: []o{moreNames}},
		{subject: with("firewall+cluster", names), several: "create update0 destroy", undoes: true, again: partly, changes: []o{moreNames}},
		{
			subject: with("firewall+group", o{"rules": plainRules[:1]}), several: "create update0 destroy", undoes: true, again: partly,
			changes: []o{{"rules": plainRules, "comment": "Web"}}, byHand: call(http.MethodDelete, "/cluster/firewall/groups/web"),
		},
		{subject: with("realm_sync", nil), several: "create update0 update1"}, // The others are the dry runs of the plans.
		{subject: with("image", o{"url": nil, "source_file": filepath.Join(f.dir, "one.iso")})},
		{subject: with("seed_iso", nil), changes: []o{{"hostname": "other"}}},
		{subject: with("snapshot", nil), changes: []o{{"description": "Other"}}},
		{subject: with("volume", o{"node": "pve1"}), several: "create update0 destroy", again: "the next apply takes it over", changes: []o{{"name": "other", "node": "pve2"}}},
		{subject: fence, several: "create destroy"},
	}
	for _, course := range objecttest.Courses {
		kind := strings.TrimPrefix(course.Kind, "proxmox_")
		i := slices.IndexFunc(found, func(s *sequence) bool { return s.name() == kind })
		if i < 0 && kind != "network_interface" && !strings.HasPrefix(kind, "sdn_") {
			i, found = len(found), append(found, &sequence{subject: with(kind, nil)})
		}
		if i >= 0 && found[i].changes == nil {
			found[i].changes = append([]o{}, course.Changes()...)
		}
	}
	return found
}

func passwordOfAnn(lab *protocol.Lab) string {
	for _, password := range []string{"Test12345!", "Other12345!"} {
		if _, err := lab.Do(http.MethodPost, "/access/ticket", map[string]string{"username": "ann@pve", "password": password}); err == nil {
			return password
		}
	}
	return ""
}
