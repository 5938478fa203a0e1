package guestplan

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// The same function predicts a guest twice. Planned values must survive the plan that the apply repeats, which has
// no refresh, so they come from a prediction that starts with the state. The checks read one that starts with
// what was read, if anything was.

// Predictor is a kind's own part of the prediction.
type Predictor interface {
	// Copy returns how a new guest is copied from its source, or nil if it has none.
	Copy(c *Change) *predict.Copy
	// NewDevice returns the initial value of a slot that the apply fills.
	NewDevice(c *Change, g *settings.Group, slot string) predict.Value
	// WriteBaseline turns the values of an existing guest's origin into those of a new guest with its configuration.
	// write puts the settings of the table over them.
	WriteBaseline(c *Change, origin *Origin, values *predict.Values, write func())
	// AddSteps adds what the kind does beyond the settings of its table.
	AddSteps(c *Change, start predict.Guest, steps *predict.Steps)
}

// prediction is computed when it is first read.
type prediction struct {
	before *predict.Guest
	after  *predict.Result
	// observe is the function of [WithObserver], or nil.
	observe func(Observation)
	// isForCandidate is set if the node is only one of those among which the apply chooses.
	isForCandidate bool
}

// reset returns an empty prediction, for other inputs.
func (p *prediction) reset() *prediction {
	return &prediction{observe: p.observe, isForCandidate: p.isForCandidate}
}

// Observation is one prediction of a plan with changes.
type Observation struct {
	Kind *guests.Kind
	// IsFromState is set for the prediction that planned values come from.
	IsFromState bool
	// Creates is set for a new guest.
	Creates bool
	// IsForCandidate is set if it holds only if the apply chooses its node.
	IsForCandidate bool
	Result         predict.Result
}

type observerKey struct{}

// WithObserver returns a context in which each plan passes its predictions to a function, so that tests can
// compare them with the guest that results.
func WithObserver(ctx context.Context, observe func(Observation)) context.Context {
	return context.WithValue(ctx, observerKey{}, observe)
}

func newPrediction(ctx context.Context) *prediction {
	observe, _ := ctx.Value(observerKey{}).(func(Observation))
	return &prediction{observe: observe}
}

// Before returns the guest before the apply or, for a new guest, its source. It must not be modified.
func (c *Change) Before() predict.Guest {
	if c.prediction.before == nil {
		c.prediction.before = new(startingPoint{c}.guest())
	}
	return *c.prediction.before
}

// After returns the guest after the apply, with what it inherits and what stays pending. It must not be modified.
func (c *Change) After() predict.Result {
	if c.prediction.after == nil {
		c.prediction.after = new(course{c, c.Before()}.result(false))
	}
	return *c.prediction.after
}

// Predicted returns a setting of [Change.After] by a path such as "cpu.cores", whether it is configured,
// inherited or PVE's default. It may be unknown, and is nil for a device that does not exist.
func (c *Change) Predicted(at string) attr.Value {
	return c.Kind.Table.PredictedAt(c.After().Wanted, at)
}

// WasRead reports whether the prediction starts with an existing guest's configuration, and not only with its state.
func (c *Change) WasRead() bool { return c.read != nil }

// Read returns the change of an existing guest with a prediction that starts with its configuration. That
// takes an API call in a plan without a refresh, such as the one that an apply repeats. After an error it returns c.
func (c *Change) Read(ctx context.Context) (*Change, error) {
	if c.Creates() || c.read != nil {
		return c, nil
	}
	config, err := c.Client.View.GuestConfig(ctx, c.Kind.Kind, c.State.Node(), c.State.VMID())
	if err != nil {
		return c, err
	}
	other := *c
	other.read, other.prediction = config, c.prediction.reset()
	return &other, nil
}

// startingPoint finds the guest that a prediction starts with.
type startingPoint struct{ *Change }

func (p startingPoint) guest() predict.Guest {
	switch {
	case p.Creates() && p.predictor.Copy(p.Change) == nil:
		return predict.Empty(p.Kind.Kind)
	case p.Creates() && (p.Source == nil || !settings.IsFullyKnown(p.Config.Values[guestschema.DropName])),
		p.Creates() && p.Data.Run().Guest(p.Source.VMID).Template.AwaitsChange && !guests.IsRestored(p.Config): // The run has yet to change the template.
		return predict.Unread(p.Kind.Kind)
	case p.Creates():
		return withoutRecords(p.Source, predict.No)
	case p.read == nil:
		return p.lastKnown()
	default:
		g := withoutRecords(p.read, p.isUp())
		for _, key := range p.State.RebootRequired() {
			if guestconfig.NetworkSlots.Has(key) || p.isStale(key) { // A failed change may have left the guest without that device.
				g.Pending[key] = predict.Yes
			}
		}
		return g
	}
}

// isStale reports whether a running container has yet to read an earlier change of a key.
func (c *Change) isStale(key string) bool {
	return slices.Contains(c.PendingCloudInit.Stale.Keys(), key)
}

// withoutRecords returns a guest that was read, without its marker and the tags of its groups.
func withoutRecords(config *guestconfig.Config, up predict.Fact) predict.Guest {
	g, values := predict.Of(config, up), guests.EffectiveValues(config)
	for _, key := range []string{"description", guests.TagsName} {
		g.Current.Set(key, predict.Value{Text: values[key]})
		g.Wanted.Set(key, predict.Value{Text: values[key]})
	}
	return g
}

