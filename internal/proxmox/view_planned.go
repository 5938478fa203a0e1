package proxmox

import (
	"context"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/runfacts"
)

// The CLI plans and applies a resource after those that it refers to. So the planned view has PVE's objects with
// the changes that the run has planned so far. A planned deletion hides nothing, because the CLI may plan it at any time.
//
// The context does not choose the view. A call would then not show which cluster it reads, and each check of a
// deletion, which comes before the planned changes, would have to undo that choice.

// The lists whose planned objects the view interprets.
const (
	StoragesPath   ObjectPath = "/storage"
	InterfacesPath ObjectPath = "/nodes/{node}/network"
	VNetsPath      ObjectPath = "/cluster/sdn/vnets"
	HARulesPath    ObjectPath = "/cluster/ha/rules"
	haGroupsPath   ObjectPath = "/cluster/ha/groups"
	zonesPath      ObjectPath = "/cluster/sdn/zones"
	PoolsPath      ObjectPath = "/pools"
)

// UnknownValue stands for a planned value that is unknown until apply. It permits whatever it could turn out to permit.
const UnknownValue = "?"

// Planned returns the view that includes the objects that the run has planned so far.
func (v *View) Planned() *View { return &View{v.viewCache, true} }

// Planned returns a client with the planned view. Its checks of migrations and HA rules count the planned objects too.
// Its other services keep the real view.
func (c *Client) Planned() *Client {
	planned := *c
	planned.View, planned.HA = c.View.Planned(), &HAService{c: &planned}
	planned.VMs = &VMService{c: &planned, kind: guestconfig.KindVM}
	return &planned
}

// PlanObject records that the run creates or changes an object. A key that it lacks keeps its value.
func (v *View) PlanObject(list ObjectPath, id string, values Object) {
	v.c.Facts.PlanObject(string(list), id, values)
	if list == HARulesPath || list == haGroupsPath {
		v.plannedRules().record(id, values, list == haGroupsPath)
	}
}

// IsPlanned reports whether the command creates or changes an object.
func (v *View) IsPlanned(list ObjectPath, id string) bool {
	_, isPlanned := v.c.Facts.Objects(string(list))[id]
	return isPlanned
}

func (v *View) seesPlanned(list ObjectPath, id string) bool {
	return v.isPlanned && v.IsPlanned(list, id)
}

// planned returns the planned objects of a list that the view includes, sorted by ID.
func (v *View) planned(list ObjectPath) []runfacts.Object {
	if !v.isPlanned {
		return nil
	}
	return slices.SortedFunc(maps.Values(v.c.Facts.Objects(string(list))), func(a, b runfacts.Object) int { return strings.Compare(a.ID, b.ID) })
}

// Object returns the entry of a list whose key has an ID, with its planned changes, or nil if there is none. What another
// process has planned may never happen, so a value that it changes counts as unknown.
func (v *View) Object(ctx context.Context, list ObjectPath, key, id string) (Object, error) {
	all, err := v.List(ctx, list, nil, nil)
	var found Object
	if i := slices.IndexFunc(all, func(each Object) bool { return each[key] == id }); i >= 0 {
		found = all[i]
	}
	for _, planned := range v.planned(list) {
		if planned.ID == id {
			changed := Object{key: id}
			maps.Copy(changed, found)
			for name, value := range planned.Values {
				if changed[name] = value; !planned.IsOwn && value != found[name] {
					changed[name] = UnknownValue
				}
			}
			return changed, nil
		}
	}
	return found, err
}

// MapsNode reports whether a resource mapping has an entry for a node.
func (o Object) MapsNode(node string) bool {
	return o["map"] == UnknownValue || o.EntriesFor(node) > 0
}

// EntriesFor counts the known entries that a resource mapping has for a node.
func (o Object) EntriesFor(node string) int {
	properties := strings.FieldsFunc(o["map"], func(r rune) bool { return r == ',' || r == '\n' })
	return len(slices.DeleteFunc(properties, func(each string) bool { return each != "node="+node }))
}

// plannedNodes parses the planned nodes of an object. None means all.
func plannedNodes(list string) []string {
	if list == UnknownValue {
		return nil
	}
	return codec.SplitList(list)
}

func includesNode(nodes []string, node string) bool {
	return len(nodes) == 0 || slices.Contains(nodes, node)
}

// withPlannedBridges adds the planned bridges and VNets to those of a node.
func (v *View) withPlannedBridges(ctx context.Context, node string, bridges []Interface) []Interface {
	add := func(bridge Interface) {
		bridge.Active = true
		others := slices.DeleteFunc(slices.Clone(bridges), func(each Interface) bool { return each.Name == bridge.Name })
		bridges = slices.Concat(others, []Interface{bridge})
	}
	for _, zone := range v.planned(zonesPath) {
		vnets, _ := v.List(ctx, VNetsPath, nil, nil) // A VNet that is not listed counts as missing.
		for _, vnet := range vnets {
			if vnet["zone"] == zone.ID && includesNode(plannedNodes(zone.Values["nodes"]), node) {
				add(Interface{Name: vnet["vnet"], Type: "vnet", VLANAware: vnet["vlanaware"] == "1"})
			}
		}
	}
	for _, planned := range v.planned(VNetsPath) {
		add(Interface{Name: planned.ID, Type: "vnet", VLANAware: mayBeOn(planned, "vlanaware")})
	}
	for _, planned := range v.planned(InterfacesPath) {
		of, name, _ := strings.Cut(planned.ID, "/")
		if isOnNode := of == node || of == UnknownValue; isOnNode && strings.HasSuffix(planned.Values["type"], "bridge") {
			add(Interface{Name: name, Type: "bridge", VLANAware: mayBeOn(planned, "bridge_vlan_aware"), Ports: planned.Values["bridge_ports"]})
		}
	}
	return bridges
}

// mayBeOn reports whether a flag of a planned object is set, or is not known to be unset.
func mayBeOn(planned runfacts.Object, key string) bool {
	value, isPlanned := planned.Values[key]
	isSet := value != "" && value != "0"
	return !isPlanned || !planned.IsOwn || isSet
}

// ChangesInterface reports whether the command creates or changes an interface of a node.
func (v *View) ChangesInterface(node, name string) bool {
	return v.IsPlanned(InterfacesPath, node+"/"+name) || v.IsPlanned(InterfacesPath, UnknownValue+"/"+name)
}

// PlannedInterfaces returns the interfaces of a node that this process has planned with known settings, by name. They must not be modified.
func (v *View) PlannedInterfaces(node string) map[string]Object {
	all := map[string]Object{}
	for id, planned := range v.c.Facts.Objects(string(InterfacesPath)) {
		if name := planned.Values["iface"]; planned.IsOwn && id == node+"/"+name {
			all[name] = planned.Values
		}
	}
	return all
}
