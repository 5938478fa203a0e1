package history

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/cryptotest"
	"testing/synctest"
	"time"

	"github.com/hashicorp/terraform-plugin-log/tflogtest"

	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/predictions"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

const (
	firstVMID, lastVMID = 20000, 20999
	// namesake is an unmanaged VM with the name of a managed one, and a copy of a marker.
	namesake = firstVMID
	// password is the value of every write-only attribute.
	password = "never-print-this-password"
)

// storages has one storage of each type.
var storages = []string{"local-lvm", "local-zfs", "shared-nfs", "local-dir", "local-btrfs", "local-thick", "ceph"}

// world is a lab and a workspace, as far as a history has come.
type world struct {
	// bootedWith has [guest.booted] for each of the lab's power changes.
	bootedWith []string

	t       *reporter
	history history
	lab     *pvelab.Lab
	// transport reaches the lab without troubles.
	transport http.RoundTripper
	tokens    [2]struct{ id, secret string }
	// directory contains the temporary directories of the machines that run Terraform.
	directory string
	log       lockedBuffer
	counts    counts

	config configuration
	state  state
	// now is the lab after the last change.
	now *truth
	// stale is set while the state may be outdated: from an operator's act or a failed apply to the
	// next refresh.
	stale bool
	// isDisturbed is set from the first act, trouble, silent agent or failed apply on.
	isDisturbed bool
	// toReplace is the address that an error has advised to replace, and toKeep one that must be updated first.
	toReplace, toKeep string
	// postponed has the edits that an error has advised to leave for a later apply.
	postponed []edit
	// added counts the disks that operators added.
	added int
	// operatorsDisks has those disks.
	operatorsDisks []int
	// isEnding is set once the steps are over.
	isEnding bool
	// missed has the acts that failed and the troubles that did not occur.
	missed []string
	// runs counts the calls of [world.take].
	runs     int
	refusals []forecastRun
	// met has the excuses whose situations have occurred.
	met []excuse
	memory
}

// memory is what the judge remembers from one run to the next.
type memory struct {
	// unmanaged has the configurations of the unmanaged guests.
	unmanaged map[int]map[string]string
	// forgotten has the uids of the guests whose creation was killed, or whose error named them. No state has them.
	forgotten map[string]bool
	// given has the disks whose deletion a plan showed, and an apply may not have finished.
	given map[int]approval
	// inForce has the [circumstances.inForce] of each resource, and consent the disks that its blocks give up.
	inForce map[string][]object
	// triggers has the [circumstances.triggers] of each guest, by its uid.
	triggers map[string][]string
	consent  map[int]bool
	// displaced has, for each disk that an apply has swapped in, the disk that it has left unused.
	displaced map[int]displacedDisk
	// wayBack has, by uid, the old system disk of each VM whose new one has not been ready.
	wayBack map[string]int
	// additions has, by uid, the paths of the settings that updates have added since an operator's last act.
	additions map[string][]string
	// replaced has, by uid and path, the guest from before an update added the line for that path.
	replaced map[[2]string]*guest
	// origins has, by uid, what the revert of a failed update has to bring back.
	origins map[string]*origin
	// claimsOf has the [circumstances.claims] by uid.
	claimsOf map[string]map[string]bool
	// abandoned has the names of the snapshots of the guests that operators have deleted.
	abandoned map[string]bool
	// accounted has the unreferenced volumes that operators left, a warning named, or the manual excuses.
	accounted map[place]bool
	// excusable has the documented limit under which a volume was left, should it stay.
	excusable map[place]excuse
	// restored has the volumes that operators have restored from backups, or added as twins.
	restored map[place]bool
	// freed has the last deleted volume of each VMID.
	freed map[int]pvelab.Volume
	// snapshots has the contents that each snapshot saved.
	snapshots map[snapshotKey][]pvelab.Volume
	// outlived has, by name, the contents that snapshots saved inside volumes before operators deleted their VM.
	outlived map[string][]pvelab.Volume
	// failedDestroys has the uids of the guests whose destroy has failed.
	failedDestroys map[string]bool
	// seenMoves counts the migrations before the last refresh that was saved, and circled has the VMIDs of
	// [world.noteRoundTrips].
	seenMoves int
	circled   map[int]bool
	// ranIn has the system disks in which each command was sent.
	ranIn map[string][]int
	// hooks has the before_command and after_command of members, as they were sent.
	hooks []hookRun
}

