package remedies

import (
	"net/http"
	"strings"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

// The actions of this file change what surrounds a resource: the provider block, the cluster and other resources.

// provide is [set] for the provider block with which the lab was started.
func provide(pairs ...any) action {
	return func(u *user) {
		block := &user{t: u.t, config: u.lab.Block()}
		set(pairs...)(block)
		u.must(u.lab.Configure(u.t, block.config))
	}
}

func post(path string, with params) action { return inPVE(http.MethodPost, path, with) }

func unmanagedVM(with params) action { return post("/nodes/pve1/qemu", with) }

// freed is pvesm free.
func freed(volid string) action {
	storage, _, _ := strings.Cut(volid, ":")
	return inPVE(http.MethodDelete, "/nodes/pve1/storage/"+storage+"/content/"+volid, nil)
}

// allocated is pvesm alloc on local-lvm.
func allocated(node, name string) action {
	return post("/nodes/"+node+"/storage/local-lvm/content", params{"vmid": 20000, "filename": name, "size": "4M"})
}

func importIsTold(id, words string) action {
	return func(u *user) {
		u.lab.Restart(u.t)
		_, said := u.lab.Import(u.t, u.resource, id, nil)
		said.Errors().WantContains(u.t, words)
	}
}

// turnsTo leaves the resource as it is, and goes on with a new one.
func turnsTo(s subject) action { return func(u *user) { u.subject = s; loseState(u) } }

// another returns a second resource in the same lab, after the actions and an apply.
func (u *user) another(s subject, actions ...action) *user {
	other := &user{t: u.t, subject: s, lab: u.lab, managed: u.lab.Manage(u.t, s.resource)}
	do(do(actions...), apply)(other)
	return other
}

// planAfter plans the resource in the same run as one that it depends on.
func (u *user) planAfter(first *user) *protocol.Saved {
	u.must(first.plan().Planning)
	step := u.next
	step.Config = u.config
	return u.managed.Save(u.t, step)
}

// ends checks that one more apply leads to an empty plan.
var ends = do(apply, isSettled)

// createFirst is the first half of a replacement with create_before_destroy.
func createFirst(u *user) {
	u.next.CreateFirst = true
	saved := u.plan()
	u.must(saved.Planning)
	u.lab.Restart(u.t)
	saved.ApplyChange(u.t, u.config)
	u.must(saved.Applying)
}

func destroyDeposed(u *user) { u.must(u.managed.Deposed.Apply(u.t, nil)) }
