package ctmodel

import (
	"context"
	"fmt"
	"time"

	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle/ctsetup"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// SetupName is the attribute with the script for a new root volume.
const SetupName = "setup"

// defaultSetupTimeout is the default of setup.timeout.
const defaultSetupTimeout = 20 * time.Minute

var setupGroup = &settings.Group{
	Name: SetupName, Presence: true,
	Doc: "A script that runs once as root on each new root volume, without SSH: after a creation from an OS template, a clone and a reinstall, " +
		"but not after a restore or an import. The apply waits for it, and fails unless it exits with status 0. " +
		"The container is then shut down, and gets its configured `power`. Editing the script changes no existing container. " +
		"Requires PVE 9.1, and `sh`, `base64`, `gzip` and `ip` in the container. It cannot be used with an OCI image or an `entrypoint`.",
	Settings: []settings.Setting{
		{
			Name: "script", Source: settings.Local,
			Form: settings.Text{Fold: ctsetup.Normalize, Validators: []validator.String{
				scriptSize{}, stringvalidator.ExactlyOneOf(path.MatchRelative().AtParent().AtName("script_wo")),
			}},
			Doc: "The script, of at most 64 KiB. Without a `#!` line, it runs with `sh`. " +
				"A byte order mark is removed, as are blank lines and indentation before `#!`, and CRLF becomes LF. " +
				"The plan rejects UTF-16, CR line endings and `#cloud-config`, and warns of an empty script. " +
				"While it runs, everybody with `VM.Audit` on the container can read it in Proxmox VE. " +
				"Its output goes to `" + ctsetup.Log + "` in the container. Set either this or `script_wo`.",
		},
		{
			Name: "script_wo", Source: settings.Secret,
			Form: settings.Text{Sensitive: true, Validators: []validator.String{scriptSize{}}},
			Doc: "Like `script`, but write-only: it is never stored in the state or the plan, and Proxmox VE does not show it. " +
				"It reaches the container with root's SSH keys, so it does not work in a clone, or with `os_type = \"unmanaged\"`.",
		},
		{
			Name: "script_wo_version", Source: settings.Local, Form: settings.Integer{},
			Doc: "Change it together with `script_wo`, so that the plan shows the edit. It does not run the script again.",
		},
		{
			Name: "timeout", Source: settings.Local, Form: settings.Text{Validators: []validator.String{validators.Timeout()}},
			Doc: "How long the boot and the script may take, in addition to `timeouts.create` or `timeouts.update`. Defaults to `\"20m\"`.",
		},
	},
}

// HasSetup reports whether a container has a setup script, or may have one.
func HasSetup(d settings.Document) bool { return !settings.IsNull(d.Values[SetupName]) }

// SetupTimeout returns how long a container's setup may take.
func SetupTimeout(d settings.Document) time.Duration {
	if limit, err := time.ParseDuration(settings.TextOf(settings.Field(d.Values[SetupName], "timeout"))); err == nil {
		return limit
	}
	return defaultSetupTimeout
}

// NewProgress returns the marker's progress of a container that is being created. keepsVolumes is set if it gets
// those of its predecessor.
func NewProgress(plan settings.Document, keepsVolumes bool) string {
	source := SourceDigest(plan)
	if IsClone(plan) {
		source = ""
	}
	if !HasSetup(plan) {
		return source
	}
	return records.Setup{KeepsVolumes: keepsVolumes, Source: source}.Encode()
}

// LongestProgress returns the longest progress that a container's marker can get.
func LongestProgress(plan settings.Document) string {
	if !HasSetup(plan) {
		return SourceDigest(plan)
	}
	return records.Setup{HasFailed: true, KeepsVolumes: true, Source: SourceDigest(plan)}.Encode()
}

// SetupStage is how far the setup of an unfinished container has come. It is "" if there is none, or it has succeeded.
type SetupStage string

// The stages.
const (
	// SetupDue means that the container has not been given a script yet.
	SetupDue SetupStage = "due"
	// SetupBegun means that it has one, whose result is not recorded yet.
	SetupBegun SetupStage = "begun"
	// SetupFailed means that it needs a new root volume.
	SetupFailed SetupStage = "failed"
	// SetupFailedWithData is [SetupFailed] for a container with the volumes that a reinstall has kept.
	SetupFailedWithData SetupStage = "failed with data"
)

// PrivateSetup has the stage that the last refresh or apply has found. The plan reads it.
const PrivateSetup tfbase.PrivateKey[SetupStage] = "setup"

// SetupStageOf returns the stage that a container's configuration records.
func SetupStageOf(config *guestconfig.Config) SetupStage {
	marker, _ := config.Marker()
	switch record, isRecorded := records.ParseSetup(marker.Progress); {
	case !isRecorded:
		return ""
	case record.HasFailed:
		return FailedStageOf(config)
	case ctsetup.HasBegun(config):
		return SetupBegun
	}
	return SetupDue
}

// FailedStageOf returns the stage of a container once its script has failed.
func FailedStageOf(config *guestconfig.Config) SetupStage {
	marker, _ := config.Marker()
	if record, _ := records.ParseSetup(marker.Progress); record.KeepsVolumes {
		return SetupFailedWithData
	}
	return SetupFailed
}

// HasFailed reports whether the container needs a new root volume.
func (s SetupStage) HasFailed() bool { return s == SetupFailed || s == SetupFailedWithData }

// scriptSize rejects a script that is too large for an entrypoint.
type scriptSize struct{}

// Description states the limit.
func (scriptSize) Description(context.Context) string { return "must have at most 64 KiB" }

// MarkdownDescription states the limit.
func (s scriptSize) MarkdownDescription(ctx context.Context) string { return s.Description(ctx) }

// ValidateString checks the size. Its error has no attribute, because the CLI would print that attribute's source lines.
func (scriptSize) ValidateString(_ context.Context, req validator.StringRequest, resp *validator.StringResponse) {
	if size := len(ctsetup.Normalize(req.ConfigValue.ValueString())); size > ctsetup.MaxScript {
		resp.Diagnostics.AddError("The setup script is larger than 64 KiB",
			fmt.Sprintf("%s has %d bytes, and at most %d fit into the container's configuration. Let a shorter script download the rest.", req.Path, size, ctsetup.MaxScript))
	}
}
