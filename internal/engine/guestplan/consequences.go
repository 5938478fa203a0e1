package guestplan

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/consequences"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// announceConsequences warns of the effects of an update on its guest, such as a restart or a deleted volume. The
// predicted guest decides which effects occur. The planners and the checks only supply details for the messages.
func (k checker) announceConsequences(ctx context.Context, c *Change, f *Findings) (warnsOfPending bool) {
	isSettled := !c.Changes() && len(c.State.RebootRequired())+len(c.PendingCloudInit.Unlisted) == 0
	updatesGuest := c.UpdatesInPlace() && !c.Kind.OnlyTemplates
	if !updatesGuest || isSettled || f.HasError() {
		return false
	}
	statements := announcement{c, f}.statements(ctx)
	isOpen := slices.ContainsFunc(statements, func(s consequences.Statement) bool { return s.Holds == predict.Maybe })
	canReadGuest := c.Client != nil && !c.WasRead()
	if isOpen && canReadGuest && c.Config.IsFullyKnown() {
		read, _ := c.Read(ctx) // After an error, the statements stay uncertain.
		statements = announcement{read, f}.statements(ctx)
	}
	kept := c.describeKeptVolumes()
	if i := slices.IndexFunc(statements, func(s consequences.Statement) bool { return s.Of == consequences.Unplug && s.Holds != predict.No }); i >= 0 {
		statements[i].Detail += kept
	} else if kept != "" {
		k.Diags.AddWarning("A removed disk keeps its data, and blocks the guest's destroy", kept)
	}
	for _, s := range statements {
		if !s.IsImplied {
			s.Warn(k.Diags, c.Kind.Kind, c.who())
		}
		if s.Of == consequences.Pending && s.Holds != predict.No {
			warnsOfPending = true
		}
	}
	if !warnsOfPending {
		announcement{c, f}.warnOfEarlierChanges(k.Diags)
	}
	return warnsOfPending
}

// announcement builds the warnings about an update's effects.
type announcement struct {
	*Change
	// The field found has the details that the checks supply for the warnings.
	found *Findings
}

// statements returns what the plan may say about each possible effect of the update, such as a restart or a deleted
// volume. Whether cloud-init runs its user data again is not included, because that follows from the contents of the
// seed image.
func (a announcement) statements(ctx context.Context) []consequences.Statement {
	ofReinstall, otherDeletions := a.deletions(ctx)
	outages := []consequences.Statement{{Of: consequences.Reinstall, Holds: a.Reinstall.Happens, At: settings.At("reinstall"), Detail: a.Reinstall.How + ofReinstall}}
	if cut := a.describePowerCut(consequences.Reinstall); cut != "" {
		outages[0].Detail += "\n\n" + strings.TrimSpace(cut)
	}
	if a.Decided.Rebuild.Restores() {
		outages[0].Of, outages[0].At = consequences.Restore, settings.At(guestschema.RestoreFromName)
	}
	var others []consequences.Statement
	if guests.WasSeenUp(a.State) {
		outages = append(outages, a.restart(), a.migrationWithDowntime(), a.disconnection())
		others = []consequences.Statement{a.unplug(), a.shutdown(), a.pause(), a.liveMigration(), a.pendingChanges()}
	}
	if i := slices.IndexFunc(outages, func(s consequences.Statement) bool { return s.Holds != predict.No }); i >= 0 {
		outages[i].Detail += a.describeTurn()
	}
	return slices.Concat(outages, others, []consequences.Statement{otherDeletions})
}

func (a announcement) restart() consequences.Statement {
	after := a.After()
	s := consequences.Statement{Of: consequences.Restart, Holds: after.Restarts, At: settings.At("reboot")}
	const allowed = " The reboot attribute allows the restart."
	switch cause := a.describeCauseOfReboot(); {
	case s.Holds == predict.No:
	case a.ResumesSetup:
		s.Detail = afterSetup
	case a.Decided.StopsToMove && a.DeletesMountPoint() == predict.Yes:
		s.Detail = "It is down during the update, because a running container cannot give up a mount point." + allowed
	case a.Decided.StopsToMove:
		s.Detail = "It is down while its volumes move, because " + a.explainStop() + allowed
	case a.MayStopToMove && after.Reboots != predict.Yes && a.DeletesMountPoint() == predict.No:
		s.Detail = fmt.Sprintf("The place of a volume is unknown until apply. If it differs, the %s is down while that volume moves.", a.Kind)
	case s.Holds == predict.Yes:
		s.Detail = fmt.Sprintf("The %s has to restart for %s.%s", a.Kind, cause, allowed)
	case !a.Config.IsFullyKnown():
		s.Detail = fmt.Sprintf("A value is unknown until apply, so the %s may have to restart for %s.%s", a.Kind, cause, allowed)
	default:
		s.Detail = fmt.Sprintf("The apply first tries %s in the running %s, and restarts it if the guest does not cooperate.%s", cause, a.Kind, allowed)
	}
	s.Detail += a.describeEarlierChanges(strings.Contains(s.Detail, pendingChangeOf)) + a.describePowerCut(s.Of)
	return s
}

