package vm

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"terraform-provider-proxmox/internal/engine/guestapply"
	"terraform-provider-proxmox/internal/engine/seedconfig"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
	"terraform-provider-proxmox/internal/seed"
)

// customization boots a VM once before it becomes a template. Its progress is in the VM's marker.
type customization struct {
	*guestapply.Shared
	Permission *guestapply.Permission
	Power      *guestapply.Power
	Config     *guestapply.Config
	Creation   *guestapply.Creation
}

// powerOffTimeout is how long a customized guest may take to power off. Ubuntu first lets its
// unattended upgrades finish.
const powerOffTimeout = 10 * time.Minute

// customize boots a VM once with the seed of customize, and leaves it stopped and without the seed.
// It continues at the stage that the marker records, and does nothing if there is no record.
func (a *vmApply) customize(ctx context.Context, config *guestconfig.Config) error {
	record, recorded := lifecycle.CustomizationOf(config)
	if !recorded {
		return nil
	}
	wanted, ok := vmmodel.CustomizeOf(ctx, a.Plan, a.Diags)
	if !ok || record.Stage == records.CustomizeFailed || record.Recipe != wanted.Recipe(ctx) {
		return errors.New("its customization has failed, or differs from the configured one; the next plan replaces it")
	}
	var err error
	if record.Stage == records.Customizing {
		err = a.customization.bootWithSeed(ctx, config, record, wanted)
	} else {
		err = a.customization.checkBootedOnce(ctx)
	}
	if err == nil {
		err = a.customization.ejectSeed(ctx, record, records.Customized)
	}
	if err == nil {
		err = a.customization.awaitPowerOff(ctx)
	}
	if failure, failed := errors.AsType[customizeFailure](err); failed {
		return a.customization.fail(ctx, config, record, failure)
	}
	if err != nil {
		return fmt.Errorf("customize it: %w", err)
	}
	if err := a.restoreDevices(ctx, record.Slot); err != nil {
		return err
	}
	return deleteCustomizeSeeds(ctx, a.Client, a.Guest, record.Storage)
}

// bootWithSeed starts the VM with the seed, and waits until the guest signals success.
func (c *customization) bootWithSeed(ctx context.Context, config *guestconfig.Config, record records.Customization, wanted seedconfig.Customize) error {
	owner, macs := records.SeedOwner(c.Guest.UID), map[string]string{}
	for slot, nic := range config.NICs() {
		if nic.MAC != nil {
			macs[slot] = *nic.MAC
		}
	}
	model := wanted.Model(owner)
	resolver, err := model.NodeResolver(ctx, c.Client, c.Guest.Node, settings.At(vmmodel.CustomizeName), c.Diags)
	if err != nil {
		return err
	}
	image, err := model.Image(seedconfig.Context{HostName: c.Plan.Name(), MACs: macs, NodeResolver: resolver, ForTemplate: true})
	if err != nil {
		return fmt.Errorf("cannot build the seed: %w", err)
	}
	if name, inserted := records.ParseSeed(vmmodel.MediumIn(config.Get(record.Slot))); !inserted || name.UID != owner {
		name = records.Seed{Storage: record.Storage, UID: owner, Digest: image.Digest}
		upload := func() error { _, err := seedconfig.Put(ctx, c.Client, c.Guest.Node, name, image); return err }
		if err := c.Permission.Wait(upload); err != nil {
			return fmt.Errorf("cannot upload the seed: %w", err)
		}
		err := c.Config.Write(ctx, func(*guestconfig.Config) (proxmox.ConfigUpdate, error) {
			drive, err := vmsettings.Medium{}.Put("", name.String())
			return proxmox.ConfigUpdate{Set: map[string]string{record.Slot: drive}}, err
		})
		if err != nil {
			return fmt.Errorf("cannot insert the seed: %w", err)
		}
	}
	if _, err := lifecycle.Power(ctx, c.Client, c.Guest, c.Permission.Take(), lifecycle.PowerRunning, c.Power.Options(ctx)); err != nil {
		return fmt.Errorf("cannot start the VM: %w", err)
	}
	return c.awaitSuccess(ctx, config, record.Slot, wanted.Limit())
}

