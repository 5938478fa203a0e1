package vm

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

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
		err = a.bootWithSeed(ctx, config, record, wanted)
	} else {
		err = a.checkBootedOnce(ctx)
	}
	if err == nil {
		err = a.ejectCustomizeSeed(ctx, record, records.Customized)
	}
	if err == nil {
		err = a.awaitPowerOff(ctx)
	}
	if failure, failed := errors.AsType[customizeFailure](err); failed {
		return a.failCustomize(ctx, config, record, failure)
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
func (a *vmApply) bootWithSeed(ctx context.Context, config *guestconfig.Config, record records.Customization, wanted seedconfig.Customize) error {
	owner, macs := records.SeedOwner(a.Guest.UID), map[string]string{}
	for slot, nic := range config.NICs() {
		if nic.MAC != nil {
			macs[slot] = *nic.MAC
		}
	}
	model := wanted.Model(owner)
	resolver, err := model.NodeResolver(ctx, a.Client, a.Guest.Node, settings.At(vmmodel.CustomizeName), a.Diags)
	if err != nil {
		return err
	}
	image, err := model.Image(seedconfig.Context{HostName: a.Plan.Name(), MACs: macs, NodeResolver: resolver, ForTemplate: true})
	if err != nil {
		return fmt.Errorf("cannot build the seed: %w", err)
	}
	if name, inserted := records.ParseSeed(vmmodel.MediumIn(config.Get(record.Slot))); !inserted || name.UID != owner {
		name = records.Seed{Storage: record.Storage, UID: owner, Digest: image.Digest}
		upload := func() error { _, err := seedconfig.Put(ctx, a.Client, a.Guest.Node, name, image); return err }
		if err := a.Permission.Wait(upload); err != nil {
			return fmt.Errorf("cannot upload the seed: %w", err)
		}
		err := a.Configure(ctx, func(*guestconfig.Config) (proxmox.ConfigUpdate, error) {
			drive, err := vmsettings.Medium{}.Put("", name.String())
			return proxmox.ConfigUpdate{Set: map[string]string{record.Slot: drive}}, err
		})
		if err != nil {
			return fmt.Errorf("cannot insert the seed: %w", err)
		}
	}
	if _, err := lifecycle.Power(ctx, a.Client, a.Guest, a.Permission.Take(), lifecycle.PowerRunning, a.Power.Options(ctx)); err != nil {
		return fmt.Errorf("cannot start the VM: %w", err)
	}
	return a.awaitSuccess(ctx, config, record.Slot, wanted.Limit())
}

// awaitSuccess waits for the guest's signal; see [seed.Listener].
func (a *vmApply) awaitSuccess(ctx context.Context, config *guestconfig.Config, slot string, limit time.Duration) error {
	var listener seed.Listener
	var outcome seed.Outcome
	reported, read := false, false
	ended, err := a.watch(ctx, "cloud-init to customize the template", limit, func(status proxmox.GuestStatus) bool {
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
				slot, vmsettings.DriveSlotName, cpuAdvice(config)),
			console: showsBoot,
		}
	}
	return customizeFailure{
		cause:   fmt.Sprintf("timed out after %s waiting for cloud-init", limit),
		remedy:  "Check that the image boots and has cloud-init, or raise customize.timeout. " + cpuAdvice(config),
		console: showsBoot,
	}
}

// checkBootedOnce fails if someone has started the VM since an earlier run customized it. The tasks
// of other users are listed only with Sys.Audit on the node.
func (a *vmApply) checkBootedOnce(ctx context.Context) error {
	newestFirst, err := a.Client.Tasks.List(ctx, a.Guest.Node, proxmox.TaskFilter{VMID: a.Guest.VMID})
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
func (a *vmApply) awaitPowerOff(ctx context.Context) error {
	stopped, err := a.watch(ctx, "the customized VM to power off", powerOffTimeout, func(status proxmox.GuestStatus) bool { return !status.Running() })
	if err == nil && !stopped {
		return customizeFailure{cause: fmt.Sprintf("timed out after %s waiting for the guest to power off", powerOffTimeout), console: showsBoot}
	}
	return err
}

// watch polls the VM's status until done accepts it, and returns false if that takes longer than limit.
func (a *vmApply) watch(ctx context.Context, what string, limit time.Duration, done func(proxmox.GuestStatus) bool) (bool, error) {
	const shortest, longest, logEvery = 20 * time.Millisecond, 2 * time.Second, 30 * time.Second
	clock, progress := a.Client.Clock, a.Progress(ctx)
	var logged time.Time
	for began := clock.Now(); ; {
		status, err := a.Client.VMs.Status(ctx, a.Guest.Node, a.Guest.VMID)
		waited := clock.Now().Sub(began)
		switch {
		case err == nil && done(status):
			return true, nil
		case apierrors.IsNotFound(err), err != nil && !apierrors.CanKeepPolling(err), waited >= limit:
			return false, err
		case clock.Now().Sub(logged) >= logEvery:
			logged = clock.Now()
			progress(fmt.Sprintf("VM %d: waiting for %s", a.Guest.VMID, what))
		}
		if err := clock.Sleep(ctx, min(max(waited/2, shortest), longest)); err != nil {
			return false, err
		}
	}
}

// ejectCustomizeSeed ejects the seed and records the stage, in one write.
func (a *vmApply) ejectCustomizeSeed(ctx context.Context, record records.Customization, stage records.Stage) error {
	record.Stage = stage
	return a.Configure(ctx, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		update := proxmox.ConfigUpdate{Set: map[string]string{}}
		if _, inserted := records.ParseSeed(vmmodel.MediumIn(config.Get(record.Slot))); inserted {
			update.Set[record.Slot] = vmsettings.EmptyDrive
		}
		var err error
		if current, _ := lifecycle.CustomizationOf(config); current != record {
			update.Set["description"], err = lifecycle.WithCustomization(config, a.Guest, record)
		}
		return update, err
	})
}

// restoreDevices removes the seed's drive, and adds the volumes that the boot was without: the
// cloud-init drive and the TPM's state.
func (a *vmApply) restoreDevices(ctx context.Context, slot string) error {
	err := a.Configure(ctx, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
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
		if err = a.addCloudInitDrive(config, values); values[slot] == "" {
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