func (p startingPoint) isUp() predict.Fact {
	return predict.Known(guests.WasSeenUp(p.State)).Unless(p.State.Status() == "" && !p.Kind.OnlyTemplates)
}

// LastKnown returns the value of a key before the apply, as far as a planned value may depend on it.
func (c *Change) LastKnown(key string) predict.Value {
	return startingPoint{c}.lastKnown().Wanted.Get(key)
}

// lastKnown returns the guest as far as its state and private state have it.
func (p startingPoint) lastKnown() predict.Guest {
	devices := guests.DevicesIn(p.State)
	g := predict.Guest{Kind: p.Kind.Kind, VMID: p.State.VMID(), Node: p.State.Node(), Up: p.isUp(), Pending: map[string]predict.Fact{}, Doomed: p.pending.Deleted}
	g.Wanted = predict.OpenValues(func(key string) bool { return devices == nil || !p.Kind.IsDevice(key) })
	pending := slices.DeleteFunc(p.State.RebootRequired(), p.Kind.IsCloudInitKey)
	isRecorded := func(key string) bool { return p.hotplugInputs != nil && slices.Contains(guests.HotplugInputs, key) }
	isConfiguredVM := p.Kind.Kind == guestconfig.KindVM && p.WasConfigured // A container may be created again.
	isConfigured := p.State.Provisioned() || isConfiguredVM
	for _, key := range guests.HotplugInputs {
		if isConfigured && isRecorded(key) && !slices.Contains(pending, key) {
			g.Wanted.Set(key, predict.Value{Text: p.hotplugInputs[key]})
		}
	}
	for slot, device := range devices { // The defaults of some settings depend on them.
		if !strings.HasSuffix(slot, guests.UntilReboot) {
			g.Wanted.Set(slot, predict.Value{Text: device})
		}
	}
	if p.State.Provisioned() { // Otherwise the state has what was planned.
		state := p.State.Clone()
		for _, group := range p.Kind.Table.Groups {
			isDeviceGroup := group.InDevices && (group.Slots != nil || group.Device != "")
			if devices != nil && isDeviceGroup {
				delete(state.Values, group.Name)
			}
		}
		(&settings.Writer{IsOnARMNode: p.Decided.IsARMNode(g.Node)}).Predict(p.Kind.Table, &g.Wanted, state.Object(), state.Object(), func(group *settings.Group, slot string) predict.Value {
			device := p.predictor.NewDevice(p.Change, group, slot)
			if predict.IsUnnamed(device.Volume()) { // The volume exists, so it need not be where a new one would go.
				return predict.NewVolume(settings.TextOf(settings.Field(p.Kind.DeviceIn(p.State, slot), "storage")))
			}
			return device
		})
	}

	g.Current = g.Wanted.Clone()
	for _, key := range pending {
		g.Pending[key] = predict.Yes
		current, hasCurrent := p.hotplugInputs[key]
		switch wanted := g.Wanted.Get(key); {
		case p.isStale(key) && wanted.Exists() != predict.No:
			continue // The configuration has no other value.
		case isRecorded(key):
			g.Current.Set(key, predict.Value{Text: current})
		case slices.Contains(p.pending.Incoming, key):
			g.Current.Set(key, predict.Value{})
		case hasCurrent:
			g.Current.Set(key, predict.Value{Text: current})
		case guestconfig.IsDrive(key) && wanted.Exists() == predict.Yes:
			g.Current.Set(key, wanted.WithUnknownOptions())
		default:
			g.Current.Set(key, predict.Unknown)
		}
	}
	for key, device := range devices {
		if slot, isOutgoing := strings.CutSuffix(key, guests.UntilReboot); isOutgoing {
			g.Current.Set(slot, predict.Value{Text: device})
			g.Pending[slot] = predict.Yes
		}
	}
	for i, volid := range p.pending.Foreign { // The record lacks their slots, so they get ones that PVE does not use.
		slot := "mp" + strconv.Itoa(firstSpareMount+i)
		g.Current.Set(slot, predict.Value{Text: volid})
		g.Pending[slot] = predict.Yes
	}
	return g
}

// firstSpareMount follows the last mount point that PVE accepts.
const firstSpareMount = 256

func (c course) result(isFromState bool) predict.Result {
	if !c.Changes() {
		return predict.Result{Guest: c.start}
	}
	steps := c.steps()
	if c.Client != nil && !isFromState { // The plan that the apply repeats may not have read it.
		version, _ := c.Client.View.CachedVersion()
		steps.Major, steps.Minor = version.Major, version.Minor
	}
	result := predict.Apply(c.start, steps)
	if c.prediction.observe != nil {
		c.prediction.observe(Observation{Kind: c.Kind, IsFromState: isFromState, Creates: c.Creates(), IsForCandidate: c.prediction.isForCandidate, Result: result})
	}
	return result
}

// UnreadVolume returns what stands for the volumes of a new guest's source that cannot be read yet, and whether
// there is such a source.
func (c *Change) UnreadVolume() (predict.Value, bool) {
	if !c.Creates() || c.Before().Wanted.KnowsSlots(guestconfig.UnusedSlots) {
		return predict.Value{}, false
	}
	return predict.NewVolume(c.predictor.Copy(c).Storage), true
}
