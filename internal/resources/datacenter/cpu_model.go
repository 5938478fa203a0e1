package datacenter

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework-validators/setvalidator"
	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/inuse"
	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

var cpuModel = objects.Kind{
	Name: "cpu_model", Noun: "CPU model", ID: "{name}", IsReplacedIfUnknown: true,
	Doc: "Manages a custom CPU model: a built-in model with other flags, which VMs on all nodes can use.\n\nIt needs Proxmox VE 9.2 or later. " +
		"A VM refers to it with `cpu = { type = proxmox_cpu_model.<name>.cpu_type }`, and gets a changed model at its next start.",
	List: proxmox.CPUModelsPath, Item: proxmox.CPUModelPath, Updates: objects.WithDigest,
	Versions: objects.Versions{Since: 9, SinceMinor: 2, Instead: "Upgrade the cluster, or remove this resource and define the model in /etc/pve/virtual-guest/cpu-models.conf on a node."},
	Decode:   decodeCPUModel, Validate: validateCPUModel, Planned: objects.PlannedKeys(), Check: checkCPUModel,
	Deletion: objects.Deletion{Users: []objects.Use{{Find: usersOfCPUModel}}},
	Settings: settings.Group{Arrange: planCPUType, Settings: cpuModelSettings},
}

// cpuTypeKey is no key of PVE: see [decodeCPUModel].
const cpuTypeKey = "prefixed-cputype"

var cpuModelSettings = []settings.Setting{
	{
		Name: "name", Key: "cputype", Place: settings.Whole{}, Source: settings.Required, Fixed: true,
		Form: settings.Text{Validators: []validator.String{validators.ConfigName(), stringvalidator.LengthAtMost(40)}}, Doc: "The model's name, without the prefix `custom-`.",
	},
	{Name: "cpu_type", Key: cpuTypeKey, Place: settings.Whole{}, Source: settings.Reported, Form: settings.Text{}, Doc: "The value for `cpu.type` of a VM: `custom-<name>`."},
	{
		Name: "reported_model", Key: "reported-model", Place: settings.Whole{}, Source: settings.Required, Absent: types.StringValue("kvm64"), Default: settings.NoDefault,
		Form: settings.Text{Validators: cpuText(`[A-Za-z0-9][A-Za-z0-9_.+-]*`, "a CPU model such as host or EPYC-Rome")},
		Doc:  "The model of QEMU that this one is based on and that the guest sees, such as `EPYC-Rome` or `host`. It cannot be one of the types `x86-64-v…`.",
	},
	{
		Name: "flags", Key: "flags", Place: settings.Whole{},
		Form: settings.TextSet{Spelling: settings.SemicolonList, Validators: []validator.Set{setvalidator.ValueStringsAre(cpuText(`[+-][A-Za-z0-9_.-]+`, "+ or - followed by a flag, such as +avx2")...)}},
		Doc:  "CPU flags to enable or disable, such as `[\"+avx2\", \"-hle\"]`. Unlike `cpu.flags` of a VM, it takes any flag of QEMU. A VM does not start with a flag that QEMU does not know.",
	},
	{Name: "hidden", Key: "hidden", Place: settings.Whole{}, Form: settings.Boolean{}, Absent: types.BoolValue(false), Doc: "Whether to hide from the guest that it runs under KVM."},
	{
		Name: "hv_vendor_id", Key: "hv-vendor-id", Place: settings.Whole{}, Doc: "The Hyper-V vendor id that Windows sees.",
		Form: settings.Text{Validators: cpuText(`[A-Za-z0-9]{1,12}`, "at most 12 letters and digits")},
	},
	{
		Name: "phys_bits", Key: "phys-bits", Place: settings.Whole{}, Form: settings.Text{Validators: cpuText(`host|[89]|[1-5][0-9]|6[0-4]`, "host or a number from 8 to 64")},
		Doc: "The width of physical addresses in bits, from `32` to `52`, or `host`. Proxmox VE stores `8` to `64`, but QEMU does not start with the others. With `host`, a running VM cannot migrate to a node with another width.",
	},
	{Name: "guest_phys_bits", Key: "guest-phys-bits", Place: settings.Whole{}, Form: settings.Integer{Least: 32, Most: 64}, Doc: "How many bits of physical addresses the guest may use."},
	{
		Name: "level", Key: "level", Place: settings.Whole{}, Form: settings.Integer{Most: 4294967295},
		Doc: "The highest basic CPUID leaf that the guest may ask for; 30 helps Windows with Hyper-V on recent Intel processors.",
	},
}

func cpuText(pattern, form string) []validator.String {
	return []validator.String{validators.RegexMatches(lazyregexp.New(`^(`+pattern+`)$`), "must be "+form)}
}

// decodeCPUModel removes the prefix that PVE returns with a name. Requests omit it, because PVE checks the
// privileges on the name as it was sent.
func decodeCPUModel(model proxmox.Object) {
	name := strings.TrimPrefix(model["cputype"], proxmox.CustomCPUPrefix)
	model["cputype"], model[cpuTypeKey] = name, proxmox.CustomCPUPrefix+name
}

