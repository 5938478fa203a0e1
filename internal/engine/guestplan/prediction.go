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

// A plan predicts its guest twice, with the same function. Planned values come from a prediction that starts with the
// state, because they must stay the same when the CLI repeats the plan during the apply, without a refresh. The checks
// use a prediction that starts with the guest's configuration in PVE, if the run has read it.

// Predictor is the part of predicting the guest after the apply that is specific to VMs or to containers.
type Predictor interface {
	// Copy returns how a new guest is cloned or restored, or nil if the guest has no source.
	Copy(c *Change) *predict.Copy
	// NewDevice returns the initial value of a device that the apply adds to an empty slot.
	NewDevice(c *Change, g *settings.Group, slot string) predict.Value
	// WriteBaseline computes the settings that a new guest with the same Terraform configuration would have. It
	// modifies the argument values, which starts as the inherited settings, and calls the function write to put the
	// configured settings over them.
	WriteBaseline(c *Change, origin *Origin, values *predict.Values, write func())
	// AddSteps adds the steps that the apply performs for this kind of guest, besides writing the settings of its
	// table.
	AddSteps(c *Change, start predict.Guest, steps *predict.Steps)
}

// prediction caches the guest before and after the apply. Each is computed when it is first needed.
type prediction struct {
	before *predict.Guest
	after  *predict.Result
	// observe is the function that a test has passed to [WithObserver], or nil.
	observe func(Observation)
	// isForCandidate is set if the prediction is for one of several nodes among which the apply chooses.
	isForCandidate bool
}

// reset returns an empty prediction with the same observer, for a Change whose inputs are different.
func (p *prediction) reset() *prediction {
	return &prediction{observe: p.observe, isForCandidate: p.isForCandidate}
}

// Observation is one prediction that a plan with changes has made. Tests receive it through [WithObserver].
type Observation struct {
	Kind *guests.Kind
	// IsFromState is set for the prediction that planned values come from.
	IsFromState bool
	// Creates is set for a new guest.
	Creates bool
	// IsForCandidate is set if the prediction is true only if the apply chooses the node that it was made for.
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

// Before returns the guest before the apply. For a new guest, it returns the template or backup that the guest is
// copied from. The result must not be modified.
func (c *Change) Before() predict.Guest {
	if c.prediction.before == nil {
		c.prediction.before = new(startingPoint{c}.guest())
	}
	return *c.prediction.before
}

// After returns the guest after the apply, with what it inherits and what stays pending. It must not be modified.
func (c *Change) After() predict.Result {
	if c.prediction.after == nil {
		c.prediction.after = new(applySteps{c, c.Before()}.result(false))
	}
	return *c.prediction.after
}

// Predicted returns a setting of [Change.After] by a path such as "cpu.cores", whether it is configured,
// inherited or PVE's default. It may be unknown, and is nil for a device that does not exist.
func (c *Change) Predicted(at string) attr.Value {
	return c.Kind.Table.PredictedAt(c.After().Wanted, at)
}

// WasRead reports whether the prediction starts with the guest's configuration as read from PVE, and not only with its
// state.
func (c *Change) WasRead() bool { return c.read != nil }

// Read returns a copy of c that predicts the result of the apply from the guest's configuration in PVE, not from the
// state. It calls the API only if no refresh has read that configuration, as when the CLI repeats the plan during
// the apply. It returns c itself for a new guest, if c was already read, or on an error.
func (c *Change) Read(ctx context.Context) (*Change, error) {
	if c.Creates() || c.read != nil {
		return c, nil
	}
	config, err := c.Client.View.GuestConfig(ctx, c.Kind.Kind, c.State.Node(), c.State.VMID())
	if err != nil {
		return c, err
	}
	other := *c
	other.read, other.prediction = c.AsMoved(config), c.prediction.reset()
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
			// A failed change of a network device may have left the guest without the device.
			if guestconfig.NetworkSlots.Has(key) || p.isStale(key) {
				g.Pending[key] = predict.Yes
			}
		}
		return g
	}
}

// isStale reports whether an earlier change of a PVE key takes effect only at the running container's next start,
// although PVE does not list the key as pending.
func (c *Change) isStale(key string) bool {
	return slices.Contains(c.PendingCloudInit.Stale.Keys(), key)
}

