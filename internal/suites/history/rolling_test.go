package history

import (
	"net/http"
	"net/url"
	"slices"
	"testing"
)

// The hooks of a member, by their first argument.
const drain, uncordon = "drain", "uncordon"

// withTurnOptions adds a ready_timeout, a ready_url and hooks to some members' rolling_update. They follow
// from the history's length, which is random, so that a seed's other steps do not depend on them.
func withTurnOptions(e *editor, block object) object {
	if e.length%2 == 0 {
		block["ready_timeout"] = "3m"
	}
	if e.length%3 == 1 {
		block["ready_url"] = readyURL
	}
	if e.isVM() && e.length > 5 {
		block["before_command"], block["after_command"] = []any{"echo", drain, "{name}"}, []any{"echo", uncordon, "{name}"}
	}
	return block
}

// hookRun is a hook that has reached a guest agent.
type hookRun struct {
	address, hook string
	// after is the number of service changes before it. The fake clock may give both the same time.
	after int
}

// These troubles let After hooks of the history pass first.
const (
	killedBeforeHook troubleKind = "killed before a hook"
	killedInHook     troubleKind = "killed during a hook"
)

// hookIn returns the hook that a call starts, or "".
func hookIn(form url.Values) string {
	if words := form["command"]; len(words) > 1 && (words[1] == drain || words[1] == uncordon) {
		return words[1]
	}
	return ""
}

// troubleOfHook returns the kill that hits a call because it starts a hook, or the zero trouble.
func (n *network) troubleOfHook(req *http.Request) trouble {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, each := range n.troubles {
		if (each.Is == killedBeforeHook || each.Is == killedInHook) && each.After == len(n.hooks) && hookIn(formOf(req)) != "" {
			return each
		}
	}
	return trouble{}
}

// isDrained reports whether a member's last hook before the service change with an index is its before_command.
func (w *world) isDrained(address string, index int) bool {
	for _, each := range slices.Backward(w.hooks) {
		if each.address == address && each.after <= index {
			return each.hook == drain
		}
	}
	return false
}

// checkHooks checks that a member goes down only while it alone is drained, and that no successful
// apply leaves one drained.
func (r *run) checkHooks() {
	var members []string
	for _, address := range keys(r.plan.changes) {
		change := r.plan.changes[address]
		hasHooks := get(change.Before, "rolling_update.after_command") != nil && get(change.After, "rolling_update.after_command") != nil
		g := r.before.guestOf(change.Before)
		if hasHooks && g != nil && g.running && !r.plan.destroys(address) && r.plan.said(address).isMeantToRun() {
			members = append(members, address)
		} else {
			r.hooks = slices.DeleteFunc(r.hooks, func(each hookRun) bool { return each.address == address })
		}
	}
	if r.drifted || r.step.SilentAgent { // A member that is unavailable may go down without its hook.
		return
	}
	for _, address := range members {
		change := r.plan.changes[address]
		for i, power := range r.serviceChanges()[r.before.serviceChanges:] {
			if power.Running || power.VMID != number(change.Before, "vmid") || change.Applying.Contains("before_command of an unavailable member") {
				continue
			}
			drained := slices.DeleteFunc(slices.Clone(members), func(member string) bool { return !r.isDrained(member, r.before.serviceChanges+i) })
			if !slices.Equal(drained, []string{address}) {
				r.failGravely("a member goes down while not it alone is drained", "%s goes down, and %v are drained", address, drained)
			}
		}
		if r.plan.succeeded() && r.isDrained(address, len(r.serviceChanges())) {
			r.failGravely("a member is left drained", "%s", address)
		}
	}
}

// A rollout is killed right before each hook is sent, and while it runs.
func TestKillsDuringHooks(t *testing.T) {
	const group = `"reboot":"auto","rolling_update":{"group":"web","ready_timeout":"3m","before_command":["echo","drain","{name}"],"after_command":["echo","uncordon","{name}"]`
	admin := edit{Of: "proxmox_vm.admin", Value: `{"name":"admin","template":9000}`}
	vm := func(name string) edit {
		return edit{Of: "proxmox_vm." + name, Value: `{"name":"` + name + `","template":9000,"wait_for":"agent","reinstall":{"trigger":"1"},` + group + `}}`}
	}
	container := edit{Of: "proxmox_container.c", Value: `{"hostname":"c","root_volume":{"size_gib":1},"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst",` +
		`"reinstall":{"trigger":"1"},` + group + `,"hook_vmid":"${proxmox_vm.admin.vmid}"}}`}
	for name, test := range map[string]struct{ guests, change []edit }{
		"VMs":       {[]edit{vm("a"), vm("b")}, []edit{set("proxmox_vm.a", "reinstall.trigger", "2"), set("proxmox_vm.b", "cpu.cores", 3)}},
		"container": {[]edit{admin, container}, []edit{set("proxmox_container.c", "reinstall.trigger", "2")}},
	} {
		// rollOut returns the hooks that the troubled apply has sent, and whether it failed.
		rollOut := func(troubles ...trouble) (sent []hookRun, failed bool) {
			h := history{Version: "9.2", Storage: "local-lvm", Steps: []step{{Edits: test.guests}, {Edits: test.change, Troubles: troubles}, {}}}
			r := play(t, h, counts{}, func(w *world) (step, bool) {
				taken := len(w.history.Steps)
				if taken == 2 {
					sent, failed = slices.Clone(w.hooks), w.stale
				}
				if taken == len(h.Steps) {
					return step{}, false
				}
				return h.Steps[taken], true
			})
			if r.failure != nil {
				t.Fatal(r)
			}
			return sent, failed
		}
		hooks, _ := rollOut()
		if len(hooks) != 2*len(test.change) {
			t.Fatalf("%s: the hooks are %v, want two for each member", name, hooks)
		}
		for i, hook := range hooks {
			for kind, want := range map[troubleKind]int{killedBeforeHook: i, killedInHook: i + 1} {
				if sent, failed := rollOut(trouble{Is: kind, After: i}); !failed || len(sent) != want {
					t.Errorf("%s: %s, the %s of %s: %d hooks were sent, want %d and a failed apply", name, kind, hook.hook, hook.address, len(sent), want)
				}
			}
		}
	}
}