// planCPUType makes cpu_type known in the plan, so that the VMs that refer to it can be checked.
func planCPUType(config, planned, _ map[string]attr.Value) {
	planned["cpu_type"] = types.StringUnknown()
	if name := settings.TextOf(config["name"]); name != "" {
		planned["cpu_type"] = types.StringValue(proxmox.CustomCPUPrefix + name)
	}
}

func validateCPUModel(config settings.Document, diags *diag.Diagnostics) {
	if strings.HasPrefix(config.Text("name"), proxmox.CustomCPUPrefix) {
		diags.AddAttributeError(path.Root("name"), "Invalid CPU model: its name starts with custom-", "Remove the prefix. Proxmox VE adds it, and cpu_type has the name with it.")
	}
	if base := config.Text("reported_model"); strings.HasPrefix(base, "x86-64-v") || strings.HasPrefix(base, proxmox.CustomCPUPrefix) {
		diags.AddAttributeError(path.Root("reported_model"), "Invalid CPU model: "+base+" is not a model of QEMU",
			"Choose a model such as qemu64, EPYC-Rome or host, and list the additional flags in flags. The types x86-64-v2 to x86-64-v4 are qemu64 with flags.")
	}
	flags := config.List("flags")
	for _, flag := range flags {
		if name, enables := strings.CutPrefix(flag, "+"); enables && slices.Contains(flags, "-"+name) {
			diags.AddAttributeError(path.Root("flags"), "Invalid CPU model: a flag is both enabled and disabled", fmt.Sprintf("Remove +%s or -%[1]s.", name))
		}
	}
}

func checkCPUModel(ctx context.Context, c *objects.Change) {
	if base := c.Plan.Text("reported_model"); base != "" && base != c.State.Text("reported_model") {
		checkReportedModel(ctx, c, base)
	}
	updates := c.State.Exists() && !c.Deletes
	if updates && !c.Diags.HasError() && changesCPU(c) {
		name := c.State.Text("name")
		vmsWithCPUModel(name).Warn(ctx, c, "VMs get a changed CPU model only at their next start", "CPU model "+name,
			"Reboot the running ones from Proxmox VE after the apply. A reboot from inside the guest keeps the old CPU.")
	}
}

// checkReportedModel rejects a model that QEMU has for no architecture.
func checkReportedModel(ctx context.Context, c *objects.Change, base string) {
	remedy := "`pvesh get /nodes/localhost/capabilities/qemu/cpu` lists the models."
	for _, architecture := range []string{"x86_64", "aarch64"} {
		models, err := c.Client.View.List(ctx, proxmox.NodeCPUModelsPath, map[string]string{"node": "localhost"}, url.Values{"arch": {architecture}})
		if err != nil {
			return // PVE checks the model before it changes anything.
		}
		for _, model := range models {
			if model["name"] == base {
				return
			}
			if strings.EqualFold(model["name"], base) {
				remedy = "It is spelled " + model["name"] + "."
			}
		}
	}
	c.Diags.AddAttributeError(path.Root("reported_model"), fmt.Sprintf("Invalid CPU model: QEMU has no model %q", base), remedy)
}

// changesCPU reports whether an update does more than spell out a default.
func changesCPU(c *objects.Change) bool {
	return slices.ContainsFunc(cpuModelSettings, func(s settings.Setting) bool {
		effect := func(d settings.Document) string {
			if value := d.Values[s.Name]; !settings.IsNull(value) && !value.Equal(s.Absent) {
				return s.Form.Print(value)
			}
			return ""
		}
		isUndecided := !settings.IsNull(c.Plan.Values[s.Name]) && !settings.IsFullyKnown(c.Plan.Values[s.Name])
		return isUndecided || effect(c.Plan) != effect(c.State)
	})
}

func vmsWithCPUModel(name string) inuse.GuestUse {
	use := inuse.Named(inuse.CPU, proxmox.CustomCPUPrefix+name)
	use.OnlyVMs = true
	return use
}

// usersOfCPUModel returns the VMs that lose their CPU with the model. PVE skips a line cpu with a missing model when it
// reads a VM's file, and so its next write deletes the line. A VM would lose settings that no plan has shown.
func usersOfCPUModel(ctx context.Context, c *objects.Change) ([]objects.User, objects.Effect) {
	name := c.State.Text("name")
	use := vmsWithCPUModel(name)
	if c.IsRecreated() {
		return use.Find(ctx, c, "VMs lack their CPU model while it is replaced", "CPU model "+name, "Do not start or change them during the apply.")
	}
	use.MustLeaveFirst = func(*guestconfig.Config) bool { return true }
	return use.Blockers(ctx, c, "CPU model "+name, "Without it, Proxmox VE ignores their CPU type and flags, and starts them with the default type. Give them another cpu.type.")
}
