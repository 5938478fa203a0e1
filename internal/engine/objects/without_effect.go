package objects

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/textfile"
	"terraform-provider-proxmox/internal/tfbase"
)

// This file has the warnings of edits that change nothing in PVE.

// privateConfiguredKept contains the paths of the [settings.Keep] settings in the last applied
// configuration, which PVE would keep after their removal. The apply writes it for the plan, because the
// state does not distinguish them from those that an import has filled in.
const privateConfiguredKept tfbase.PrivateKey[settings.Applied] = "configured"

// withKeptRemovals warns of each [settings.KeptRemoval], and returns the plan as the CLI gets it. The checks
// go on with the values that the object keeps.
func (c *Change) withKeptRemovals(ctx context.Context, private tfbase.PrivateReader) settings.Document {
	applied := privateConfiguredKept.Get(ctx, private, c.Diags)
	if len(applied) == 0 || !c.State.Exists() || c.ForcesReplacement() {
		return c.Plan
	}
	shown := c.Plan.Clone()
	for _, removal := range c.kind.Settings.KeptRemovals(applied, c.Config, c.Plan, c.State) {
		removal.Warn(c.Diags, c.kind.describe(c.State))
		removal.PlanUnknown(shown)
	}
	return shown
}

// withShownSecrets has the refreshed objects of the kinds with [Kind.ShownSecrets], which no state may contain.
var withShownSecrets runfacts.Map[string, proxmox.Object]

func (r *Resource) recordShownSecrets(state settings.Document, found proxmox.Object) {
	if len(r.Kind.ShownSecrets) > 0 {
		withShownSecrets.Put(r.Data.Facts, r.Kind.describe(state), found)
	}
}

// warnOfUnsentSecrets warns of a write-only value that the refresh did not find in PVE, unless the apply sends it.
func (r *Resource) warnOfUnsentSecrets(c *Change) {
	if !r.Ready() || c.Deletes {
		return
	}
	found, isRefreshed := withShownSecrets.Get(r.Data.Facts, r.Kind.describe(c.State))
	if !isRefreshed {
		return
	}
	r.Kind.Settings.EachIn(path.Empty(), c.Config.Object(), nil, nil, func(s *settings.Setting, at path.Path, _, _ attr.Value) {
		given, version := c.Config.At(at), at.ParentPath().AtName(s.Name+"_version")
		if !slices.Contains(r.Kind.ShownSecrets, s.Key) || !settings.IsKnown(given) || !settings.IsSame(c.Plan.At(version), c.State.At(version)) {
			return
		}
		// PVE does not keep all line endings and outer spaces.
		text, _ := s.Form.(settings.Text)
		sent := text.Stored.Encode(textfile.Decode(settings.TextOf(given)))
		if slices.Equal(strings.Fields(sent), strings.Fields(found[s.Key])) || strings.ContainsFunc(sent, isOutsideASCII) {
			return
		}
		// The CLI would print the line of the configuration for a warning about the attribute.
		c.Diags.AddWarning("A write-only value differs from the one in Proxmox VE",
			fmt.Sprintf("The configured %s is not sent, so %s keeps the value that it has. To send it, set or change %s.", at, r.Kind.describe(c.State), version))
	})
}

// isOutsideASCII reports whether PVE may return a character in another encoding than it was sent in.
func isOutsideASCII(r rune) bool { return r > unicode.MaxASCII }
