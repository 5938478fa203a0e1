package ctplan

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
	"terraform-provider-proxmox/internal/tfbase/forecast"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// checkSystem compares a container's settings with the system in its OS template, and with the files of its node. The
// API shows only a template's name and size, so a finding may be wrong.
func checkSystem(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	checkTimeZone(ctx, c, f)
	checkHookScript(ctx, c, f)
	checkOCIImage(ctx, c, f)
	checkEnvironment(ctx, c, f)
	checkRootSize(ctx, c, f)
	warnOfLittleMemory(ctx, c, f)
}

// unpacksTemplate reports whether the apply unpacks an OS template into the container.
func unpacksTemplate(c *guestplan.Change) bool {
	return createsFromOSTemplate(c) || reinstalls(c)
}

// createsFromOSTemplate reports whether the plan creates a container that is neither cloned nor restored.
func createsFromOSTemplate(c *guestplan.Change) bool {
	return c.Creates() && !inherits(c.Config)
}

// keepsTemplate reports whether a reinstall unpacks the template that the container already has.
func keepsTemplate(c *guestplan.Change) bool { return c.Recreates() && !c.Differs("template") }

// unpackFactors estimate how many times the size of its file a template takes in a root volume, by its extension.
var unpackFactors = map[string]float64{".gz": 3, ".bz2": 4, ".xz": 5, ".zst": 5}

// templateSize returns the size of the template's file, or 0 if that is not known or the run replaces the file.
func templateSize(ctx context.Context, c *guestplan.Change, template string) codec.Size {
	if _, isPlanned := c.Client.View.PlannedFile(c.Node, template); isPlanned || template == "" {
		return 0
	}
	files, _ := c.Client.View.Files(ctx, c.Node, codec.Mount{Volume: template}.Storage(), "vztmpl") // checkTemplate reports any error.
	for _, file := range files {
		if file.VolID == template {
			return codec.Size(file.Size)
		}
	}
	return 0
}

// checkRootSize reports a root volume that is too small for the template.
func checkRootSize(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	isTooLate := handover.IsRepeated(ctx) && c.Creates() // PVE's own error is about to follow, and says the same.
	if !unpacksTemplate(c) || isTooLate || f.HasError() {
		return
	}
	configured := settings.Field(c.Config.Values["root_volume"], "size_gib")
	size := codec.Size(ctmodel.DefaultRootGiB << 30)
	had := codec.ParseMount(deviceOf(c, ctmodel.RootSlot)).Size
	switch {
	case settings.IsKnown(configured):
		size = settings.BytesOf(configured)
	case settings.IsUnknown(configured), settings.IsUnknown(c.Config.Values["root_volume"]):
		return
	case had != nil:
		size = *had
	}
	template := c.Config.Text("template")
	factor := cmp.Or(unpackFactors[filepath.Ext(template)], 1)
	storage := cmp.Or(settings.TextOf(settings.Field(c.Plan.Values["root_volume"], "storage")), c.Defaults.Storage)
	if compresses := storageType(ctx, c, storage) == "zfspool"; compresses {
		factor = max(factor/2, 1)
	}
	fileSize := templateSize(ctx, c, template)
	estimate := codec.Size(factor * float64(fileSize))
	isAsBefore := keepsTemplate(c) && had != nil && size >= *had
	if size == 0 || size >= estimate || isAsBefore {
		return
	}
	at := ctmodel.VolumeAt(ctmodel.RootSlot).AtName("size_gib")
	remedy := fmt.Sprintf("Set root_volume.size_gib to at least %v. The root volume has %d MiB, and the file of %s has %d MiB",
		math.Ceil(settings.InGiB(estimate)), size>>20, template, fileSize>>20)
	if size < fileSize {
		f.WillNotRun(forecast.Storage.Finds(at, "A container cannot be created: its root volume is smaller than its template", remedy+" before it is unpacked."))
		return
	}
	f.AddAttributeWarning(at, "A container's template may not fit into its root volume", fmt.Sprintf("%s, or about %d MiB once it is unpacked.", remedy, estimate>>20))
}

