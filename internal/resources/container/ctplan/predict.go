package ctplan

import (
	"cmp"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
)

// predictor is the container's part of the prediction.
type predictor struct{}

// Copy returns how a new container is cloned or restored. A restore puts all volumes on one storage.
func (predictor) Copy(c *guestplan.Change) *predict.Copy {
	if !inherits(c.Config) {
		return nil
	}
	root, restores := c.Config.Values["root_volume"], guests.IsRestored(c.Config)
	copied := &predict.Copy{
		VMID: c.Plan.VMID(), Storage: ctmodel.StorageOfClone(c.Config, c.Defaults), Restores: restores,
		HasUnknownStorage: settings.IsUnknown(root) || settings.IsUnknown(settings.Field(root, "storage")),
		Linked:            predict.Known(ctmodel.IsLinked(c.Config) && !restores).Unless(c.HasUnknown("linked_clone")),
	}
	if restores && c.Source != nil {
		copied.Storage = cmp.Or(copied.Storage, codec.ParseMount(c.Source.Get(ctmodel.RootSlot)).Storage())
	}
	return copied
}

// NewDevice returns the initial value of a slot, as the apply does.
func (predictor) NewDevice(c *guestplan.Change, g *settings.Group, slot string) predict.Value {
	volume := settings.Field(c.Config.MountPoints()[slot], "volume")
	switch isUnread := c.Creates() && inherits(c.Config) && c.Source == nil; {
	case g == ctmodel.NetworkGroup:
		text := "name=eth" + strings.TrimPrefix(slot, "net")
		if c.Defaults.Bridge != "" {
			text += ",bridge=" + c.Defaults.Bridge
		}
		return predict.Value{Text: text}.Without("hwaddr", "type")
	case g != ctmodel.RootGroup && g != ctmodel.MountGroup:
		return predict.Value{}
	case settings.IsUnknown(volume): // It may be a path, which no backup includes.
		return predict.ExistingVolume("").Without("backup")
	case !settings.IsNull(volume):
		return predict.ExistingVolume(ctmodel.RawLine.Encode(settings.TextOf(volume)))
	case isUnread && slot == ctmodel.RootSlot:
		return predict.NewVolume(ctmodel.StorageOfClone(c.Config, c.Defaults))
	case isUnread:
		return predict.NewVolume("")
	}
	return predict.NewVolume(c.Defaults.Storage)
}

// WriteBaseline adds what a container gets from the provider. The API does not tell what an OS template sets.
func (p predictor) WriteBaseline(c *guestplan.Change, origin *guestplan.Origin, values *predict.Values, write func()) {
	if origin.IsNone {
		writeNewValues(c, values)
	}
	for slot, mount := range c.Elements(ctmodel.MountGroup.Name) {
		if ctmodel.IsHostPath(settings.TextOf(mount["volume"])) && values.Get(slot).Exists() == predict.No {
			values.Set(slot, p.NewDevice(c, ctmodel.MountGroup, slot)) // It would otherwise count as a new volume.
		}
	}
	recorded := values.Keys(guestconfig.NetworkSlots)
	write()
	if origin.IsNone && ctmodel.MayBeOCIImage(c.Plan.Text("template")) {
		writeHostManaged(values, recorded)
	}
}

// writeHostManaged gives the new interfaces of a baseline what they get with an OCI image's entrypoint, which no
// baseline has. It leaves the slots whose earlier values are recorded.
func writeHostManaged(values *predict.Values, recorded []string) {
	for _, slot := range values.Keys(guestconfig.NetworkSlots) {
		device := values.Get(slot)
		if managed, isKnown := device.Property("host-managed"); isKnown && managed == "" && !slices.Contains(recorded, slot) {
			device.Text, _ = settings.Prop{Name: "host-managed"}.Put(device.Text, "1") // It was just parsed.
			values.Set(slot, device)
		}
	}
}

// writeNewValues fills the keys of [ctmodel.NewValues] that have no value.
func writeNewValues(c *guestplan.Change, values *predict.Values) {
	if c.Plan.Values["unprivileged"].IsUnknown() {
		values.Set("features", values.Get("features").Without("nesting"))
		return
	}
	for key, text := range ctmodel.NewValues(c.Plan) {
		if values.Get(key).Text == "" {
			values.Set(key, predict.Value{Text: text})
		}
	}
}

// AddSteps adds what a container gets from its OS template, and a reinstall.
func (p predictor) AddSteps(c *guestplan.Change, _ predict.Guest, steps *predict.Steps) {
	mayResume := c.Unfinished() && (!settings.IsNull(c.Config.Values["reinstall"]) || restores(c))
	mayReinstall := c.Recreates() && !c.Decided.Rebuild.Exchanges()
	steps.Recreate = predict.Recreate{Happens: predict.Known(c.Recreates()).Unless(mayReinstall || mayResume), Held: c.Held}
	addSetupSteps(c, steps)
	steps.Gateways = ctmodel.GatewaysIn(c.Config)
	isUnpacked := createsFromOSTemplate(c) || steps.Recreate.Happens != predict.No
	writeSettings := steps.Write
	steps.Write = func(values *predict.Values) {
		if c.Backup != nil {
			writeBackup(c, values)
		} else if isUnpacked {
			for _, key := range ctmodel.KeysFromTemplate(c.Plan.Text("template")) {
				values.Set(key, predict.Unknown)
			}
		}
		if createsFromOSTemplate(c) {
			writeNewValues(c, values)
		}
		writeSettings(values)
		restoreGateways(c, values)
		for slot, volid := range c.Held {
			if values.Get(slot).Exists() == predict.No {
				values.Set(slot, predict.Value{Text: predict.NewVolume(codec.Mount{Volume: volid}.Storage()).Text, Open: true})
			}
		}
		if c.Creates() && values.Get(ctmodel.RootSlot).Exists() == predict.No {
			values.Set(ctmodel.RootSlot, p.NewDevice(c, ctmodel.RootGroup, ctmodel.RootSlot))
		}
	}
	if steps.Recreate.Happens == predict.No {
		return
	}
	for slot, effect := range effectsOf(c) {
		volume := steps.Volumes[slot]
		switch {
		case isCarriedOver(c, slot, effect):
		case effect != volumeRebuilt && effect != volumeRestored:
			steps.Recreate.Drops = append(steps.Recreate.Drops, slot)
		case isErased(c, slot) == predict.Maybe:
			volume.Replaced = predict.Maybe
		default:
			volume.Replaced = steps.Recreate.Happens
		}
		volume.IsRebuilt = (effect == volumeRebuilt || effect == volumeRestored) && !isNamedByID(c, slot)
		steps.Volumes[slot] = volume
	}
}

// restoreGateways puts back the configured gateways that a new method such as DHCP has removed, as the apply does.
func restoreGateways(c *guestplan.Change, values *predict.Values) {
	for slot, device := range c.Elements(ctmodel.NetworkGroup.Name) {
		for family, property := range map[string]string{"ipv4": "gw", "ipv6": "gw6"} {
			address, value := settings.Fields(device[family]), values.Get(slot)
			written, isKnown := value.Property(property)
			lacksGateway := isKnown && written == ""
			setsGatewayAndMethod := settings.IsKnown(address["gateway"]) && settings.IsKnown(address["method"])
			if !lacksGateway || !setsGatewayAndMethod {
				continue
			}
			value.Text, _ = settings.Prop{Name: property}.Put(value.Text, settings.TextOf(address["gateway"])) // Both were parsed.
			values.Set(slot, value)
		}
	}
}