// counts has the number of events by name.
type counts map[string]int

// result is how a history went.
type result struct {
	// history has the steps up to the failure, or all of them if that is harmless.
	history history
	// failure is the first one of the highest severity.
	failure  *failure
	missed   []string
	diary    []string
	refusals []forecastRun
	met      []excuse
}

// play runs the steps that next returns, and then converges and destroys.
func play(t *testing.T, h history, counted counts, next func(*world) (step, bool)) (r result) {
	t.Helper()
	home := os.TempDir()
	directory, err := os.MkdirTemp(home, "history")
	protocol.Must(t, err)
	defer func() {
		setTempDir(home)
		protocol.Must(t, os.RemoveAll(directory))
	}()
	synctest.Test(t, func(t *testing.T) {
		h.Steps, h.Obstacles = nil, nil
		w := newWorld(t, h, directory, counted)
		cryptotest.SetGlobalRandom(t, 1) // The pauses between attempts decide where a timeout hits.
		for !w.t.Failed() {
			s, more := next(w)
			if !more {
				w.end()
				break
			}
			w.history.Steps = append(w.history.Steps, s)
			_, w.history.Steps[len(w.history.Steps)-1].Want = w.take(s)
		}
		protocol.Must(t, w.lab.Close())
		time.Sleep(time.Hour) // Reads that outlive their callers end.
		r = result{w.history, w.t.first, w.missed, w.t.diary, w.refusals, w.met}
	})
	return r
}

func playAgain(t *testing.T, h history) result {
	t.Helper()
	return play(t, h, counts{}, func(w *world) (step, bool) {
		if taken := len(w.history.Steps); taken < len(h.Steps) {
			return h.Steps[taken], true
		}
		return step{}, false
	})
}

func newWorld(t *testing.T, h history, directory string, counted counts) *world {
	t.Helper()
	lab, err := pvelab.New(pvelab.Options{Version: h.Version})
	protocol.Must(t, err)
	labtest.MakeVLANAware(t, lab)
	w := &world{
		t: &reporter{TB: t, ctx: t.Context(), findings: &findings{onlyGuarded: h.IgnoreChecks}}, history: h, lab: lab, transport: lab.StartInProcess(),
		directory: directory, counts: counted, config: configuration{}, state: state{},
		unmanaged: map[int]map[string]string{namesake: nil}, forgotten: map[string]bool{}, given: map[int]approval{},
		accounted: map[place]bool{}, excusable: map[place]excuse{}, restored: map[place]bool{},
		inForce: map[string][]object{}, triggers: map[string][]string{}, consent: map[int]bool{}, displaced: map[int]displacedDisk{}, wayBack: map[string]int{},
		additions: map[string][]string{}, abandoned: map[string]bool{},
		outlived: map[string][]pvelab.Volume{}, circled: map[int]bool{}, failedDestroys: map[string]bool{},
		freed: map[int]pvelab.Volume{}, origins: map[string]*origin{}, claimsOf: map[string]map[string]bool{},
		snapshots: map[snapshotKey][]pvelab.Volume{}, ranIn: map[string][]int{}, replaced: map[[2]string]*guest{},
	}
	if h.Log {
		w.t.ctx = tflogtest.RootLogger(w.t.ctx, &w.log)
	}
	w.moveToNewMachine()
	for _, kind := range []string{"dir", "btrfs", "lvm", "rbd"} {
		lab.DiskStorage(kind)
	}
	do := func(method, path string, with params) map[string]string {
		data, err := lab.Do(method, path, with)
		protocol.Must(t, err)
		return asText(data)
	}
	if h.Storage == "only-pve1" {
		for _, node := range []string{"pve1", "pve2"} {
			do("POST", "/storage", params{"storage": "only-" + node, "type": "dir", "path": "/mnt/own", "nodes": node, "content": "images,rootdir"})
		}
	}
	do("PUT", "/storage/shared-nfs", params{"content": "images,rootdir,iso,backup"})
	do("POST", "/access/users", params{"userid": "other@pve"})
	do("PUT", "/access/acl", params{"path": "/", "users": "other@pve", "roles": "Administrator"})
	w.tokens[0].id, w.tokens[0].secret = lab.Token("full")
	w.tokens[1].id, w.tokens[1].secret = "other@pve!ci", do("POST", "/access/users/other@pve/token/ci", params{"privsep": "0"})["value"]
	if h.Source.Type != "" {
		w.addSource()
	}
	w.now = w.look()
	w.byHand(func() {
		do("POST", "/nodes/pve1/qemu", params{
			"vmid": strconv.Itoa(namesake), "name": "a", "scsi0": h.Storage + ":1",
			"description": "terraform-proxmox-uid=5f0c1f3e-6a7b-4c8d-9e0f-112233445566/20500",
		})
	})
	return w
}

