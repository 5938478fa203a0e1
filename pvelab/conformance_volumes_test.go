package pvelab

import (
	"fmt"
	"net/http"
	"slices"
)

// Unrecorded steps and known deviations of the topics on a new boot disk, other guests' volumes,
// and what is deleted with a guest.
func init() {
	floors["9.2"] += 1458 // Includes v8.
	floors["8.4"] += 1423
	merge("v1", map[int][]step{
		1:   {earlierACL},
		110: {hashOrder("scsi0")},
		115: {onlyIn("9.2", hashOrder("description", "scsi6")), onlyIn("8.4", hashOrder("scsi6"))},
		131: {onlyIn("9.2", hashOrder("scsi0")), onlyIn("8.4", hashOrder("description"))},
		137: {hashOrder()},
	})
	merge("v2", map[int][]step{1: {earlierACL, onlyIn("9.2", hashOrder("mp0"))}})
	merge("v4", map[int][]step{1: {earlierACL}, 71: {onlyIn("8.4", broadcastNow)}})
	const tools = "the output of fsck, rsync and LXC depends on the host"
	const processors = "a container without a limit has the recorder's two processors"
	deviations = append(deviations,
		deviation{topic: "v1", numbers: []int{129, 130, 132, 133}, why: "the lab reads no images, so it has no damaged ones"},
		deviation{"8.4", "v1", []int{241, 260}, "the recorded node lacked a Perl package"},
		deviation{"9.2", "v2", []int{431}, "it names unused volumes in the order of a hash"},
		deviation{"9.2", "v4", []int{170}, processors},
		deviation{"8.4", "v4", []int{157}, processors},
		deviation{topic: "v2", numbers: []int{249}, why: "the lab's QEMU counts no reads and writes"},
		deviation{topic: "v2", numbers: []int{384, 393, 401, 421}, why: tools},
	)
}

// onlyIn restricts a step to one version's recording.
func onlyIn(version string, s step) step {
	return func(r *replay) {
		if r.lab.opts.Version == version {
			s(r)
		}
	}
}

// hashOrder makes the lab process a call's keys in the recorded node's hash order.
func hashOrder(first ...string) step {
	return func(r *replay) { r.lab.locked(func() { r.lab.firstKeys = first }) }
}

// earlierACL replaces the lab's ACL entries with those of a user that existed on the recorded node
// before the topic started.
func earlierACL(r *replay) {
	i := slices.IndexFunc(r.topic.exchanges, func(e *exchange) bool { return e.Method == http.MethodGet && e.apiPath() == "/access/acl" })
	if i < 0 {
		return
	}
	const id = "terraform@pve"
	lines, _ := r.topic.exchanges[i].Body.(map[string]any)["data"].([]any)
	r.lab.locked(func() {
		access := r.lab.access
		access.acl = nil
		access.users[id] = &user{id: id, enabled: true, tokens: map[string]*token{"provider": {privsep: true}}}
		for _, line := range lines {
			field := func(name string) string { return fmt.Sprint(line.(map[string]any)[name]) }
			if field("ugid") != id && field("ugid") != id+"!provider" {
				continue
			}
			if access.roles[field("roleid")] == nil {
				access.roles[field("roleid")] = &role{}
			}
			access.acl = append(access.acl, aclEntry{
				path: field("path"), kind: field("type"), id: field("ugid"), role: field("roleid"), propagate: field("propagate") == "1",
			})
		}
	})
}