// awaitSuccess waits for the guest's signal; see [seed.Listener].
func (c *customization) awaitSuccess(ctx context.Context, config *guestconfig.Config, slot string, limit time.Duration) error {
	var listener seed.Listener
	var outcome seed.Outcome
	reported, read := false, false
	ended, err := c.watch(ctx, "cloud-init to customize the template", limit, func(status proxmox.GuestStatus) bool {
		if drive, ok := status.Drives[slot]; ok {
			reads := seed.Reads{Operations: int64(drive.Reads), Bytes: int64(drive.ReadBytes)}
			reported, read, outcome = true, read || reads.BySystem(), listener.Observe(reads)
		}
		return outcome != 0 || !status.Running()
	})
	switch {
	case err != nil || outcome == seed.Success:
		return err
	case outcome != 0:
		return customizeFailure{cause: outcome.String(), console: showsErrors}
	case ended:
		return customizeFailure{cause: "the VM powered off before cloud-init had finished", remedy: "The user data must not power it off, and nothing else may stop it. "}
	case !reported:
		return customizeFailure{
			cause:   fmt.Sprintf("timed out after %s, and Proxmox VE never reported the statistics of the drive %s", limit, slot),
			remedy:  "The guest tells its result through them. Check that `qm status --verbose` shows blockstat for the VM. ",
			console: showsBoot,
		}
	case !read:
		return customizeFailure{
			cause: fmt.Sprintf("timed out after %s, and the guest never read the seed", limit),
			remedy: fmt.Sprintf("Check that the image boots with this bios, and has cloud-init and a driver for the drive %s; cloud_init.%s selects another drive. %s",
				slot, vmsettings.DriveSlotName, cpuAdvice(c.Job, config)),
			console: showsBoot,
		}
	}
	return customizeFailure{
		cause:   fmt.Sprintf("timed out after %s waiting for cloud-init", limit),
		remedy:  "Check that the image boots and has cloud-init, or raise customize.timeout. " + cpuAdvice(c.Job, config),
		console: showsBoot,
	}
}

// checkBootedOnce fails if someone has started the VM since an earlier run customized it. The tasks
// of other users are listed only with Sys.Audit on the node.
func (c *customization) checkBootedOnce(ctx context.Context) error {
	newestFirst, err := c.Client.Tasks.List(ctx, c.Guest.Node, proxmox.TaskFilter{VMID: c.Guest.VMID})
	starts := 0
	for _, task := range newestFirst {
		if task.UPID.Type == "qmcreate" { // Earlier tasks are those of another VM with this VMID.
			break
		}
		if task.UPID.Type == "qmstart" && task.Succeeded() {
			starts++
		}
	}
	if starts > 1 {
		return customizeFailure{cause: "the VM was started again after its customization, and has a machine id"}
	}
	return err
}

// awaitPowerOff waits for the guest to power itself off. It is never stopped from outside: a guest
// that keeps running has booted again, and has a new machine id.
func (c *customization) awaitPowerOff(ctx context.Context) error {
	stopped, err := c.watch(ctx, "the customized VM to power off", powerOffTimeout, func(status proxmox.GuestStatus) bool { return !status.Running() })
	if err == nil && !stopped {
		return customizeFailure{cause: fmt.Sprintf("timed out after %s waiting for the guest to power off", powerOffTimeout), console: showsBoot}
	}
	return err
}

// watch polls the VM's status until done accepts it, and returns false if that takes longer than limit.
func (c *customization) watch(ctx context.Context, what string, limit time.Duration, done func(proxmox.GuestStatus) bool) (bool, error) {
	const shortest, longest, logEvery = 20 * time.Millisecond, 2 * time.Second, 30 * time.Second
	clock, progress := c.Client.Clock, c.Progress(ctx)
	var logged time.Time
	for began := clock.Now(); ; {
		status, err := c.Client.VMs.Status(ctx, c.Guest.Node, c.Guest.VMID)
		waited := clock.Now().Sub(began)
		switch {
		case err == nil && done(status):
			return true, nil
		case apierrors.IsNotFound(err), err != nil && !apierrors.CanKeepPolling(err), waited >= limit:
			return false, err
		case clock.Now().Sub(logged) >= logEvery:
			logged = clock.Now()
			progress(fmt.Sprintf("VM %d: waiting for %s", c.Guest.VMID, what))
		}
		if err := clock.Sleep(ctx, min(max(waited/2, shortest), longest)); err != nil {
			return false, err
		}
	}
}