// take runs one step and judges it. It returns the plan, unless the configuration is invalid.
func (w *world) take(s step) (_ *plan, ended outcome) {
	if w.runs++; w.runs == w.history.Overrule {
		s.Between, s.During, s.Troubles, s.SilentAgent, s.RollBack = nil, act{}, nil, false, "" // Only the forecast's cause may fail it.
		defer func() { w.judgeOverruled(ended) }()
	}
	w.note("== step %d", len(w.history.Steps))
	w.stale = w.operate(s.Before) || w.stale
	config := w.config.edited(w.withBackups(s.Edits))
	if !config.isComplete() {
		return nil, refused + "Reference to undeclared resource"
	}
	defer w.silenceAgents(s.SilentAgent)()
	w.isDisturbed = w.isDisturbed || s.SilentAgent || len(s.Troubles) > 0
	p := w.plan(config, s)
	if p.isRefused() {
		w.counts[refused.counter()]++
		w.notePlan(p)
		w.checkSecrets(p)
		w.noteForecasts(p)
		w.checkRefusal(s, p, w.now, w.stale && s.NoRefresh)
		if len(s.Between)+len(s.Troubles) > 0 || s.RollBack+s.During.Do != "" {
			w.miss("nothing happens after the refused plan")
		}
		return p, refused + p.summaries()
	}
	w.config, w.stale = config, w.stale && s.NoRefresh
	w.stale = w.operate(s.Between) || w.stale

	r := &run{world: w, step: s, plan: p, before: w.now, network: w.newNetwork(s.Troubles), drifted: w.stale}
	if s.OtherMachine {
		w.moveToNewMachine()
	}
	machine := os.TempDir()
	m := &meddler{network: r.network, act: s.During, values: w.state.values(s.During.On)}
	r.forgetConsent()
	r.noteConsent()
	start := predictions.Before(w.t, w.lab)
	w.apply(p, s, m)
	setTempDir(machine)
	r.network.end()
	w.observe()
	w.notePlan(p)
	if m.to != nil {
		r.before, r.drifted, w.stale = m.backdate(r.before), true, true
		r.meddledFrom, r.meddledTo = m.from.serviceChanges, m.to.serviceChanges
		r.noteConsent()
		w.counts[meddled]++
	} else if s.During.Do != "" {
		w.miss("%+v finds no moment", s.During)
	}
	r.noteSwaps()
	r.judge()
	r.checkPredictions(start)
	r.noteBlocks()
	r.useDisks()

	ended = succeeded
	if !p.succeeded() {
		ended, w.stale, w.isDisturbed = failed+p.summaries(), true, true
		if r.network.isKilled() {
			ended = killed
		}
		w.followAdvice(p)
	}
	w.counts[ended.counter()]++
	if s.RollBack != "" && !w.t.Failed() {
		w.rollBack(s)
	}
	return p, ended
}

