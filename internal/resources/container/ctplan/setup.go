package ctplan

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle/ctsetup"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
	"terraform-provider-proxmox/internal/tfbase/forecast"
)

// No message of this file has the attribute setup, because the CLI would print the source lines of a write-only script.

// planFailedSetup plans a new root volume for a container whose setup script has failed: by a reinstall if that
// is configured, and otherwise by a replacement.
func (d *containerDraft) planFailedSetup() {
	if !d.Unfinished() || !d.setupStage.HasFailed() || restores(d.Change) {
		return
	}
	who := ctmodel.Kind.Describe(d.State)
	switch {
	case len(d.Replaces) > 0 && d.setupStage == ctmodel.SetupFailed:
		d.ReplaceAsAsked(d.Replaces[0])
	case len(d.Replaces) > 0:
	case !settings.IsNull(d.Plan.Values["reinstall"]) && !settings.IsNull(d.Config.Values["template"]):
		d.Decided.Rebuild.Step = guests.Resumes
		d.Reinstall = guestplan.Reinstall{Happens: predict.Yes, How: "Its setup script has failed, so it starts again from a new root volume. " +
			"It is created again from the configured template, and loses the data on its root volume and on the mount points in reinstall.erase."}
	case d.setupStage == ctmodel.SetupFailedWithData:
		d.Diags.AddAttributeError(settings.At("reinstall"), "Cannot finish "+who+" without reinstall: its setup script has failed",
			"It needs a new root volume, and a replacement would delete the volumes that its last reinstall has kept. "+
				"Set template and reinstall. You can remove reinstall in the apply after that.")
	default:
		d.ReplaceAsAsked(settings.At("provisioned"))
		d.Diags.AddWarning("A container is replaced, because its setup script has failed",
			"A script never runs twice on one root volume, so "+who+" is destroyed, and starts again from a new root volume.")
	}
}

// planSetup decides whether the apply finishes the setup of an earlier one, and adds the boot for a script to the
// warning of a reinstall.
func (d *containerDraft) planSetup() {
	isDue := d.setupStage == ctmodel.SetupDue && ctmodel.HasSetup(d.Plan)
	isOpen := d.setupStage == ctmodel.SetupBegun || isDue
	d.ResumesSetup = d.Unfinished() && isOpen && d.Reinstall.Happens == predict.No
	if d.Reinstall.Happens != predict.No && !restores(d.Change) && settings.IsKnown(d.Plan.Values[ctmodel.SetupName]) {
		d.Reinstall.How += "\n\nThe new container boots once to run its setup script, also if it is to stay stopped."
	}
}

// addSetupSteps adds the shutdown that follows the setup script of an existing container.
func addSetupSteps(c *guestplan.Change, steps *predict.Steps) {
	switch setup := c.Config.Values[ctmodel.SetupName]; {
	case restores(c):
	case c.ResumesSetup: // An earlier run may have shut it down.
		steps.SetsUp, steps.Stops = predict.Maybe, max(steps.Stops, predict.Maybe)
	case setup.IsUnknown():
		steps.SetsUp = min(steps.Recreate.Happens, predict.Maybe)
	case !setup.IsNull():
		steps.SetsUp = steps.Recreate.Happens
	}
}

// editsScript reports whether the plan adds or changes the script. That of an imported container is only recorded.
func (d *containerDraft) editsScript() bool {
	planned, prior := d.Plan.Values[ctmodel.SetupName], d.State.Values[ctmodel.SetupName]
	switch {
	case !settings.IsKnown(planned):
		return false
	case settings.IsNull(prior):
		return !d.Imported && d.Adopting == ""
	}
	return slices.ContainsFunc([]string{"script", "script_wo_version"}, func(name string) bool {
		value := settings.Field(planned, name)
		return !settings.IsUnknown(value) && !settings.IsSame(value, settings.Field(prior, name))
	})
}

// getsRootVolume reports whether the apply gives an existing container a new root volume, and not one from a backup.
func (d *containerDraft) getsRootVolume() bool {
	switch {
	case len(d.Replaces) > 0, d.IsGone():
		return true
	case d.Unfinished() && (d.IsLost() || d.setupStage.HasFailed()):
		return true
	}
	return (d.Recreates() || d.HasOldContainer) && !restores(d.Change)
}

// awaitsScript reports whether an unfinished container has yet to be given its script. A write-only script is on its
// root volume already.
func (d *containerDraft) awaitsScript() bool {
	return d.Unfinished() && d.setupStage == ctmodel.SetupDue && !hasPrivateScript(d.Change)
}

// warnOfEditedScript warns that the apply does not run a script which was added or edited.
func (d *containerDraft) warnOfEditedScript() {
	if !d.editsScript() || d.getsRootVolume() || d.awaitsScript() {
		return
	}
	effect := "This apply only records the script, because " + ctmodel.Kind.Describe(d.State) + " already has its root volume."
	if d.Unfinished() {
		effect = "This apply finishes " + ctmodel.Kind.Describe(d.State) + " with the setup that it was created or reinstalled with."
	}
	d.Diags.AddWarning("Changing setup does not run the script in an existing container",
		effect+" To run a later version of the script, change reinstall.trigger, or use -replace. Either erases the root volume: a setup script runs only on a new one.")
}

// mayRunSetup reports whether the apply may run a setup script.
func mayRunSetup(c *guestplan.Change) bool {
	if !settings.IsKnown(c.Config.Values[ctmodel.SetupName]) {
		return false // The plan that the apply repeats knows whether there is a script.
	}
	if c.Creates() {
		return !guests.IsRestored(c.Config)
	}
	if restores(c) {
		return false
	}
	finishesNewSystem := c.Unfinished() && (c.Decided.Rebuild.Exchanges() || !guests.IsRestored(c.State))
	return c.Recreates() || finishesNewSystem
}

