package pvelab

import (
	"maps"
	"net/http"
	"strings"

	"terraform-provider-proxmox/pvelab/internal/guestconf"
	"terraform-provider-proxmox/pvelab/internal/sectiontypes"
)

const (
	cpuModelsFile = "virtual-guest/cpu-models.conf"
	// customPrefix precedes the name of a custom CPU model in a VM's configuration and in responses.
	customPrefix = "custom-"
)

var cpuModelKind = &objectKind{
	list: "/cluster/qemu/custom-cpu-models", key: "cputype", file: cpuModelsFile, withDigest: true,
	types: map[string]sectiontypes.Properties{
		"cpu-model": {Optional: words("reported-model flags hidden hv-vendor-id phys-bits guest-phys-bits level")},
	},
	exists: idError("custom CPU model '%s' already exists"),
	missing: map[string]idErrorFunc{
		http.MethodGet:    idError("Custom cputype '%s' not found"),
		http.MethodPut:    idError("custom CPU model '%s' does not exist"),
		http.MethodDelete: idError("custom CPU model '%s' does not exist"),
	},
	guard: func(c *call) error {
		if c.params.has("cputype") {
			c.params["cputype"] = strings.TrimPrefix(c.params.str("cputype"), customPrefix)
		}
		for _, name := range c.params.list("delete") {
			if name == "cputype" || name == "reported-model" {
				return fail("cannot delete '%s'", name)
			}
		}
		return nil
	},
	visible: func(c *call, id string, _ params) bool { return c.canAny("/mapping/cpu/"+id, mappingPrivileges...) },
	shown: func(c *call, id string, out map[string]any) {
		delete(out, "type")
		out["cputype"] = customPrefix + id
		if c.params.has("cputype") { // Only the list has the values that are 0.
			maps.DeleteFunc(out, func(_ string, value any) bool { return string(encode(value)) == "0" })
		}
	},
	listed: func(_ *call, id string, out map[string]any) { out["cputype"] = customPrefix + id },
}

func (l *Lab) routeCPUModels() {
	k := cpuModelKind
	item := k.list + "/{cputype}"
	l.handle("GET", k.list, k.guarded(k.listAll))
	l.handle("POST", k.list, reparsingCPUs(k.guarded(k.create)))
	l.handle("GET", item, k.guarded(k.readOne))
	l.handle("PUT", item, k.guarded(k.update))
	l.handle("DELETE", item, reparsingCPUs(k.guarded(k.remove)))
}

// unparsedCPU is the option cpu of a VM whose custom model is missing.
type unparsedCPU struct {
	// current and pending are "" unless they name a missing model.
	current, pending string
	// digest is that of the configuration without them.
	digest string
}

// reparsingCPUs returns a handler that also applies the effect of a new or deleted model on the VMs. PVE skips a line
// that names a missing model when it parses a VM's file. So the VM starts with the default CPU, and the next
// write loses the line. Until then, the line returns with the model.
func reparsingCPUs(change handler) handler {
	return func(c *call) (any, error) {
		if _, err := change(c); err != nil {
			return nil, err
		}
		for _, g := range c.lab.guests {
			c.lab.reparseCPU(g)
		}
		return nullResponse(c)
	}
}

func (l *Lab) reparseCPU(g *guest) {
	reparse := func(conf map[string]string, skipped string) string {
		if skipped != "" {
			conf["cpu"] = skipped
		}
		line := conf["cpu"]
		if l.missingCPUModel(line) == "" {
			return ""
		}
		delete(conf, "cpu")
		return line
	}
	if g.unparsedCPU.digest != g.digest() {
		g.unparsedCPU = unparsedCPU{}
	}
	g.unparsedCPU.current, g.unparsedCPU.pending = reparse(g.conf, g.unparsedCPU.current), reparse(g.pending, g.unparsedCPU.pending)
	g.unparsedCPU.digest = g.digest()
}

// customCPUModel returns the name of the custom model in a value of the option cpu, or "".
func customCPUModel(cpu string) string {
	if name, isCustom := strings.CutPrefix(guestconf.ParseProps(cpu, "cputype")["cputype"], customPrefix); isCustom {
		return name
	}
	return ""
}

// missingCPUModel is like customCPUModel, but returns "" for a model that exists.
func (l *Lab) missingCPUModel(cpu string) string {
	if name := customCPUModel(cpu); l.objectFile(cpuModelsFile).byID[name] == nil {
		return name
	}
	return ""
}

// checkCPUModel rejects a custom model that is missing or, unless the VM has it already, that the caller may not use.
func (c *call) checkCPUModel(cpu, former string) error {
	if name := c.lab.missingCPUModel(cpu); name != "" {
		return badParams(map[string]string{"cpu": "invalid format - Custom cputype '" + name + "' not found\n"})
	}
	if name := customCPUModel(cpu); name != "" && name != customCPUModel(former) {
		return c.require("/mapping/cpu/"+name, "Mapping.Use")
	}
	return nil
}

// withCustomCPUModels adds the custom models that the caller may see to a node's list of models.
func withCustomCPUModels(builtin handler) handler {
	return func(c *call) (any, error) {
		data, err := builtin(c)
		if err != nil {
			return nil, err
		}
		all, _ := data.([]map[string]any)
		vendors := map[any]any{}
		for _, model := range all {
			vendors[model["name"]] = model["vendor"]
		}
		file := c.lab.objectFile(cpuModelsFile)
		for _, id := range file.order {
			vendor, suitsArchitecture := vendors[file.byID[id].str("reported-model")]
			if suitsArchitecture && (c.can("/nodes", "Sys.Audit") || cpuModelKind.visible(c, id, nil)) {
				all = append(all, map[string]any{"name": customPrefix + id, "custom": 1, "vendor": vendor})
			}
		}
		return all, nil
	}
}
