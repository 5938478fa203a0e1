package sweep

import (
	"cmp"
	"regexp"
	"strconv"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

// advice is a message about a difference that the provider may not end by itself. It has to show in every plan, and its
// remedy has to lead to the fresh guest. No other warning excuses a difference.
type advice struct {
	text *regexp.Regexp
	// isDue reports whether the operation gives a reason for the message.
	isDue func(w *world) bool
	// follow does what the message says, and returns the configuration to apply next. match has the groups of text.
	follow func(w *world, config o, match []string) o
}

func switchesPower(w *world) bool { return w.edited["power"] != w.reverted["power"] }

var advices = []advice{
	{ // The creation was killed, so the state lacks the guest.
		text:   regexp.MustCompile(`(?s)ERROR.*import`),
		isDue:  func(w *world) bool { return w.creates && w.resource.State == nil },
		follow: func(w *world, config o, _ []string) o { w.adopt(); return config },
	},
	{ // HA has failed to stop the guest as the user asked, and leaving its error state would stop it unasked after a revert.
		text:  regexp.MustCompile(`To clear the error`),
		isDue: switchesPower,
		follow: func(w *world, config o, _ []string) o {
			path := "/cluster/ha/resources/" + w.list("/cluster/ha/resources", nil)[0]["sid"]
			wanted := "started"
			if config["power"] == "stopped" {
				wanted = "stopped"
			}
			for _, state := range []string{"disabled", wanted} {
				w.do("PUT", path, params{"state": state})
				w.settle()
			}
			return config
		},
	},
	{ // A guest that was stopped or started as the user asked is not switched back unasked.
		text:   regexp.MustCompile(`Set enforce_power = true`),
		isDue:  switchesPower,
		follow: func(w *world, config o, _ []string) o { return config.With(w.t, "enforce_power", true) },
	},
	{ // The node has finished a reinstall after a kill, and the revert does not erase the new system unasked.
		text:  regexp.MustCompile(`give reinstall.trigger a new value`),
		isDue: func(w *world) bool { return w.rebuild.isPastReturn },
		follow: func(w *world, config o, _ []string) o {
			w.wantRebuiltOnce("the revert")
			return config.With(w.t, "reinstall.trigger", "again")
		},
	},
	{ // The update has ended without the proof that the guest works without the volume, or that its copy is intact.
		text: regexp.MustCompile(`If nothing needs its data, remove (unused\d+)`),
		isDue: func(w *world) bool {
			slot := cmp.Or(w.otherSlotOf(w.dataSlot), w.dataSlot)
			return len(w.deletes) > 0 || w.to[w.disk(slot)+".storage"] != nil
		},
		follow: func(w *world, config o, match []string) o {
			w.do("PUT", w.look().path+"/config", params{"delete": match[1]})
			return config
		},
	},
}

// converge applies a configuration, and follows each advice at most once. It returns the last apply and the next plan.
func (w *world) converge(what string, config o) (run, next *protocol.Saved) {
	applyAndPlan := func() {
		run = w.apply(what, config)
		if next = run; len(run.Diagnostics().Errors()) == 0 && (run.Verb != protocol.NoOp || len(run.Planning) > 0) {
			next = w.plan(config)
		}
	}
	applyAndPlan()
	for _, a := range advices {
		if match := a.text.FindStringSubmatch(next.Diagnostics().String()); match != nil && a.isDue(w) {
			w.wantUnharmed(w.look())
			config = a.follow(w, config, match)
			applyAndPlan()
		}
	}
	return run, next
}

// adopt imports the guest.
func (w *world) adopt() {
	w.NextRun(w.t)
	imported, said := w.Import(w.t, "proxmox_"+w.kind.name, strconv.Itoa(vmid), nil)
	if imported == nil {
		w.fail("the advised import fails", "%s", said)
	}
	w.resource = imported
}
