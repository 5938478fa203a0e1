package remedies

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// finishesTemplate lets the creation of template 9100 time out in a task. One more run, which is planned
// while that task still runs or after it, then has to finish the template and apply the resource.
func finishesTemplate(s subject, task string, stillRuns bool, want protocol.Verb) action {
	return func(u *user) {
		held := u.lab.Hold(u.t, pvelab.TaskFault{Type: task})
		base := u.another(s, set("vmid", 9100, "timeouts.create", protocol.ShortTimeout))
		base.managed.State.Want(u.t, object{"provisioned": false})
		if !stillRuns {
			u.lab.Faults().Release(held)
		}
		later(u)
		first := base.plan()
		second := u.managed.Save(u.t, protocol.Step{Config: u.config})
		if second.Verb != want {
			u.t.Fatalf("the plan is %s, want %s: %s", second.Verb, want, second.Planning)
		}
		u.lab.Faults().Release(held)
		u.must(base.finish(first))
		u.must(second.Apply(u.t))
		isSettled(base)
		isSettled(u)
	}
}

func TestAGuestDoesNotBlockItsUnfinishedTemplate(t *testing.T) {
	t.Parallel()
	ofContainers := container
	ofContainers.config = container.config.With(t, "as_template", true).With(t, "hostname", "base").
		With(t, "mount_points.mp0", object{"storage": "local-zfs", "size_gib": 1, "path": "/data"})
	fromVM, linked := set("name", "clone", "template", 9100), set("linked_clone", true)
	fromContainer := do(omit("template"), set("clone_from", 9100, "mount_points.mp0.path", "/srv"))
	for name, test := range map[string]struct {
		clone, template subject
		prefix          string
		situation       action
		want            protocol.Verb
	}{
		"linked VM":          {vm, template, "qm", do(fromVM, linked), protocol.Create},
		"replaced VM":        {vm, template, "qm", do(replaceable, apply, fromVM), protocol.Replace},
		"reinstalled VM":     {vm, template, "qm", do(applied("reinstall", object{}), fromVM), protocol.Update},
		"container":          {container, ofContainers, "vz", fromContainer, protocol.Create},
		"linked container":   {container, ofContainers, "vz", do(fromContainer, linked), protocol.Create},
		"replaced container": {container, ofContainers, "vz", do(replaceable, apply, fromContainer, omit("mount_points"), linked), protocol.Replace},
	} {
		for _, task := range []string{test.prefix + "create", test.prefix + "template"} {
			for when, stillRuns := range map[string]bool{" during ": true, " after ": false} {
				t.Run(name+when+task, func(t *testing.T) {
					story(t, test.clone, stopped, test.situation, finishesTemplate(test.template, task, stillRuns, test.want))
				})
			}
		}
	}
}