// explainStop returns the end of a sentence, with its period, that names the volumes that PVE moves only in a stopped
// guest.
func (a announcement) explainStop() string {
	return fmt.Sprintf("Proxmox VE cannot move the %s of a running %s.", cmp.Or(a.found.StoppedOnly, "volumes"), a.Kind)
}

const afterSetup = "An earlier apply has not finished its setup. The container is shut down once its script has ended, and is started again if it is to run."

const pendingChangeOf = "the pending change of "

// describeEarlierChanges names the pending changes of earlier applies that a restart puts into effect, although the
// diff does not show them. areNamed is set if the warning already names them as the cause of the restart.
func (a announcement) describeEarlierChanges(areNamed bool) (detail string) {
	var waiting, unread []string
	for _, key := range a.State.RebootRequired() {
		isInDiff := len(a.changedAttributes(func(other string) bool { return other == key })) > 0
		switch isForCloudInit := a.Kind.IsCloudInitKey(key); {
		case isForCloudInit && !guests.RebootsForCloudInit(a.Plan):
			unread = append(unread, key)
		case !areNamed && !isInDiff:
			waiting = append(waiting, key)
		}
	}
	if len(waiting) > 0 {
		detail = " That also puts " + pendingChangeOf + strings.Join(waiting, ", ") + " into effect."
	}
	if len(unread) > 0 {
		detail += " cloud-init then also reads " + pendingChangeOf + strings.Join(unread, ", ") + ", which may run the user data again."
	}
	return detail
}

// describeCauseOfReboot names the changes that require the reboot at the end of the update.
func (a announcement) describeCauseOfReboot() string {
	after := a.After()
	names := a.changedAttributes(func(key string) bool { return after.Waited[key] >= max(after.Reboots, predict.Maybe) })
	if guests.RebootsForCloudInit(a.Plan) {
		// An edit of cloud_init causes no reboot if it only sets values that the VM already has.
		inputs := slices.DeleteFunc(a.CloudInitInputs(), func(name string) bool {
			return name == "cloud_init" && !slices.Contains(a.found.CloudInitChanges, name)
		})
		names = slices.Compact(slices.Sorted(slices.Values(append(names, inputs...))))
	}
	switch pending := a.State.RebootRequired(); {
	case len(names) > 0:
		return "the change of " + strings.Join(names, ", ")
	case len(pending) > 0:
		return pendingChangeOf + strings.Join(pending, ", ")
	}
	return "the change"
}

// shutdown returns the plan's warning that the update shuts the guest down. There is no warning for a graceful shutdown
// that an edit of power asks for, because the diff already shows that.
func (a announcement) shutdown() consequences.Statement {
	s := consequences.Statement{Of: consequences.Shutdown, Holds: a.After().ShutsDown, At: settings.At("power")}
	switch {
	case a.ResumesSetup:
		s.Detail = afterSetup
	case s.Holds == predict.Maybe:
		s.Detail = "That depends on power, enforce_power or ha, whose value is unknown until apply."
	case !guests.Stops(a.Plan, a.State):
		s.At, s.Detail = settings.At(guestschema.HA.Name).AtName("state"), "The HA manager stops it because of ha.state, and the apply waits for that."
	case a.Differs("power") && a.describePowerCut(s.Of) == "":
		s.Holds = predict.No
	case a.Differs("power"):
		s.Detail = `It stays down until power is "running" again.`
	default:
		s.Detail = `It was started although power is "stopped". To keep it running, set power = "running".`
	}
	s.Detail += a.describePowerCut(s.Of)
	return s
}