// withBackups returns the edits with a volume id in place of each [lastBackup], and a trigger that asks for its restore.
func (w *world) withBackups(edits []edit) (all []edit) {
	for _, e := range edits {
		switch g := w.now.guestOf(w.state.values(e.Of)); {
		case e.Value != lastBackup:
			all = append(all, e)
		case g != nil && w.now.lastBackup(g) != "":
			all = append(all, set(e.Of, e.Path, w.now.lastBackup(g)), set(e.Of, "restore_trigger", w.now.lastBackup(g)))
		default:
			w.miss("%s has no backup", e.Of)
		}
	}
	return all
}

// silenceAgents mutes the agents of all guests, present and future, until undo is called.
func (w *world) silenceAgents(silent bool) (undo func()) {
	mute := func(muted bool) {
		for vmid := firstVMID; silent && vmid <= lastVMID; vmid++ {
			w.lab.Faults().MuteAgent(vmid, muted)
		}
	}
	mute(true)
	return func() { mute(false) }
}

func (w *world) notePlan(p *plan) {
	w.countGuards(p.output().String())
	for _, address := range keys(p.changes) {
		change := p.changes[address]
		if change.Verb == protocol.Update {
			w.note("%s: update %v", address, protocol.Differences(change.Before, change.After))
		} else {
			w.note("%s: %s", address, change.Verb)
		}
		for _, each := range change.Planning {
			w.note("  plan %s: %s: %s", each.Severity, each.Summary, each.Detail)
		}
		for _, each := range change.Applying {
			if !change.Planning.Contains(each.Detail) {
				w.note("  apply %s: %s: %s", each.Severity, each.Summary, each.Detail)
			}
		}
	}
}

func (w *world) note(format string, args ...any) {
	w.t.mu.Lock()
	defer w.t.mu.Unlock()
	w.t.diary = append(w.t.diary, fmt.Sprintf(format, args...))
}

// reporter takes the place of the test, so that a failed history can be shrunk before it is reported.
type reporter struct {
	testing.TB
	*findings
	ctx context.Context
}

type findings struct {
	mu    sync.Mutex
	first *failure
	diary []string
	// onlyGuarded is [history.IgnoreChecks].
	onlyGuarded bool
}

func (r *reporter) record(f failure) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.onlyGuarded && !isGuarded(f.kind) {
		return
	}
	if r.first == nil || f.severity > r.first.severity {
		r.first = &f
	}
}

func (r *reporter) within(ctx context.Context) *reporter { return &reporter{r.TB, r.findings, ctx} }

func (r *reporter) Context() context.Context { return r.ctx }

func (r *reporter) Helper() {}

// Failed reports whether a failure ends the history.
func (r *reporter) Failed() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.first != nil && r.first.severity > harmless
}

// Errorf records what the CLI would reject, unless the provider was killed before it could respond.
func (r *reporter) Errorf(format string, args ...any) {
	if kind, _, _ := strings.Cut(format, ":"); r.ctx.Err() == nil {
		r.record(failure{kind: "the CLI rejects the response: " + kind, detail: fmt.Sprintf(format, args...), severity: wrong})
	}
}

type lockedBuffer struct {
	mu sync.Mutex
	bytes.Buffer
}

func (b *lockedBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.Buffer.Write(p)
}

// drain returns and forgets what was written.
func (b *lockedBuffer) drain() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	defer b.Reset()
	return b.String()
}
