package objects

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// An object with [Kind.Sections], such as the cluster's options, always exists, and PVE does not record who has set
// which of its settings. If another Terraform state manages the same setting, the only sign is a value that this
// resource has not written.

// foreignValue is the last value that somebody else has given a setting.
type foreignValue struct {
	// Hash is stored in place of the value, which may be long or contain a password.
	Hash string `json:"hash"`
	// IsShared is set if somebody else seems to manage the setting permanently, rather than having changed it once. The
	// signs are that the value was set before this resource managed it, or has come back after an apply overwrote it.
	IsShared bool `json:"shared,omitempty"`
}

// foreignValues maps attribute paths to the last values that somebody else has set.
type foreignValues map[string]foreignValue

// privateForeign stores the values that somebody else has set. It is written by the plan that first configures a
// setting, and by a refresh that finds a setting changed. Later plans and refreshes read it, only for warnings.
const privateForeign tfbase.PrivateKey[foreignValues] = "foreign_values"

func loadForeignValues(ctx context.Context, private tfbase.PrivateReader, diags *diag.Diagnostics) foreignValues {
	all := foreignValues{}
	maps.Copy(all, privateForeign.Get(ctx, private, diags))
	return all
}

func hashOf(s *settings.Setting, value attr.Value) string {
	if settings.IsNull(value) {
		return ""
	}
	sum := sha256.Sum256([]byte(s.Form.Print(value)))
	return hex.EncodeToString(sum[:4])
}

// eachSet calls visit for each [settings.Configured] setting that has a value in the document d. It passes that value,
// and the setting's value in the second document.
func (k *Kind) eachSet(d, other settings.Document, visit settings.Visitor) {
	k.Settings.EachIn(path.Empty(), d.Object(), d.Object(), other.Object(), func(s *settings.Setting, at path.Path, value, otherValue attr.Value) {
		if s.Source == settings.Configured {
			visit(s, at, value, otherValue)
		}
	})
}

// managedSettings lists the settings that some resource of this run manages, as its refresh has found. The plan of a
// tainted resource needs the list to recognize its own values, because the CLI plans it without its state.
var managedSettings runfacts.Set[string]

func (k *Kind) settingName(d settings.Document, at path.Path) string {
	return k.describe(d) + " " + at.String()
}

// checkForeignChanges records the settings that a refresh has found changed outside this resource. It warns only if a
// value has come back after an apply, because a single change is ordinary drift.
func (k *Kind) checkForeignChanges(ctx context.Context, facts *runfacts.Store, before, now settings.Document, private tfbase.PrivateWriter, diags *diag.Diagnostics) {
	if k.Sections == nil {
		return
	}
	foreign := loadForeignValues(ctx, private, diags)
	var contested []string
	k.eachSet(before, now, func(s *settings.Setting, at path.Path, known, actual attr.Value) {
		if settings.IsSame(known, actual) {
			managedSettings.Add(facts, k.settingName(before, at))
			return
		}
		// The CLI may have run and discarded a plan before this refresh. If ignore_changes lists the setting, that plan
		// has put the state's outdated value into plannedSettings, so remove it there.
		if planned, isPlanned := plannedSettings.Get(facts, k.settingName(before, at)); isPlanned && settings.IsSame(planned, known) {
			plannedSettings.Delete(facts, k.settingName(before, at))
		}
		last, isRecorded := foreign[at.String()]
		hasReturned := isRecorded && last.Hash == hashOf(s, actual)
		if hasReturned {
			contested = append(contested, at.String())
		}
		foreign[at.String()] = foreignValue{Hash: hashOf(s, actual), IsShared: last.IsShared || hasReturned}
	})
	privateForeign.SetOrDrop(ctx, private, foreign, diags)
	if len(contested) > 0 {
		diags.AddWarning("Somebody else keeps changing a setting of this resource",
			fmt.Sprintf("In the %s, the value of %s that an apply had replaced is back. If another Terraform state sets it too, each apply undoes the other. Set it in one place only.",
				k.describe(before), strings.Join(contested, ", ")))
	}
}

// plannedSettings is used to detect two resources that give the same setting different values. For each setting of an
// object with [Kind.Sections], it holds the first value that this run has planned.
var plannedSettings runfacts.Map[string, attr.Value]

// forgetPlan removes a resource's values from [plannedSettings] once its plan is being applied, so that later plans do
// not report a conflict with them.
func (k *Kind) forgetPlan(facts *runfacts.Store, plan settings.Document) {
	k.eachSet(plan, plan, func(_ *settings.Setting, at path.Path, _, _ attr.Value) {
		plannedSettings.Delete(facts, k.settingName(plan, at))
	})
}

// warnOfSecondResource warns if another resource of the run gives the same setting a different value.
func (r *Resource) warnOfSecondResource(c *Change) {
	if r.Kind.Sections == nil || !r.Ready() || r.Kind.id(c.Plan) == "" {
		return
	}
	r.Kind.eachSet(c.Config, c.Plan, func(s *settings.Setting, at path.Path, _, planned attr.Value) {
		if !settings.IsFullyKnown(planned) {
			return
		}
		if first, _ := plannedSettings.Claim(r.Data.Facts, r.Kind.settingName(c.Plan, at), planned); !s.Form.Same(first, planned) {
			c.Diags.AddAttributeWarning(at, "Two resources give a setting different values",
				fmt.Sprintf("Another resource also sets %s in the %s, so each apply undoes one of them. Set it in one resource only.", at, r.Kind.describe(c.Plan)))
		}
	})
}

