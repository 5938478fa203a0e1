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
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// This file has the warnings about configuration edits that change nothing in PVE.

// privateConfiguredKept is the private state key that lists the [settings.Keep] settings in the last applied Terraform
// configuration. PVE keeps the value of such a setting when it is removed, and the plan warns of that. The plan needs
// this list, because the state alone does not show whether a value was configured or imported.
const privateConfiguredKept tfbase.PrivateKey[settings.Applied] = "configured"

// planDeletions plans the deletion of the removed settings that only an older cluster would keep.
func (r *Resource) planDeletions(ctx context.Context, c *Change, private tfbase.PrivateReader) {
	applied := privateConfiguredKept.Get(ctx, private, c.Diags)
	if len(applied) == 0 || !c.State.Exists() || !r.Ready() {
		return
	}
	for _, removal := range r.Kind.Settings.KeptRemovals(applied, c.Config, c.Plan, c.State) {
		removal.PlanDeleted(c.Plan, func() proxmox.Version {
			version, err := r.Client(c.Diags).Cluster.Version(ctx)
			explain.AddError(c.Diags, "read the version of Proxmox VE", err)
			return version
		})
	}
}

// withKeptRemovals warns about each setting that was removed from the Terraform configuration but keeps its value in
// PVE ([settings.KeptRemoval]). It returns the plan to send to the CLI, in which those settings are unknown. It leaves
// c.Plan unchanged, so later checks see the values that the object keeps.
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

// withShownSecrets passes objects from the refresh to the plan, if PVE's response includes their secrets
// ([Kind.ShownSecrets]). The objects are kept in memory, because no state may contain the secrets.
var withShownSecrets runfacts.Map[string, proxmox.Object]

func (r *Resource) recordShownSecrets(state settings.Document, found proxmox.Object) {
	if len(r.Kind.ShownSecrets) > 0 {
		withShownSecrets.Put(r.Data.Facts, r.Kind.describe(state), found)
	}
}

// warnOfUnsentSecrets warns if a configured write-only value differs from the value that the refresh found in PVE,
// and the apply will not send it.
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
		// Compare word by word, because PVE does not keep all line endings and surrounding spaces.
		text, _ := s.Form.(settings.Text)
		sent := text.Stored.Encode(textfile.Decode(settings.TextOf(given)))
		if slices.Equal(strings.Fields(sent), strings.Fields(found[s.Key])) || strings.ContainsFunc(sent, isOutsideASCII) {
			return
		}
		// The warning is not attached to the attribute, because the CLI would then print the configuration's line
		// with the secret.
		c.Diags.AddWarning("A write-only value differs from the one in Proxmox VE",
			fmt.Sprintf("The configured %s is not sent, so %s keeps the value that it has. To send it, set or change %s.", at, r.Kind.describe(c.State), version))
	})
}

// isOutsideASCII reports whether a character is not ASCII. PVE may return such a character in another encoding than
// it was sent in.
func isOutsideASCII(r rune) bool { return r > unicode.MaxASCII }