// checkSetup rejects a setup script for a container that does not boot with its own init.
func checkSetup(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if !mayRunSetup(c) {
		return
	}
	if template := c.Plan.Text("template"); ctmodel.MayBeOCIImage(template) {
		f.AddAttributeError(settings.At("template"), "Cannot run a setup script in an OCI image",
			"A setup script needs an init system, and "+template+" has the extension of an OCI image. "+
				"Remove setup, and build its steps into the image. If the file is an OS template, use a compressed one, such as .tar.zst.")
		return
	}
	if entrypoint := settings.TextOf(c.Config.Values["entrypoint"]); entrypoint != "" && entrypoint != ctsetup.DefaultInit {
		f.AddAttributeError(settings.At("entrypoint"), "Cannot use setup with entrypoint",
			"A setup script runs through the container's entrypoint, beside "+ctsetup.DefaultInit+". Remove one of the two attributes.")
	}
}

func hasPrivateScript(c *guestplan.Change) bool {
	return settings.IsKnown(settings.Field(c.Config.Values[ctmodel.SetupName], "script_wo"))
}

// checkPrivateScript rejects a write-only script that cannot reach the new root volume with root's SSH keys.
func checkPrivateScript(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if !mayRunSetup(c) || !hasPrivateScript(c) {
		return
	}
	reject := func(situation, remedy, cause string) {
		f.AddError("Cannot use setup.script_wo "+situation,
			"Use setup.script, which the state stores and everybody with VM.Audit can read while it runs, or "+remedy+". "+
				"A write-only script reaches the container in "+ctsetup.KeysFile+", "+cause+".")
	}
	switch {
	case c.Creates() && ctmodel.IsClone(c.Config):
		reject("in a clone", "set template instead of clone_from", "which Proxmox VE does not write for a clone")
	case !unpacksTemplate(c) && !c.Decided.Rebuild.Exchanges(): // The script is on the root volume already.
	case c.Config.Text("os_type") == ctmodel.UnmanagedOS:
		reject(`with os_type = "unmanaged"`, "remove os_type", "which Proxmox VE does not write for this OS type")
	default:
		if slot := mountOverKeys(c); slot != "" {
			reject("with an existing volume or directory on root's home", "change the path of "+slot, "which "+slot+" would hide or keep")
		}
	}
}

// mountOverKeys returns the slot of a mount point that covers root's SSH keys, or "". A volume that is created together
// with the root volume does not count, because Proxmox VE writes the keys into it.
func mountOverKeys(c *guestplan.Change) string {
	keys := ctsetup.KeysFile + "/" // A bind mount may be the file itself.
	for slot, mount := range c.Elements("mount_points") {
		directory := "/" + strings.Trim(settings.TextOf(mount["path"]), "/") + "/"
		isNew := settings.IsNull(mount["volume"]) && (isNewVolume(c, slot) || isErased(c, slot) != predict.No)
		if !isNew && strings.HasPrefix(keys, directory) {
			return slot
		}
	}
	return ""
}

// checkScript rejects a setup script that no shell can run, and warns of a doubtful one. An unchanged script that
// does not run again is not checked.
func checkScript(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if !mayRunSetup(c) && !c.Differs(ctmodel.SetupName) {
		return
	}
	for _, name := range []string{"script", "script_wo"} {
		value := settings.Field(c.Config.Values[ctmodel.SetupName], name)
		if !settings.IsKnown(value) {
			continue
		}
		script := ctsetup.Normalize(settings.TextOf(value))
		problem := ctsetup.Problem(script)
		switch {
		case problem != "":
			f.AddError("The setup script cannot run", "setup."+name+" "+problem)
		case ctsetup.BareCRs(script) > 0:
			f.AddWarning("The setup script has a stray carriage return",
				"setup."+name+" has a carriage return (CR) alone, which a shell does not treat as a line break. "+ctsetup.CRRemedy)
		case strings.TrimSpace(script) == "":
			f.AddWarning("The setup script is empty", "setup."+name+" has no command, so it sets nothing up. "+
				"Check the file or variable that it comes from, or set setup to null.")
		}
	}
}

// checkSetupInCluster rejects a setup script if Proxmox VE is too old, or if the container inherits an entrypoint.
func checkSetupInCluster(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if !mayRunSetup(c) {
		return
	}
	version, err := c.Client.Cluster.Version(ctx)
	if err != nil {
		f.Forecast(forecast.Settings.CannotRead(path.Empty(), "read the cluster's version", err))
		return
	}
	if !version.AtLeast(9, 1) {
		f.AddError(fmt.Sprintf("PVE %s does not support setup", version.Release), "A setup script requires PVE 9.1. Remove setup, or upgrade the cluster.")
		return
	}
	losesImage := !c.Creates() && ctmodel.MayBeOCIImage(c.State.Text("template")) // A reinstall drops the image's entrypoint.
	if losesImage || !settings.IsNull(c.Config.Values["entrypoint"]) {
		return
	}
	read, err := c.Read(ctx)
	if f.CouldNotCheck("whether the container has an entrypoint", err) {
		return
	}
	if inherited := read.After().Wanted.Get(guestconfig.EntrypointKey).Text; inherited != "" && inherited != ctsetup.DefaultInit {
		f.AddError("Cannot use setup: the container inherits an entrypoint",
			fmt.Sprintf("A setup script runs through the container's entrypoint, beside %s. Remove setup, or set entrypoint = %[1]q if the container has that program.", ctsetup.DefaultInit))
	}
}