// ejectSeed ejects the seed and records the stage, in one write.
func (c *customization) ejectSeed(ctx context.Context, record records.Customization, stage records.Stage) error {
	record.Stage = stage
	return c.Config.Write(ctx, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		update := proxmox.ConfigUpdate{Set: map[string]string{}}
		if _, inserted := records.ParseSeed(vmmodel.MediumIn(config.Get(record.Slot))); inserted {
			update.Set[record.Slot] = vmsettings.EmptyDrive
		}
		var err error
		if current, _ := lifecycle.CustomizationOf(config); current != record {
			update.Set["description"], err = lifecycle.WithCustomization(config, c.Guest, record)
		}
		return update, err
	})
}

// restoreDevices removes the seed's drive, and adds the volumes that the boot was without: the
// cloud-init drive and the TPM's state.
func (a *vmApply) restoreDevices(ctx context.Context, slot string) error {
	err := a.Config.Write(ctx, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		update := proxmox.ConfigUpdate{Set: map[string]string{}}
		w, err := a.wantedSettings(config)
		if tpm := vmsettings.TPMGroup.Device; err == nil && config.Get(tpm) == "" && w.Desired[tpm] != "" {
			update.Set[tpm] = w.Desired[tpm]
		}
		if err != nil || vmmodel.MediumIn(config.Get(slot)) != vmsettings.NoMedium {
			return update, err
		}
		values := maps.Clone(config.Current)
		delete(values, slot)
		if err = a.drive.add(config, values); values[slot] == "" {
			update.Delete = []string{slot}
		} else {
			update.Set[slot] = values[slot]
		}
		return update, err
	})
	if err != nil {
		return fmt.Errorf("cannot set the drives after the customization: %w", err)
	}
	return nil
}

// buildDigest identifies the planned template, apart from its timeouts.
func buildDigest(plan settings.Document, recipe string) string {
	digest := sha256.New()
	_, _ = fmt.Fprintln(digest, recipe)
	for _, name := range slices.Sorted(maps.Keys(plan.Values)) {
		if value := plan.Values[name]; name != "timeouts" && name != vmmodel.CustomizeName && settings.IsKnown(value) {
			_, _ = fmt.Fprintln(digest, name, value)
		}
	}
	return fmt.Sprintf("%.6x", digest.Sum(nil))
}

// createOrTakeOver creates the VM that becomes a customized template, or continues with the one of
// an earlier run that was killed.
func (c *customization) createOrTakeOver(ctx context.Context, spec lifecycle.VMSpec, wanted seedconfig.Customize) error {
	recipe, slot := wanted.Recipe(ctx), vmmodel.CustomizeSlot(c.Managed, isARM(c.Job, &guestconfig.Config{Node: spec.Node}))
	record := records.Customization{
		Stage: records.Customizing, Slot: slot, Storage: wanted.Storage.ValueString(), Recipe: recipe, Build: buildDigest(c.Plan, recipe),
	}
	if record.Slot == "" {
		return vmmodel.ErrNoCustomizeSlot
	}
	spec.Source = record.Encode()
	// The guest would prefer PVE's cloud-init drive to the seed. An empty drive keeps its place in
	// the boot order.
	if slot := vmmodel.DriveLocationOf(&guestconfig.Config{Current: spec.Settings}).Slot; slot != "" {
		spec.Settings[slot] = vmsettings.EmptyDrive
	}
	delete(spec.Settings, "protection")               // It would keep the drive from being removed, and a failed VM from being destroyed.
	delete(spec.Settings, vmsettings.TPMGroup.Device) // A TPM creates its keys at the first start, and clones would share them.

	// Each round takes one VM of an earlier run out of the way.
	for {
		created, err := lifecycle.CreateVM(ctx, c.Client, spec)
		left, found, same := lifecycle.SameBuild(err, record)
		if !same {
			return c.Creation.Record(created, err)
		}
		if created, err = lifecycle.TakeOver(ctx, c.Client, left); err != nil {
			return fmt.Errorf("resume the build of an earlier run in %s: %w", left, err)
		}
		switch {
		case created.Guest.VMID == 0:
		case found.Stage != records.CustomizeFailed:
			return c.Creation.Record(created, nil)
		default:
			if err := destroyFailedBuild(ctx, c.Client, created, found, c.Progress(ctx)); err != nil {
				return err
			}
		}
	}
}