// pause returns the plan's warning that the update pauses the guest. There is no warning if the attribute power is
// unknown, because the plan then already warns that the guest may be shut down, or if the diff shows its edit.
func (a announcement) pause() consequences.Statement {
	s := consequences.Statement{Of: consequences.Pause, At: settings.At("power"), Detail: `It does not respond until power is "running" again.`}
	if a.Plan.Power() == guests.PowerPaused && a.State.Status() != guests.PowerPaused && !a.Differs("power") {
		pauses := guests.ChangesPower(a.Plan, a.State)
		s.Holds = predict.Known(pauses).Unless(!pauses && a.HasUnknown("enforce_power"))
	}
	return s
}

// liveMigration returns the plan's warning that the VM is live-migrated. There is no warning if the Terraform
// configuration names the target node and no volume changes its storage, because the diff already shows that.
func (a announcement) liveMigration() consequences.Statement {
	if node := a.Config.Node(); node != "" && node == a.Plan.Node() && len(a.Decided.StorageMap) == 0 {
		return consequences.Statement{}
	}
	return consequences.Statement{
		Of: consequences.LiveMigration, Holds: a.After().MigratesLive, At: settings.At("node"),
		Detail: fmt.Sprintf("%s keeps running while it moves %s.%s", a.who(), a.describeRoute(), a.found.Migration.How),
	}
}

func (a announcement) migrationWithDowntime() consequences.Statement {
	cause := "Proxmox VE cannot migrate a running container."
	if a.Kind.Kind == guestconfig.KindVM {
		cause = a.explainStop()
	}
	return consequences.Statement{
		Of: consequences.MigrationWithDowntime, Holds: a.After().MigratesWithDowntime, At: settings.At("node"),
		Detail: fmt.Sprintf("It is shut down, moved %s, and started there. %s%s", a.describeRoute(), cause, a.found.Migration.How) + a.describeEarlierChanges(false),
	}
}

func (a announcement) describeRoute() string {
	return "from " + a.State.Node() + " to " + cmp.Or(a.Plan.Node(), strings.Join(a.Targets, " or "), "a node that is unknown until apply")
}

// disconnection returns the plan's warning that the update disconnects network devices. There is no warning for a guest
// that goes down anyway, or where the diff shows all that happens to the device.
func (a announcement) disconnection() consequences.Statement {
	after := a.After()
	s := consequences.Statement{Of: consequences.Disconnection, At: settings.At("network")}
	for _, slot := range slices.Sorted(maps.Keys(after.Disconnected)) {
		if after.GoesDown == predict.Yes || a.turnsLinkDown(slot) || a.isOnlyRewired(slot) {
			continue
		}
		s.Holds = max(s.Holds, after.Disconnected[slot])
		switch isDown, _ := after.Wanted.Get(slot).Property("link_down"); {
		case after.Disconnected[slot] == predict.No:
		case after.Disconnected[slot] == predict.Maybe:
			s.Detail += fmt.Sprintf(" That depends on a value of %s that the plan does not know.", slot)
		case after.Wanted.Get(slot).Exists() != predict.No && isDown == "1":
			s.Detail += fmt.Sprintf(" The link of %s stays down.", slot)
		case a.keepsOldLease(slot):
			s.Detail += fmt.Sprintf(" %s changes its network at once, but gets an address from DHCP or SLAAC in the new network only at the next start. "+
				"Unless the old address works there, the container is cut off until it is restarted. To let the apply do that, set reboot = %q.", slot, guestschema.RebootAuto)
		case a.awaitsDHCPClient(slot):
			s.Detail += fmt.Sprintf(" %s gets no address from DHCP until the container is restarted. To let the apply do that, set reboot = %q.", slot, guestschema.RebootAuto)
		case slices.Contains(a.found.CutOff, slot):
			s.Detail += fmt.Sprintf(" %s changes its network at once, but its address only at the next boot. Unless the old address works in the new network, the VM is cut off there "+
				"until it is rebooted. To let the apply do that, set reboot = %q.", slot, guestschema.RebootCloudInit)
		case a.Stays(slot):
			s.Detail += fmt.Sprintf(" %s is then connected with its inherited options.", slot)
		case after.Wanted.Get(slot).Exists() != predict.No:
			s.Detail += fmt.Sprintf(" The change of %s interrupts its traffic for a moment.", slot)
		case len(after.Wanted.Keys(guestconfig.NetworkSlots)) == 0:
			s.Detail += fmt.Sprintf(" %s is removed, and no network device is left. To keep it, set network = { %[1]s = {} }.", slot)
		default:
			s.Detail += fmt.Sprintf(" %s is removed.", slot)
		}
	}
	s.Detail = strings.TrimSpace(s.Detail)
	return s
}

