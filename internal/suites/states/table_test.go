package states

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tables"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/gueststate"
)

// scenario is what a user asks for.
type scenario struct {
	name  string
	steps []gueststate.Operation
	// before has attributes of the guest's first configuration, and change those of the next. Without a change, act
	// runs instead, or else the guest is destroyed.
	before o
	change func(*world) o
	act    func(*world) protocol.Diagnostics
	// isDone reports whether the lab shows the effect.
	isDone func(*world) bool
	stops  bool
}

func changes(attributes o) func(*world) o { return func(*world) o { return attributes } }

var (
	forced   = o{"stop": o{"force": true}}
	unforced = o{"stop": o{"force": false}}
	isDown   = func(w *world) bool { return !w.isUp() }
	isGone   = func(w *world) bool { return w.listed("node") == "" }
)

var scenarios = []scenario{
	{
		name: "edit", steps: []gueststate.Operation{gueststate.Edit}, change: changes(o{"tags": []any{"new"}}),
		isDone: func(w *world) bool { return w.current("tags") == "new" },
	},
	{name: "forced restart", before: forced, steps: []gueststate.Operation{gueststate.Edit, gueststate.Reboot}, change: needsRestart, isDone: hasRestarted},
	{name: "restart", steps: []gueststate.Operation{gueststate.Edit, gueststate.Restart}, change: needsRestart, isDone: hasRestarted},
	{
		name: "migration", steps: []gueststate.Operation{gueststate.Migrate}, change: changes(o{"node": target, "allowed_nodes": nil}),
		isDone: func(w *world) bool { return w.listed("node") == target },
	},
	{
		name: "reinstall", steps: []gueststate.Operation{gueststate.Reinstall}, change: changes(o{"reinstall": o{"trigger": "2"}}),
		isDone: func(w *world) bool { return w.guest.State.At(w.t, "reinstall")["trigger"] == "2" },
	},
	{name: "forced shutdown", before: forced, steps: []gueststate.Operation{gueststate.Shutdown}, change: changes(o{"power": "stopped"}), isDone: isDown, stops: true},
	{name: "shutdown", steps: []gueststate.Operation{gueststate.Shutdown}, change: changes(o{"power": "stopped"}), isDone: isDown, stops: true},
	{name: "start", before: o{"power": "stopped"}, steps: []gueststate.Operation{gueststate.Start}, change: changes(o{"power": "running"}), isDone: (*world).isUp},
	{
		name: "HA stop", before: o{"power": nil, "stop": o{"force": true}}, steps: []gueststate.Operation{gueststate.StopByHA}, change: changes(o{"ha": o{"state": "stopped"}}),
		isDone: isDown, stops: true,
	},
	{name: "fence", steps: []gueststate.Operation{gueststate.Fence}, act: fence, isDone: isDown, stops: true},
	{name: "destroy", steps: []gueststate.Operation{gueststate.Destroy}, isDone: isGone, stops: true},
	{name: "unforced destroy", before: unforced, steps: []gueststate.Operation{gueststate.Destroy}, isDone: isGone, stops: true},
	{
		name: "reboot action", steps: []gueststate.Operation{gueststate.Reboot}, isDone: func(w *world) bool { return len(w.powerChanges()) >= 3 },
		act: func(w *world) protocol.Diagnostics {
			return w.invoke(map[guestconfig.Kind]string{vm: "proxmox_vm_power", container: "proxmox_container_power"}[w.kind], o{"vmid": vmid, "command": "reboot"})
		},
	},
	{
		name: "backup", steps: []gueststate.Operation{gueststate.Copy},
		act: func(w *world) protocol.Diagnostics {
			return w.invoke("proxmox_backup", o{"vmid": vmid, "storage": "local"})
		},
		isDone: func(w *world) bool {
			return strings.Contains(fmt.Sprint(w.do("GET", "/nodes/"+w.listed("node")+"/storage/local/content", nil)), "backup/vzdump-")
		},
	},
	{
		name: "rollback", steps: []gueststate.Operation{gueststate.Rollback}, isDone: func(w *world) bool { return w.current("cpulimit") != "1" },
		act: func(w *world) protocol.Diagnostics {
			return w.invoke("proxmox_rollback", o{"vmid": vmid, "snapshot": "earlier"})
		},
	},
}

func needsRestart(w *world) o {
	if w.kind == vm {
		return o{"cpu": o{"cores": 3}}
	}
	return o{"features": o{"nesting": false}}
}

func hasRestarted(w *world) bool {
	return w.current("cores") == "3" || w.kind == container && !strings.Contains(w.current("features"), "nesting=1")
}