// withoutRecords converts a guest's configuration in PVE to the form that package predict uses. It removes the
// provider's own data: the ownership marker in the notes, and the tags that name the guest's groups.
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

// LastKnown returns the value of a PVE key before the apply, according to the state and the private state. A planned
// value may depend on nothing else.
func (c *Change) LastKnown(key string) predict.Value {
	return startingPoint{c}.lastKnown().Wanted.Get(key)
}

// lastKnown returns the guest before the apply, according to its state and private state.
func (p startingPoint) lastKnown() predict.Guest {
	devices := guests.DevicesIn(p.State)
	g := predict.Guest{Kind: p.Kind.Kind, VMID: p.State.VMID(), Node: p.State.Node(), Up: p.isUp(), Pending: map[string]predict.Fact{}, Doomed: p.pending.Deleted}
	g.Wanted = predict.OpenValues(func(key string) bool { return devices == nil || !p.Kind.IsDevice(key) })
	pending := slices.DeleteFunc(p.State.RebootRequired(), p.Kind.IsCloudInitKey)
	isRecorded := func(key string) bool { return p.hotplugInputs != nil && slices.Contains(guests.HotplugInputs, key) }
	// Only an unfinished VM is sure to keep the settings that an earlier apply wrote, because an unfinished container
	// may be created again.
	isConfiguredVM := p.Kind.Kind == guestconfig.KindVM && p.WasConfigured
	isConfigured := p.State.Provisioned() || isConfiguredVM
	for _, key := range guests.HotplugInputs {
		if isConfigured && isRecorded(key) && !slices.Contains(pending, key) {
			g.Wanted.Set(key, predict.Value{Text: p.hotplugInputs[key]})
		}
	}
	for slot, device := range devices { // The defaults of some settings depend on the devices.
		if !strings.HasSuffix(slot, guests.UntilReboot) {
			g.Wanted.Set(slot, predict.Value{Text: device})
		}
	}
	if p.State.Provisioned() { // The state of an unfinished guest has only planned values.
		state := p.State.Clone()
		for _, group := range p.Kind.Table.Groups {
			isDeviceGroup := group.InDevices && (group.Slots != nil || group.Device != "")
			if devices != nil && isDeviceGroup {
				delete(state.Values, group.Name)
			}
		}
		(&settings.Writer{IsOnARMNode: p.Decided.IsARMNode(g.Node)}).Predict(p.Kind.Table, &g.Wanted, state.Object(), state.Object(), func(group *settings.Group, slot string) predict.Value {
			device := p.predictor.NewDevice(p.Change, group, slot)
			// The volume already exists, and may be on another storage than a new volume would get.
			if predict.IsUnnamed(device.Volume()) {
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
			continue // PVE does not list this change as pending, so it has no separate current value.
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
	// These are other guests' volumes that the container unmounts at its next start. The private state lacks their
	// slots, so they get mount point numbers that PVE never uses.
	for i, volid := range p.pending.Foreign {
		slot := "mp" + strconv.Itoa(firstSpareMount+i)
		g.Current.Set(slot, predict.Value{Text: volid})
		g.Pending[slot] = predict.Yes
	}
	return g
}

// firstSpareMount is the lowest number of a mount point that PVE does not accept.
const firstSpareMount = 256

func (c applySteps) result(isFromState bool) predict.Result {
	if !c.Changes() {
		return predict.Result{Guest: c.start}
	}
	steps := c.steps()
	// Planned values must not depend on PVE's version, because the plan that the CLI repeats during the apply may not
	// have read it.
	if c.Client != nil && !isFromState {
		version, _ := c.Client.View.CachedVersion()
		steps.Major, steps.Minor = version.Major, version.Minor
	}
	result := predict.Apply(c.start, steps)
	if c.prediction.observe != nil {
		c.prediction.observe(Observation{Kind: c.Kind, IsFromState: isFromState, Creates: c.Creates(), IsForCandidate: c.prediction.isForCandidate, Result: result})
	}
	return result
}

// UnreadVolume returns a placeholder for the volumes that a new guest gets from a source that cannot be read yet. It
// also reports whether the guest has such a source.
func (c *Change) UnreadVolume() (predict.Value, bool) {
	if !c.Creates() || c.Before().Wanted.KnowsSlots(guestconfig.UnusedSlots) {
		return predict.Value{}, false
	}
	return predict.NewVolume(c.predictor.Copy(c).Storage), true
}
