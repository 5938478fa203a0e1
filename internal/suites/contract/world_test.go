package contract

import (
	"context"
	"fmt"
	"maps"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"

	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/predictions"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// driver plans and applies one resource: over the protocol, or with a real CLI.
type driver interface {
	run(t testing.TB, step protocol.Step) *protocol.Saved
	// planAgain plans the step's configuration, with all values known.
	planAgain(t testing.TB, step protocol.Step) *protocol.Saved
	// elsewhere applies a configuration with a copy of the state, so that only PVE changes.
	elsewhere(t testing.TB, config o) *protocol.Saved
	taint(t testing.TB)
}

// harness is the [driver] that speaks the protocol.
type harness struct {
	lab *protocol.Lab
	*protocol.Resource
	isGuest bool
}

// run also has the lab judge what the plans predict of a guest.
func (h *harness) run(t testing.TB, step protocol.Step) *protocol.Saved {
	if !h.isGuest {
		return h.Run(t, step)
	}
	recorder, start := &predictions.Recorder{}, predictions.Before(t, h.lab.Lab)
	saved := h.Run(inContext{t, recorder.Within(t.Context())}, step)
	vmid, exists := h.State["vmid"].(float64)
	if !exists || saved.Verb == protocol.NoOp || len(saved.Diagnostics().Errors()) != 0 || h.State["provisioned"] == false {
		return saved
	}
	for _, fault := range recorder.Judge(start.Outcome(t, int(vmid)), predictedParts) {
		t.Error(fault)
	}
	return saved
}

// predictedParts counts the known and unknown parts of the predictions that were judged.
var predictedParts = &predictions.Tally{}

// inContext is a test whose calls of the provider have another context.
type inContext struct {
	testing.TB
	ctx context.Context
}

func (t inContext) Context() context.Context { return t.ctx }

func (h *harness) planAgain(t testing.TB, step protocol.Step) *protocol.Saved {
	h.lab.Restart(t)
	unsaved := *h.Resource
	return unsaved.Save(t, protocol.Step{Config: step.Config, Ignore: step.Ignore})
}

func (h *harness) elsewhere(t testing.TB, config o) *protocol.Saved {
	other := *h.Resource
	return other.Run(t, protocol.Step{Config: config})
}

func (h *harness) taint(testing.TB) { h.Tainted = true }

// world is a lab with one resource under test.
type world struct {
	driver
	subject *subject
	lab     *protocol.Lab
	schema  []*tfprotov6.SchemaAttribute
	// facts is what PVE had after the last round.
	facts facts
	// seen is the object as an import read it, or nil if it has not been read since it changed.
	seen settings
}

// stand is where cases run: a provider, and the driver for each new lab.
type stand struct {
	server *protocol.Server
	drive  func(t *testing.T, lab *protocol.Lab, kind string) driver
}

func overProtocol(t *testing.T, lab *protocol.Lab, kind string) driver {
	return &harness{lab, lab.Manage(t, kind), slices.Contains([]string{"proxmox_vm", "proxmox_template", "proxmox_container"}, kind)}
}

// labSpeed lets most tasks end before the provider first polls. A faster lab spends more time in its own loops.
const labSpeed = 400

// worldBlock is the provider's configuration.
var worldBlock = o{
	"vmid_range": o{"first": 20000, "last": 20099}, "template_range": o{"first": 9100, "last": 9199},
	"defaults": o{"node": "pve1", "bridge": "vmbr0", "on_ssh_key_removal": "warn"}, "fence_scope": o{"vmids": []any{110, 111}, "nodes": []any{"pve2", "pve3"}},
}

func (s stand) newWorld(t *testing.T, in *subject, prepare ...setup) *world {
	lab := s.server.StartLab(t, pvelab.Options{Speed: labSpeed, Version: in.version}, "full", worldBlock)
	labtest.MakeVLANAware(t, lab.Lab)
	if in.root {
		lab.LoginAsRoot(t)
	}
	if in.prepare != nil {
		in.prepare(t, lab)
	}
	all(prepare...)(t, lab)
	return &world{
		driver: s.drive(t, lab, in.resource()), subject: in, lab: lab,
		schema: lab.Schemas.ResourceSchemas[in.resource()].Block.Attributes, facts: readFacts(t, lab, in.reads),
	}
}

// play runs a step and collects what there is to judge. With watch, the object is imported before
// and after.
func (w *world) play(t testing.TB, step protocol.Step, watch bool) *round {
	r := &round{}
	if watch {
		r.seenBefore = w.see(t)
	}
	twice := w.planTwice(t, step)
	r.Saved = w.run(t, step)
	judgePlannedTwice(t, r.Saved, twice)
	r.changed = w.look(t)
	if r.refusal() != "" {
		return r
	}
	r.next = w.planAgain(t, step)
	r.before, r.planned, r.final = settingsOf(w.schema, r.Before), settingsOf(w.schema, r.After), settingsOf(w.schema, r.next.Before)
	if watch && r.Verb == protocol.Update {
		r.seenAfter = w.see(t)
	}
	return r
}

// look returns what has changed in PVE since the last look.
func (w *world) look(t testing.TB) []difference {
	before := w.facts
	if w.facts = readFacts(t, w.lab, w.subject.reads); !maps.Equal(w.facts, before) {
		w.seen = nil
	}
	return w.facts.since(before)
}

// see imports the object, or returns nil if that is not possible.
func (w *world) see(t testing.TB) settings {
	h, isHarness := w.driver.(*harness)
	if w.seen != nil || !isHarness || w.subject.factsPerSetting != 0 || w.subject.storesNothing || h.State == nil {
		return w.seen
	}
	imported, diagnostics := w.lab.Import(t, w.subject.resource(), "", h.Identity(t))
	if imported == nil || imported.State == nil {
		t.Errorf("the object cannot be imported: %s", diagnostics)
		return nil
	}
	w.seen = settingsOf(w.schema, imported.State)
	return w.seen
}

// recorder collects the errors of one case instead of failing the test.
type recorder struct {
	testing.TB
	faults []string
}

func (r *recorder) Helper()                        {}
func (r *recorder) Error(args ...any)              { r.faults = append(r.faults, fmt.Sprint(args...)) }
func (r *recorder) Errorf(text string, all ...any) { r.Error(fmt.Sprintf(text, all...)) }

// record runs a case and returns its faults: those that it returns, reports or panics with.
func record(t *testing.T, run func(t testing.TB) []string) (faults []string) {
	r := &recorder{TB: t}
	defer func() {
		if cause := recover(); cause != nil {
			r.faults = append(r.faults, fmt.Sprintf("panic: %v\n%s", cause, debug.Stack()))
			faults = r.faults
		}
	}()
	faults = run(r)
	if len(r.faults) != 0 {
		return r.faults // The CLI would have stopped here, so the rest follows from it.
	}
	return faults
}

// verdict is the result of one case.
type verdict struct {
	name   string
	faults []string
	// round is nil if the case did not get that far.
	round *round
}

// try runs the cases of an attribute. They share a resource as long as none fails.
func (s stand) try(t *testing.T, a *attribute, cases []change) (verdicts []verdict) {
	var w *world
	now, edits := noResource, 0
	for _, c := range cases {
		v := verdict{name: a.name() + "/" + c.name}
		applies := true
		v.faults = record(t, func(rec testing.TB) []string {
			if c.from == withNull && now == 0 {
				c.from = 0 // The null element was refused.
			}
			if w == nil || now != c.from {
				w, now = s.newWorld(t, a.subject, a.prepare...), c.from
				if problem := w.reach(rec, a, c.from, edits); problem != "" {
					w = nil
					return []string{"the first configuration fails: " + problem}
				}
			}
			if c.how == drifted {
				if applies = w.drift(rec, a, c, edits); !applies {
					return nil
				}
			}
			if c.how == ignored || c.how == drifted {
				edits++
			}
			v.round = w.play(rec, a.step(rec, c, edits), !c.keepsValue() && (c.how == plainly || c.how == unknown))
			return v.round.judge(a, c)
		})
		switch {
		case v.round != nil && v.round.refusal() != "" && len(v.round.changed) == 0:
		case len(v.faults) != 0:
			w = nil
		case c.how != ignored:
			now = c.to
		}
		if applies {
			verdicts = append(verdicts, v)
		}
	}
	return verdicts
}

// reach creates the resource at a stage, and returns why that failed.
func (w *world) reach(t testing.TB, a *attribute, to stage, edits int) string {
	if to == noResource {
		return ""
	}
	create := func(config o) string {
		return (&round{Saved: w.run(t, protocol.Step{Config: a.unrelated().apply(t, config, edits)})}).refusal()
	}
	problem := ""
	for _, earlier := range a.subject.history {
		config := a.at(t, to)
		for path, value := range earlier {
			config = config.With(t, path, value)
		}
		problem += create(config)
	}
	if refusal := create(a.at(t, to)); refusal != "" && to < 0 {
		// Some attributes are needed only at creation.
		problem += create(a.at(t, 0)) + create(a.at(t, to))
	} else {
		problem += refusal
	}
	w.look(t)
	return problem
}

// drift changes the attribute in PVE, and reports whether PVE stores it and can change it in place.
func (w *world) drift(t testing.TB, a *attribute, c change, edits int) bool {
	if strings.HasSuffix(w.subject.name(), "+pending") {
		time.Sleep(time.Second) // The records of two updates with pending changes differ by their second.
	}
	other := w.elsewhere(t, a.unrelated().apply(t, a.at(t, c.to), edits))
	changed := w.look(t)
	// A seed is written anew under another name, which nobody does in PVE.
	isSeed := slices.ContainsFunc(changed, func(each difference) bool {
		return strings.Contains(each.key, "/content/") && strings.Contains(each.key, ":iso/")
	})
	return len(changed) != 0 && !isSeed && other.Verb == protocol.Update && len(other.Diagnostics().Errors()) == 0
}