func fence(w *world) protocol.Diagnostics {
	if w.kind == vm {
		return w.invoke("proxmox_fence", o{"action": "vm.stop", "node": w.listed("node"), "vmid": vmid, "timeout": "30m"})
	}
	return w.invoke("proxmox_fence", o{"action": "node.stop-guests", "node": w.listed("node"), "foreign": true, "timeout": "30m"})
}

func (w *world) invoke(action string, block o) protocol.Diagnostics {
	w.Restart(w.t)
	_, diagnostics := w.InvokeAction(w.t, action, block)
	return diagnostics
}

// locksOf returns the locks that PVE's schema has for a kind of guest.
func locksOf(t *testing.T, version int, kind guestconfig.Kind) []string {
	t.Helper()
	var lock struct{ Enum []string }
	protocol.Must(t, json.Unmarshal(tables.Declared(t, version, "PUT /nodes/{node}/"+string(kind)+"/{vmid}/config")["lock"], &lock))
	if len(lock.Enum) == 0 {
		t.Fatalf("the schema of PVE %d has no locks for a %s", version, kind)
	}
	return lock.Enum
}

func TestTableHasEveryLockOfTheSchema(t *testing.T) {
	t.Parallel()
	for _, version := range []int{8, 9} {
		for _, kind := range []guestconfig.Kind{vm, container} {
			for _, lock := range locksOf(t, version, kind) {
				if row := gueststate.RowOf(gueststate.Lock, lock); !slices.Contains(row.Values, lock) || !row.AppliesTo(kind) {
					t.Errorf("the table lacks the lock %q, which a %s has in PVE %d", lock, kind, version)
				}
			}
		}
	}
}

// trial is one scenario in one state. If isLate is set, the state begins between the plan and its apply.
type trial struct {
	scenario
	situation situation
	row       gueststate.Row
	value     string
	kind      guestconfig.Kind
	isLate    bool
}

// TestEveryOperationInEveryState runs each scenario in the first state of each row, and the restart in the
// others. With -short, it runs a fixed sample.
func TestEveryOperationInEveryState(t *testing.T) {
	t.Parallel()
	const shortShare = 23
	for i, each := range trials(t) {
		if testing.Short() && i%shortShare != 0 {
			continue
		}
		t.Run(fmt.Sprintf("%s/%s/%s/late=%t", each.kind, each.situation.name, each.name, each.isLate), func(t *testing.T) {
			t.Parallel()
			more := o{}
			if each.isInHA() {
				more["ha"] = o{}
			}
			if each.name == "rollback" || strings.HasPrefix(each.situation.name, "snapshot") {
				more["storage"] = "local-zfs"
			}
			maps.Copy(more, each.before)
			inWorld(t, each.kind, more, each.run)
		})
	}
}

func trials(t *testing.T) (all []trial) {
	t.Helper()
	for _, kind := range []guestconfig.Kind{vm, container} {
		locks := locksOf(t, 9, kind)
		for _, row := range gueststate.Rows() {
			isFirst := true
			for _, value := range row.Values {
				if !row.AppliesTo(kind) || row.Source == gueststate.Lock && !slices.Contains(locks, value) {
					continue
				}
				for _, s := range situationsOf(row, value) {
					all = append(all, trial{situation: s, row: row, value: value, kind: kind}.withScenarios(isFirst)...)
				}
				isFirst = isFirst && slices.Contains(notInLab, value)
			}
		}
	}
	return all
}

func (tr trial) withScenarios(all bool) (trials []trial) {
	for _, tr.scenario = range scenarios {
		if !all && tr.name != "restart" || !tr.isPossible() {
			continue
		}
		tr.isLate = false
		trials = append(trials, tr)
		// A plan that saw the guest on its node and running is outdated by the other states.
		if tr.isLate = true; all && tr.act == nil && !tr.situation.isOffline && tr.verdict() > gueststate.Wait {
			trials = append(trials, tr)
		}
	}
	return trials
}

func (tr trial) isInHA() bool {
	return (tr.row.Source != gueststate.Lock && tr.row.Source != gueststate.QEMU) || tr.name == "HA stop"
}

func (tr trial) isPossible() bool {
	needsRunning := tr.row.Source == gueststate.QEMU || slices.Contains([]string{gueststate.Hibernated, "started", "request_stop", "error", "migrate"}, tr.value)
	switch {
	case tr.name == "start":
		return !needsRunning
	case tr.name == "shutdown" && tr.kind == vm && tr.isInHA():
		return false // HA forces every shutdown of a VM.
	case tr.name == "HA stop":
		return tr.value != gueststate.Hibernated && tr.row.Source != gueststate.QEMU
	case tr.name == "reboot action" && tr.situation.stops, tr.name == "reboot action" && tr.value == "migrate" && tr.kind == container:
		return false // The guest is down.
	case slices.Contains([]string{"reinstall", "migration", "rollback"}, tr.name) && strings.HasPrefix(tr.situation.name, "snapshot"),
		tr.name == "rollback" && tr.kind == vm && tr.row.Source == gueststate.HA && tr.value == "migrate":
		return false // The snapshot on ZFS rules it out.
	case tr.name == "migration" && tr.situation.isOffline:
		return false // So does the node.
	}
	return tr.act == nil || !tr.situation.isOffline
}