// sharedPlan is the planned change of an object with [Kind.Sections], together with the values that somebody else has
// set in that object.
type sharedPlan struct {
	*Change
	foreign foreignValues
}

// checkSharedSettings warns if a change overwrites or resets settings that somebody else has set.
func (k *Kind) checkSharedSettings(ctx context.Context, c *Change, private tfbase.PrivateWriter, isReplacement bool) {
	if k.Sections == nil || c.Client == nil || c.Diags.HasError() {
		return
	}
	p := sharedPlan{c, loadForeignValues(ctx, private, c.Diags)}
	p.checkResets()
	if c.Plan.Exists() && k.id(c.Plan) != "" {
		p.checkTakeovers(ctx, isReplacement)
	}
	privateForeign.SetOrDrop(ctx, private, p.foreign, c.Diags)
}

// checkResets warns if a destroy, or the removal of an attribute, resets a setting that somebody else has set.
func (p sharedPlan) checkResets() {
	var reset []string
	p.kind.eachSet(p.State, p.Plan, func(s *settings.Setting, at path.Path, value, planned attr.Value) {
		last, isRecorded := p.foreign[at.String()]
		isReset := p.Deletes || settings.IsNull(planned)
		if !isRecorded || !isReset {
			return
		}
		delete(p.foreign, at.String())
		if !s.Policy.MayKeep() && (last.IsShared || last.Hash == hashOf(s, value)) {
			reset = append(reset, at.String())
		}
	})
	if len(reset) > 0 {
		p.Diags.AddWarning("A setting that somebody else has set is reset by this apply",
			fmt.Sprintf("The apply resets %s in the %s to the default of Proxmox VE. If another Terraform state sets it too, apply that state afterwards. "+
				"To keep all current values, replace this resource with a removed block that has destroy = false.", strings.Join(reset, ", "), p.kind.describe(p.State)))
	}
}

// checkTakeovers warns if PVE already has values for newly configured settings. The plan's diff cannot show those
// values, because the state has only the configured settings. A setting that always has a value in PVE, such as a
// node's DNS servers, gets no warning, because the user configures it in order to replace that value.
func (p sharedPlan) checkTakeovers(ctx context.Context, isReplacement bool) {
	var first path.Paths
	p.kind.eachSet(p.Plan, p.State, func(s *settings.Setting, at path.Path, _, prior attr.Value) {
		_, wasReset := p.foreign[at.String()] // If the setting has drifted, the plan's diff already shows that.
		isNewlyConfigured := settings.IsNull(prior) || p.Deletes
		if isNewlyConfigured && !s.Policy.MayKeep() && !wasReset {
			first.Append(at)
		}
	})
	if len(first) == 0 {
		return
	}
	found, there, err := p.kind.find(ctx, p.Client, p.Plan, true)
	explain.AddWarningAs(p.Diags, "Cannot tell which existing values the resource replaces", "read "+p.kind.describe(p.Plan), err)
	if !there {
		return
	}
	found = maps.Clone(found)
	for _, section := range p.kind.Sections { // Ignore the values that every new installation has.
		maps.DeleteFunc(found, func(key, value string) bool { return section.Presets[key] == value })
	}
	// Parse errors are ignored, because the apply overwrites such values.
	now := p.kind.read(p.Plan, found, false, new(diag.Diagnostics))
	var taken []string
	p.kind.eachSet(p.Plan, now, func(s *settings.Setting, at path.Path, planned, actual attr.Value) {
		isOwn := isReplacement || managedSettings.Has(p.data.Facts, p.kind.settingName(p.Plan, at))
		if !first.Contains(at) || isOwn || isUnset(s, actual) {
			return
		}
		p.foreign[at.String()] = foreignValue{Hash: hashOf(s, actual), IsShared: true}
		switch {
		case p.announceRemovedEntries(s, at, planned, actual):
		case settings.IsFullyKnown(planned) && !s.Form.Same(planned, actual):
			taken = append(taken, at.String()+" (with another value)")
		default:
			taken = append(taken, at.String())
		}
	})
	if len(taken) > 0 {
		p.Diags.AddWarning("The resource takes over a setting that is already set",
			fmt.Sprintf("Somebody has already set %s in the %s. The apply writes the configured value, and a destroy resets it to the default of Proxmox VE. "+
				"If another Terraform state sets it, set it in one state only.", strings.Join(taken, ", "), p.kind.describe(p.Plan)))
	}
}

// isUnset reports whether nobody has chosen a value for the setting. The value is then null or empty, or is only the
// filler that PVE requires when another property of the same string is set ([settings.Prop.Off]).
func isUnset(s *settings.Setting, value attr.Value) bool {
	property, _ := s.Place.(settings.Prop)
	return settings.IsNull(value) || s.Form.Print(value) == "" || s.Form.Print(value) == property.Off
}

// announceRemovedEntries warns about the elements that a list already has in PVE, and loses when the Terraform
// configuration first sets the list. It reports whether there are any.
func (p sharedPlan) announceRemovedEntries(s *settings.Setting, at path.Path, planned, actual attr.Value) bool {
	removed, verb := entriesBeyond(s, actual, planned), "removes"
	if len(removed) == 0 {
		return false
	}
	if !settings.IsFullyKnown(planned) {
		verb = "may remove"
	}
	slices.Sort(removed)
	p.Diags.AddAttributeWarning(at, fmt.Sprintf("Setting %s %s entries that Proxmox VE already has", at, verb),
		fmt.Sprintf("The configured list replaces the one in the %s, so the apply %s %s. Add the entries that should stay to %s.", p.kind.describe(p.Plan), verb, strings.Join(removed, ", "), at))
	return true
}
