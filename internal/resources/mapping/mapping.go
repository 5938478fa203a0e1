package mapping

import (
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/rows"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

const pciMappingsPath = "/cluster/mapping/pci"

// A mapping gives devices on several nodes one name, so that a guest can use them on any of these
// nodes. PVE requires the whole device list in each update.
var (
	pciMapping = objects.Kind{
		Name: "pci_mapping", Noun: "PCI mapping", Plural: "pci_mappings", ID: "{name}", IsReplacedIfUnknown: true,
		Doc: "Manages a PCI resource mapping, which gives PCI devices on several nodes one name for passthrough.\n\nA VM refers to it " +
			"with `pci = { hostpci0 = { mapping = … } }`, and gets a free device on its node. Proxmox VE starts a VM only " +
			"if `id`, `subsystem_id`, `iommu_group` and `mediated` match the device exactly; the data source " +
			"`proxmox_pci_devices` shows the values. If the token has `Sys.Audit` on `/`, the plan checks these " +
			"attributes and reports the correct values. Each apply and refresh reports the mismatches that the nodes find.",
		List: pciMappingsPath, Item: pciMappingsPath + "/{id}", Updates: objects.WithDigest,
		Decode: decodeDevices, Reconcile: hideDeviceComments, Planned: objects.PlannedKeys("map", "mdev"), Check: checkPCIMapping, Inspect: verifyPCIMapping,
		Deletion: objects.Deletion{Options: objects.Keys("live-migration-capable"), Loss: pciUse.loss, Users: pciUse.uses()},
		Settings: settings.Group{Settings: append(mappingSettings("devices", "The devices.",
			rows.Checked(requiredProperty("path", "path", "The PCI address, such as `0000:01:00.0`, or `0000:01:00` for all functions of the device."),
				settings.Matching(pciAddress+`(;`+pciAddress+`)*`, "a PCI address with its domain, in lower case, such as 0000:01:00.0")),
			deviceID("id", "id", true, "The vendor and device id, as `lspci -n` shows them: `10de:2204`."),
			deviceID("subsystem_id", "subsystem-id", false, "The subsystem's vendor and device id, as `lspci -nv` shows them. Required "+
				"if the device has them, as nearly all do."),
			settings.Setting{Name: "iommu_group", Place: settings.Prop{Name: "iommugroup"}, Form: settings.Integer{}, Doc: "The device's IOMMU group. Required if the device is in a " +
				"group, as every device that can be passed through is."},
			deviceComment,
		), settings.Setting{
			Name: "mediated", Key: "mdev", Place: settings.Whole{}, Form: settings.Boolean{}, Absent: types.BoolValue(false),
			Doc: "Whether the devices are split into mediated devices (mdev). Must be `true` if they support that, and `false` " +
				"otherwise. Defaults to `false`.",
		})},
	}
	usbMapping = objects.Kind{
		Name: "usb_mapping", Noun: "USB mapping", Plural: "usb_mappings", ID: "{name}", IsReplacedIfUnknown: true,
		Doc:  "Manages a USB resource mapping, which gives USB devices on several nodes one name for passthrough.\n\nA VM refers to it with `usb = { usb0 = { mapping = … } }`.",
		List: "/cluster/mapping/usb", Item: "/cluster/mapping/usb/{id}", Updates: objects.WithDigest,
		Decode: decodeDevices, Reconcile: hideDeviceComments, Planned: objects.PlannedKeys("map"), Check: usbUse.check, Deletion: objects.Deletion{Loss: usbUse.loss, Users: usbUse.uses()},
		Settings: settings.Group{Settings: mappingSettings("devices", "The devices, at most one for each node.",
			deviceID("id", "id", true, "The vendor and device id, as `lsusb` shows them: `1a86:7523`."),
			rows.Checked(rows.Optional("path", "path", "The USB port, such as `1-2`, to tell identical devices apart."), settings.Matching(`\d+-\d+(\.\d+)*`, "a bus and a port, such as 1-2 or 1-2.3")),
			deviceComment,
		)},
	}
	directoryMapping = objects.Kind{
		Name: "directory_mapping", Noun: "directory mapping", Plural: "directory_mappings", ID: "{name}", IsReplacedIfUnknown: true,
		Doc:  "Manages a directory mapping, which gives directories on several nodes one name for virtiofs.\n\nA VM refers to it with `virtiofs = { virtiofs0 = { mapping = … } }`.",
		List: "/cluster/mapping/dir", Item: "/cluster/mapping/dir/{id}", Updates: objects.WithDigest,
		Planned: objects.PlannedKeys("map"), Check: directoryUse.check, Deletion: objects.Deletion{Loss: directoryUse.loss, Users: directoryUse.uses()},
		Settings: settings.Group{Settings: mappingSettings("directories", "The directories, at most one for each node.",
			rows.Checked(requiredProperty("path", "path", "The path of the directory, which must exist on the node."), settings.Matching(`/[^;,=()](.*\S)?`, "an absolute path other than / that does not end with whitespace")),
		)},
	}
)

const pciAddress = `[a-f0-9]{4,}:[a-f0-9]{2}:[a-f0-9]{2}(\.[a-f0-9])?`

// mappingSettings returns the settings of a mapping whose entries are in the named attribute.
func mappingSettings(name, doc string, of ...settings.Setting) []settings.Setting {
	node := requiredProperty("node", "node", "The node that this entry applies to.")
	node.Form = settings.Text{Validators: []validator.String{validators.NodeName()}}
	return []settings.Setting{
		{
			Name: "name", Key: "id", Place: settings.Whole{}, Source: settings.Required, Fixed: true,
			Form: settings.Text{Validators: []validator.String{validators.ConfigName()}}, Doc: "The mapping's name.",
		},
		{Name: "comment", Key: "description", Place: settings.Whole{}, Form: settings.Text{Stored: settings.OneLine | settings.Latin1}, Doc: "A comment."},
		{Name: name, Key: "map", Place: settings.Whole{}, AlwaysSent: true, Repeated: true, Source: settings.Required, Form: settings.Items{Of: &settings.Group{Settings: append([]settings.Setting{node}, of...)}, Validators: rows.AtLeastOne}, Doc: doc},
	}
}

// requiredProperty returns a required property of a mapping entry.
func requiredProperty(name, property, doc string) settings.Setting {
	s := rows.Optional(name, property, doc)
	s.Source = settings.Required
	return s
}

var hexadecimalID = validators.RegexMatches(lazyregexp.New(`^[0-9a-fA-F]{4}:[0-9a-fA-F]{4}$`), "must be two numbers of four hexadecimal digits, such as 10de:2204")

// deviceID returns a property of the form vendor:device.
func deviceID(name, property string, isRequired bool, doc string) settings.Setting {
	s := rows.Optional(name, property, doc)
	if isRequired {
		s.Source = settings.Required
	}
	// PVE accepts upper case, but compares it with the device's id in lower case.
	s.Form = rows.Normalized{Validators: []validator.String{hexadecimalID}, Normalize: strings.ToLower}
	return s
}

var capitalID = lazyregexp.New(`(?m)(^|,)(subsystem-)?id=[0-9a-f:]*[A-F][0-9a-fA-F:]*`)

// decodeDevices drops an id in upper case, which matches no device, so that the next apply writes it
// in lower case.
func decodeDevices(mapping proxmox.Object) {
	lines := strings.Split(capitalID.ReplaceAllString(mapping["map"], ""), "\n")
	for i, line := range lines {
		lines[i] = strings.TrimPrefix(line, ",")
	}
	mapping["map"] = strings.Join(lines, "\n")
}

var deviceComment = settings.Setting{
	Name: "comment", Place: settings.Prop{Name: "description"},
	Form: settings.Text{
		Stored: settings.OneLine | settings.Latin1, Validators: []validator.String{rows.NotBlank},
		Formats: []settings.Format{settings.AtMost(4096), settings.Matching(`.*\S`, "a text that does not end with whitespace")},
	},
	Doc: "A comment on the device. While no device has one, comments that were added in Proxmox VE cause no diff.",
}

// hideDeviceComments drops the devices' comments unless the resource manages any, or is being imported.
func hideDeviceComments(known settings.Document, found proxmox.Object) {
	devices, _ := known.Values["devices"].(types.Set)
	if devices.IsNull() || slices.ContainsFunc(devices.Elements(), func(device attr.Value) bool { return !settings.IsNull(settings.Fields(device)["comment"]) }) {
		return
	}
	lines := strings.Split(found["map"], "\n")
	for i, line := range lines {
		if without, err := deviceComment.Place.Drop(line); err == nil {
			lines[i] = without
		}
	}
	found["map"] = strings.Join(lines, "\n")
}