// checkOCIImage reports the settings that do not work with an OCI image. A .tar file may also be an ordinary template.
func checkOCIImage(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	template := c.Config.Text("template")
	if !unpacksTemplate(c) || !ctmodel.MayBeOCIImage(template) {
		return
	}
	if version, _ := c.Client.Cluster.Version(ctx); !version.AtLeast(9, 1) { // An unknown version rejects nothing.
		return
	}
	old := c.OldGuest(ctx)
	// The old guest's template is known only in a reinstall. Otherwise it may have been the same file.
	report := func(wasSo bool, at path.Path, summary, detail string) {
		switch {
		case wasSo && keepsTemplate(c):
		case wasSo && !c.Recreates():
			f.AddAttributeWarning(at, summary, detail)
		default:
			f.WillNotRun(forecast.Settings.Finds(at, summary, detail))
		}
	}
	if privileged := c.Plan.Values["unprivileged"]; settings.IsKnown(privileged) && !settings.IsTrue(privileged) {
		report(old != nil && old.Get("unprivileged") != "1", settings.At("unprivileged"), "A privileged container cannot be created from an OCI image",
			fmt.Sprintf("Set unprivileged = true if %s is an OCI image. Proxmox VE can unpack one only for an unprivileged container.", template))
	}
	after := c.After().Wanted
	for _, slot := range after.Keys(guestconfig.NetworkSlots) {
		device := after.Get(slot)
		if settings.IsNull(settings.Field(c.Config.Network()[slot], "host_managed")) {
			device = device.With("host-managed") // That of a new interface depends on the image.
		}
		if c.After().Up == predict.No || !leavesSLAACToPVE(device) {
			continue
		}
		report(old != nil && leavesSLAACToPVE(predict.Value{Text: old.Get(slot)}), settings.At("network").AtMapKey(slot), "A container from an OCI image cannot start with SLAAC",
			fmt.Sprintf("Use the method dhcp or a static IPv6 address, or set host_managed = false for %s. If %s is an OCI image with its own entrypoint, "+
				"Proxmox VE turns host_managed on, which does not support the method auto.", slot, template))
	}
}

// leavesSLAACToPVE reports whether a connected interface is known to use SLAAC, and not to set host-managed.
func leavesSLAACToPVE(device predict.Value) bool {
	method, _ := device.Property("ip6")
	hostManaged, knowsManager := device.Property("host-managed")
	linkDown, knowsLink := device.Property("link_down")
	omitsHostManaged := knowsManager && hostManaged == ""
	isConnected := knowsLink && linkDown != "1"
	return method == "auto" && omitsHostManaged && isConnected
}

// leastForSystemd is the memory in MiB below which systemd and its services hardly start.
const leastForSystemd = 64

// systemdSystems are the OS types, and the first words of template names, of the distributions with systemd.
var systemdSystems = []string{"almalinux", "archlinux", "centos", "debian", "fedora", "nixos", "openeuler", "opensuse", "rockylinux", "ubuntu"}

// warnOfLittleMemory warns of a new memory size that was probably meant as GiB. PVE starts such a container, and
// Alpine or a single program may need no more. The plan that the apply repeats cannot see what a replaced one ran with.
func warnOfLittleMemory(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	configured := settings.Field(c.Config.Values["memory"], "mib")
	if !settings.IsKnown(configured) || c.After().Up == predict.No || handover.IsRepeated(ctx) {
		return
	}
	text := configured.String()
	mib, _ := strconv.Atoi(text) // It is an integer.
	if had, _ := c.Before().Wanted.Get("memory").Plain(); mib >= leastForSystemd || had == text || !runsSystemd(c) {
		return
	}
	if old := c.OldGuest(ctx); old != nil && old.Get("memory") == text {
		return
	}
	f.AddAttributeWarning(settings.At("memory").AtName("mib"), "A container may have too little memory for its system",
		fmt.Sprintf("memory.mib is in MiB: for %d GiB, set it to %d. A distribution with systemd needs at least %d MiB.", mib, mib<<10, leastForSystemd))
}

// runsSystemd reports whether the container's template or OS type names a distribution with systemd, which no entrypoint replaces.
func runsSystemd(c *guestplan.Change) bool {
	system := settings.TextOf(c.Predicted("os_type"))
	template := c.Plan.Text("template")
	if unpacksTemplate(c) {
		system, _, _ = strings.Cut(filepath.Base(template), "-")
	}
	hasEntrypoint := settings.TextOf(c.Predicted("entrypoint")) != "" || ctmodel.MayBeOCIImage(template)
	return slices.Contains(systemdSystems, system) && !hasEntrypoint
}
