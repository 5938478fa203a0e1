package history

import (
	"context"
	"maps"
	"net/http"
	"os"
	"slices"
	"sync"
	"time"

	"terraform-provider-proxmox/internal/acctest/predictions"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

// instance is a resource in the state.
type instance struct {
	*protocol.Resource
	// dependencies are those of the last apply.
	dependencies []string
	// seen is what the storages had when the provider returned this state.
	seen []pvelab.Volume
}

// state has the instances by address. One whose State is nil does not exist.
type state map[string]instance

func (s state) values(address string) object {
	if s[address].Resource == nil {
		return nil
	}
	return s[address].State
}

func (i instance) clone() instance {
	copied := *i.Resource
	i.Resource = &copied
	return i
}

// plan is a saved plan, and once it is applied, the result.
type plan struct {
	config  configuration
	changes map[string]*protocol.Saved
	// createsFirst is [history.CreateFirst].
	createsFirst bool
	// prior is the refreshed state, and seen what the storages had during the plan.
	prior state
	seen  []pvelab.Volume
	// moves counts the migrations before the plan.
	moves int
	// circumstances has what the judge knows of each resource beside the plan.
	circumstances map[string]circumstances
	// predicted has what the provider predicts of each resource, here and during the apply.
	predicted map[string]*predictions.Recorder

	// failed has the resources whose apply failed, was killed or did not begin.
	failed map[string]bool
}

func (p *plan) is(verb protocol.Verb) func(string) bool {
	return func(address string) bool { return p.changes[address].Verb == verb }
}

func (p *plan) isRefused() bool { return slices.ContainsFunc(keys(p.changes), p.is(protocol.Refused)) }

func (p *plan) isEmpty() bool {
	return len(slices.DeleteFunc(keys(p.changes), p.is(protocol.NoOp))) == 0
}

func (p *plan) destroys(address string) bool {
	return p.is(protocol.Delete)(address) || p.is(protocol.Replace)(address)
}

// output returns the warnings and errors of the plan and of its apply.
func (p *plan) output() (all protocol.Diagnostics) {
	for _, address := range keys(p.changes) {
		all = append(all, p.changes[address].Diagnostics()...)
	}
	return all
}

// startProvider returns a new instance of the provider, as the CLI starts one for each plan and
// each apply.
func (w *world) startProvider(transport http.RoundTripper, otherToken bool) *protocol.Server {
	token := w.tokens[0]
	if otherToken {
		token = w.tokens[1]
	}
	defaults := object{"node": "pve1", "storage": w.history.Storage}
	if w.history.Pool != "" {
		defaults["pool"] = w.history.Pool
	}
	server := protocol.New(w.t, provider.NewOver("test", transport))
	diagnostics := server.Configure(w.t, object{
		"endpoint": "https://pve1:8006", "token_id": token.id, "token_secret": token.secret, "defaults": defaults,
		"vmid_range": object{"first": firstVMID, "last": lastVMID}, "template_range": object{"first": 9100, "last": 9199},
		"timeouts": object{"create": timeout, "update": timeout, "delete": timeout}, "ignore_checks": w.ignoredChecks(),
	})
	if len(diagnostics) != 0 {
		w.t.Fatalf("the provider is not configured: %s", diagnostics)
	}
	return server
}

// timeout is several times what the longest operation takes.
const timeout = "5m"

// moveToNewMachine gives the providers that start from now on an empty directory for their notes.
// The variable belongs to the process, so histories cannot run in parallel.
func (w *world) moveToNewMachine() {
	directory, err := os.MkdirTemp(w.directory, "")
	protocol.Must(w.t, err)
	setTempDir(directory)
}

func setTempDir(directory string) {
	for _, name := range []string{"TMPDIR", "TMP"} {
		_ = os.Setenv(name, directory)
	}
}

// plan is `terraform plan -out`. It does not change the state.
func (w *world) plan(config configuration, s step) *plan {
	server := w.startProvider(w.transport, s.OtherToken)
	p := &plan{config: config, changes: map[string]*protocol.Saved{}, prior: state{}, seen: w.lab.Volumes(), failed: map[string]bool{}}
	p.circumstances, p.predicted, p.createsFirst = map[string]circumstances{}, map[string]*predictions.Recorder{}, w.history.CreateFirst
	p.moves = len(w.lab.NodeChanges())
	w.noteRoundTrips()
	for address := range config {
		p.prior[address] = instance{Resource: server.Manage(w.t, typeOf(address))}
	}
	for address, each := range w.state {
		if each.State != nil {
			p.prior[address] = each.clone()
		}
	}
	order := keys(p.prior)
	slices.SortStableFunc(order, func(a, b string) int { return len(config.dependencies(a)) - len(config.dependencies(b)) })
	for _, address := range order {
		if slices.ContainsFunc(config.dependencies(address), p.is(protocol.Refused)) {
			p.changes[address] = &protocol.Saved{Verb: protocol.Refused}
			continue
		}
		each := p.prior[address]
		p.circumstances[address] = circumstances{
			config[address], w.inForce[address], w.claimsOf[text(each.State, "uid")], s.Replace == address, each.Tainted, w.now.isMidReinstall(each.State), w.history.Source,
			w.slotsInBackup(text(config[address], "restore_from")), w.triggers[text(each.State, "uid")],
		}
		each.HandTo(server)
		block := config.evaluate(address, func(other string) object { return p.changes[other].After })
		p.predicted[address] = &predictions.Recorder{}
		t := w.t.within(p.predicted[address].Within(w.t.ctx))
		p.changes[address] = each.Save(t, protocol.Step{Config: block, Refined: w.refined(p, address), Replace: s.Replace == address, NoRefresh: s.NoRefresh, CreateFirst: p.createsFirst})
		if neverRead := isGuest(address) && get(each.State, "devices") == nil; !s.NoRefresh || neverRead {
			each.seen = p.seen
		}
		p.prior[address] = each
	}
	return p
}

// refined returns the unknown values that a resource's top-level attributes refer to. By their bounds
// a guest recognizes the VMID of a new template.
func (w *world) refined(p *plan, address string) map[string]protocol.Refined {
	all := map[string]protocol.Refined{}
	for name, value := range p.config[address] {
		expression, _ := value.(string)
		if m := reference.FindStringSubmatch(expression); m != nil && p.changes[m[1]].After[m[2]] == protocol.Unknown {
			all[name] = p.changes[m[1]].Refined(w.t, m[2])
		}
	}
	return all
}

// node is one half of a resource's change in the graph of an apply.
type node struct {
	address string
	destroy bool
}

// waitsFor returns the edges that the CLI gives a node.
func (p *plan) waitsFor(n node) (before []node) {
	if p.createsFirst {
		if current := p.deposedBy(n.address); current != "" && n.destroy {
			return []node{{current, false}}
		}
		return nil
	}
	for address, other := range p.prior {
		if slices.Contains(other.dependencies, n.address) {
			before = append(before, node{address, true})
		}
	}
	if n.destroy {
		return before
	}
	for _, address := range append(slices.Clone(p.prior[n.address].dependencies), n.address) {
		before = append(before, node{address, true})
	}
	for _, address := range p.config.dependencies(n.address) {
		before = append(before, node{address, false})
	}
	return before
}

// nodes returns what the apply has to do.
func (p *plan) nodes() (all []node) {
	for _, address := range keys(p.changes) {
		if p.destroys(address) {
			all = append(all, node{address, true})
		}
		if !p.is(protocol.NoOp)(address) && !p.is(protocol.Delete)(address) {
			all = append(all, node{address, false})
		}
	}
	return all
}

// walk is an apply in progress.
type walk struct {
	*world
	plan    *plan
	network *network
	ended   map[node]chan struct{}

	// mu guards the world's state and the plan's result.
	mu sync.Mutex
}

// apply is `terraform apply` of a saved plan. Resources are applied concurrently, each once those
// before it have succeeded.
func (w *world) apply(p *plan, s step, transport *meddler) {
	server := w.startProvider(transport, s.OtherToken)
	a := &walk{world: w, plan: p, network: transport.network, ended: map[node]chan struct{}{}}
	w.state = state{}
	for address, each := range p.prior {
		each.HandTo(server)
		if p.is(protocol.NoOp)(address) {
			each.dependencies = p.config.dependencies(address)
		}
		w.state[address] = each.clone()
	}
	for _, n := range p.nodes() {
		a.ended[n] = make(chan struct{})
	}
	var running sync.WaitGroup
	for i, n := range p.nodes() {
		running.Go(func() { a.visit(n, time.Duration(i)*time.Millisecond) })
	}
	running.Wait()
	maps.DeleteFunc(w.state, func(_ string, each instance) bool { return each.State == nil })
}

// visit applies a node and saves its state, unless the run was killed meanwhile. Each node has
// another delay, so that their calls come in the same order in each replay.
func (a *walk) visit(n node, delay time.Duration) {
	defer close(a.ended[n])
	before := slices.DeleteFunc(a.plan.waitsFor(n), func(other node) bool { return a.ended[other] == nil })
	for _, other := range before {
		<-a.ended[other]
	}
	time.Sleep(delay)

	a.mu.Lock()
	skipped := a.network.isKilled() || slices.ContainsFunc(before, func(other node) bool { return a.plan.failed[other.address] })
	a.plan.failed[n.address] = a.plan.failed[n.address] || skipped
	var block object
	if !skipped && !n.destroy {
		block = a.plan.config.evaluate(n.address, a.state.values)
	}
	a.mu.Unlock()
	if skipped {
		return
	}
	if n.destroy && a.plan.deposedBy(n.address) != "" {
		a.destroyDeposed(n.address)
		return
	}

	var ok bool
	change := a.plan.changes[n.address]
	printed := len(change.Applying)
	t := a.t.within(context.WithValue(a.plan.predicted[n.address].Within(a.network.alive), addressKey{}, n.address))
	if n.destroy {
		ok = change.ApplyDestroy(t)
	} else {
		ok = change.ApplyChange(t, block)
	}

	a.mu.Lock()
	defer a.mu.Unlock()
	if a.network.isKilled() {
		change.Applying, a.plan.failed[n.address] = change.Applying[:printed], true
		a.network.cutShort(n.address)
		return
	}
	a.keepDeposed(n.address)
	saved := a.plan.prior[n.address].clone()
	if ok || !n.destroy {
		saved.dependencies = a.plan.config.dependencies(n.address)
	}
	// After an error, a device that is unchanged in the state may not have been read again.
	// Nor has one of a guest that an operator has moved to another node.
	keepsNode := same(get(saved.State, "node"), get(change.Before, "node"))
	isRead := ok || !keepsNode || !same(get(saved.State, "devices"), get(change.Before, "devices"))
	was := a.now.guestOf(change.Before)
	hadMoved := was != nil && isGuest(n.address) && was.uid() == text(saved.State, "uid") && was.node != text(change.Before, "node") && keepsNode
	switch {
	case isRead && hadMoved:
		saved.seen = slices.Concat(a.newVolumes(change.Before, saved.State, was.node), saved.seen)
	case isRead:
		saved.seen = a.lab.Volumes()
	}
	a.state[n.address], a.plan.failed[n.address] = saved, !ok
}

// newVolumes returns the volumes of the devices that an apply has changed in a guest on node, as if they
// were on the node of its state.
func (a *walk) newVolumes(before, after object, node string) (all []pvelab.Volume) {
	for slot := range members(after, "devices") {
		device := text(after, "devices."+slot)
		if v := find(a.lab.Volumes(), node, volumeIn(device)); v.ID != "" && device != text(before, "devices."+slot) {
			v.Node = ""
			all = append(all, v)
		}
	}
	return all
}

// succeeded reports whether the apply ended with exit code 0.
func (p *plan) succeeded() bool { return !slices.Contains(slices.Collect(maps.Values(p.failed)), true) }