// turnsLinkDown reports whether link_down = true is new in the configuration of a network device.
func (a announcement) turnsLinkDown(slot string) bool {
	at := settings.At("network").AtMapKey(slot).AtName("link_down")
	return settings.IsTrue(a.Config.At(at)) && !settings.IsTrue(a.State.At(at))
}

// isOnlyRewired reports whether the diff shows an edit of a container's interface that is connected again at once.
func (a announcement) isOnlyRewired(slot string) bool {
	after, at := a.After(), settings.At("network").AtMapKey(slot)
	device := after.Wanted.Get(slot)
	isDown, isKnown := device.Property("link_down")
	isConnected := device.Exists() == predict.Yes && isKnown && isDown != "1"
	planned := a.Plan.Network()[slot]
	isEdited := !settings.IsNull(a.Config.At(at)) && settings.IsFullyKnown(a.Config.At(at)) && !settings.IsSame(planned, a.State.Network()[slot])
	return a.Kind.Kind == guestconfig.KindContainer && isEdited && isConnected && after.Pending[slot] == predict.No
}

// awaitsDHCPClient reports whether an interface of a running container gets its DHCP client only at the next start.
func (a announcement) awaitsDHCPClient(slot string) bool {
	after := a.After()
	return a.Kind.Kind == guestconfig.KindContainer && after.Pending[slot] == predict.Yes && strings.Contains(after.Wanted.Get(slot).Text, "=dhcp")
}

// isCutOffUntilRestart reports whether the warning about a disconnection asks for a restart because of this device.
func (a announcement) isCutOffUntilRestart(slot string) bool {
	after := a.After()
	isDown, _ := after.Wanted.Get(slot).Property("link_down")
	isAnnounced := after.Disconnected[slot] == predict.Yes && after.GoesDown != predict.Yes && isDown != "1"
	return isAnnounced && (a.keepsOldLease(slot) || a.awaitsDHCPClient(slot) || slices.Contains(a.found.CutOff, slot))
}

// keepsOldLease reports whether an interface of a running container moves to another network, but keeps the address
// that it got from DHCP or SLAAC in the old network.
func (a announcement) keepsOldLease(slot string) bool {
	if a.Kind.Kind != guestconfig.KindContainer || a.After().Pending[slot] != predict.Yes {
		return false
	}
	stale := a.PendingCloudInit.Stale.After(a.Before().Current.Texts(), a.After().Current.Texts(), nil)
	return stale.HasOldLease(slot)
}

// unplug returns the plan's warning that the update unplugs disks from a running VM. There is no warning if the VM goes
// down anyway. It omits a disk whose deletion has a warning of its own.
func (a announcement) unplug() consequences.Statement {
	after := a.After()
	s := consequences.Statement{Of: consequences.Unplug, At: settings.At("disks")}
	var slots []string
	for _, slot := range slices.Sorted(maps.Keys(after.Unplugged)) {
		if after.GoesDown != predict.Yes && !a.Decided.Deletes.Has(a.OwnVolume(slot)) {
			slots, s.Holds = append(slots, slot), max(s.Holds, after.Unplugged[slot])
		}
	}
	s.Detail = fmt.Sprintf("Unmount %s in the guest first, because whatever uses a disk fails when it leaves the running VM. ", strings.Join(slots, ", "))
	if s.Holds == predict.Maybe {
		s.Detail = "That depends on a value that the plan does not know. " + s.Detail
	}
	return s
}

// describeTurn returns a paragraph for a warning, which explains how many members of the guest's rolling update group
// go down at a time. It returns "" unless the guest is a running member of such a group.
func (a announcement) describeTurn() string {
	policy := guests.PolicyOf(a.Plan)
	isServing := a.State.Provisioned() && a.State.Status() == guests.PowerRunning
	if policy.Group == "" || !isServing || !guests.ShouldRun(a.Plan) {
		return ""
	}
	limit := fmt.Sprint(policy.MaxUnavailable)
	if settings.IsUnknown(guests.RollingFields(a.Plan)["max_unavailable"]) {
		limit = "max_unavailable"
	}
	turn := fmt.Sprintf("\n\nMembers of the group %q go down %s at a time.", policy.Group, limit)
	if !ChecksReadiness(a.Plan) {
		turn += " The next one goes down as soon as this one runs. To check more, set wait_for, ready_command or ready_url."
	}
	return turn
}