// verdict returns what the table says.
func (tr trial) verdict() gueststate.Verdict {
	found := gueststate.Found{Kind: tr.kind, IsUp: tr.name != "start" && tr.value != gueststate.Hibernated || tr.row.Source == gueststate.QEMU}
	*map[gueststate.Source]*string{
		gueststate.Lock: &found.Lock, gueststate.HA: &found.HA, gueststate.Disarm: &found.Disarm, gueststate.QEMU: &found.QEMU, gueststate.Maintenance: &found.TargetInMaintenance,
	}[tr.row.Source] = tr.value
	steps := gueststate.Steps{Operations: tr.steps, MayForce: slices.Contains([]string{"forced restart", "forced shutdown", "reinstall", "destroy"}, tr.name)}
	if tr.name == "restart" && tr.kind == vm {
		steps.Operations = []gueststate.Operation{gueststate.Edit, gueststate.Reboot}
	}
	verdict := found.Judge(steps).Verdict
	if verdict == gueststate.Wait && tr.situation.isStale || tr.situation.isOffline {
		return gueststate.Refuse
	}
	return verdict
}

func (tr trial) run(w *world) {
	t := w.t
	if tr.name == "rollback" {
		w.do("POST", w.path("snapshot"), params{"snapname": "earlier"})
		w.do("PUT", w.path("config"), params{"cpulimit": "1"})
	}
	step := protocol.Step{}
	if tr.change != nil {
		w.set(tr.change(w))
		step.Config = w.config
	}
	attempt := func() protocol.Diagnostics {
		if tr.act != nil {
			return tr.act(w)
		}
		return w.guest.Run(t, step).Diagnostics()
	}
	first := attempt
	if tr.isLate {
		w.Restart(t)
		saved := w.guest.Save(t, step)
		first = func() protocol.Diagnostics { w.Restart(t); return saved.Apply(t) }
	}

	tr.situation.enter(w)
	began, powerChanges, digest := time.Now(), len(w.powerChanges()), ""
	if !tr.situation.isOffline {
		digest = w.current("digest")
	}
	said := first()
	if waited := time.Since(began); waited > 150*time.Second+30*time.Second*time.Duration(len(w.powerChanges())-powerChanges) {
		t.Errorf("it has waited for %s, which is a timeout", waited)
	}

	verdict, failed := tr.verdict(), len(said.Errors()) > 0
	isPlanned := verdict == gueststate.Pending && !tr.isLate && tr.act == nil
	switch {
	case failed != (verdict > gueststate.Wait && !isPlanned):
		t.Fatalf("the table's verdict is %d, and the result is: %s", verdict, said)
	case verdict > gueststate.Wait:
		if len(w.powerChanges()) != powerChanges && !tr.situation.isOffline {
			t.Fatalf("the guest was stopped or started: %s", said)
		}
		if failed && digest != "" && !tr.situation.isStale && tr.row.Verdict(tr.kind, gueststate.Edit) != gueststate.Wait && w.current("digest") != digest {
			t.Errorf("the guest was changed before the refusal: %s", said)
		}
		if failed {
			said = said.Errors()
		}
		w.follow(said)
		if again := attempt(); len(again.Errors()) > 0 {
			t.Fatalf("the advice is no way out: %s\nthen: %s", said, again)
		}
	}
	tr.judgeResult(w, said, step)
}

func (tr trial) judgeResult(w *world, said protocol.Diagnostics, step protocol.Step) {
	t := w.t
	time.Sleep(2 * lasts) // Whatever HA was about to do is done.
	if !tr.isDone(w) {
		t.Errorf("the lab does not show the effect: %s", said)
	}
	if !w.isUp() && !tr.stops && !tr.situation.stops {
		t.Errorf("the guest is left down: %s", said)
	}
	if step.Config != nil {
		w.guest.WantSettled(t, step)
	}
	if tr.verdict() != gueststate.Undone {
		return
	}
	if !said.Contains("once it is armed") && !said.Contains("HA will start it") {
		t.Errorf("nothing warns that HA undoes it: %s", said)
	}
	w.do("POST", "/cluster/ha/status/arm-ha", nil)
	if time.Sleep(2 * round); tr.isDone(w) {
		t.Error("HA has not undone it")
	}
}