// customizeFailure is why a guest did not become a template. Other errors, such as those of the API,
// leave a build that can be resumed.
type customizeFailure struct {
	cause, remedy string
	// console tells what the VM's console shows. It is "" if there is nothing to see.
	console string
}

func (f customizeFailure) Error() string { return f.cause }

const (
	showsErrors = "Press Enter there: cloud-init's errors are shown above the login prompt, and its whole output is in /var/log/cloud-init-output.log."
	showsBoot   = "It shows how far the VM has come."
)

// cpuTypeOf returns the CPU type of an x86 VM.
func cpuTypeOf(config *guestconfig.Config) string {
	model, _ := vmsettings.CPUType.Get(config.Get("cpu"))
	return cmp.Or(model, vmsettings.DefaultCPU)
}

// isOldCPU reports whether a CPU type is one of the generic ones that lack x86-64-v2.
func isOldCPU(model string) bool { return model == "kvm64" || model == "qemu64" }

// cpuAdvice names the systems that do not boot on a VM's CPU type, or returns "".
func cpuAdvice(job *guestapply.Job, config *guestconfig.Config) string {
	switch model := cpuTypeOf(config); {
	case isARM(job, config):
	case isOldCPU(model):
		return fmt.Sprintf("Rocky Linux, AlmaLinux and RHEL do not boot on the CPU type %s: set cpu.type to x86-64-v2-AES for version 9, and to x86-64-v3 for version 10. "+
			"Talos needs x86-64-v2-AES too. ", model)
	case strings.HasPrefix(model, "x86-64-v2"):
		return fmt.Sprintf("Rocky Linux, AlmaLinux and RHEL 10 do not boot on the CPU type %s: set cpu.type to x86-64-v3 for them. ", model)
	}
	return ""
}

// fail records a failure and deletes the seed. The VM is left as it is.
func (c *customization) fail(ctx context.Context, config *guestconfig.Config, record records.Customization, failure customizeFailure) error {
	err := c.ejectSeed(ctx, record, records.CustomizeFailed)
	if err == nil {
		err = deleteCustomizeSeeds(ctx, c.Client, c.Guest, record.Storage)
	}
	remedy := failure.remedy + fmt.Sprintf("No template was created. VM %d is kept for you to look at", c.Guest.VMID)
	if failure.console == "" {
		remedy += "."
	} else {
		remedy += fmt.Sprintf(": in Proxmox VE, select it on node %s and open Console", c.Guest.Node)
		if config.Get("serial0") != "" {
			remedy += fmt.Sprintf(", or run `qm terminal %d` on that node", c.Guest.VMID)
		}
		remedy += ". " + failure.console
	}
	remedy += " The next apply destroys the VM and builds the template again."
	if err != nil {
		remedy += "\n\nThe seed could not be removed yet: " + err.Error()
	}
	return &guestapply.DiscardedError{Cause: failure.cause, Remedy: remedy}
}

// recordTaintedBuild notes in the marker of an interrupted build that it is saved to the state, so that
// its replacement can be created before it is destroyed. If that fails, the next create treats the VM
// as that of a killed run, and its error names the ways out.
func (c *customization) recordTaintedBuild(ctx context.Context) {
	const limit = 10 * time.Second // The user is waiting for the run to end.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), limit)
	defer cancel()
	_, _ = lifecycle.Configure(ctx, c.Client, c.Guest, nil, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		record, unfinished := lifecycle.CustomizationOf(config)
		if !unfinished || record.Stage == records.CustomizeFailed {
			return proxmox.ConfigUpdate{}, nil
		}
		record.InState = true
		description, err := lifecycle.WithCustomization(config, c.Guest, record)
		return proxmox.ConfigUpdate{Set: map[string]string{"description": description}}, err
	})
}
