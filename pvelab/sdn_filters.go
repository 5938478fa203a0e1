package pvelab

import (
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Prefix lists and route maps are pending until the SDN is applied. They filter nothing in the lab. The ID of a route map's
// entry is "<route map>_<order>".
const (
	prefixListsFile = "sdn/prefix-lists.cfg"
	routeMapsFile   = "sdn/route-maps.cfg"
)

func (l *Lab) routeSDNFilters() {
	const lists, entries = sdnPath + "/prefix-lists", sdnPath + "/route-maps/entries"
	const entry = entries + "/{route-map-id}/entry/{order}"
	l.handle("GET", lists, listPrefixLists)
	l.handle("POST", lists, changingFilter("creating prefix list", addPrefixList))
	l.handle("PUT", lists+"/{id}", changingFilter("updating prefix list", updatePrefixList))
	l.handle("DELETE", lists+"/{id}", changingFilter("deleting prefix list", deletePrefixList))
	l.handle("GET", entries, listRouteMapEntries)
	l.handle("POST", entries, changingFilter("creating route map entry", addRouteMapEntry))
	l.handle("PUT", entry, changingFilter("updating route map entry", updateRouteMapEntry))
	l.handle("DELETE", entry, changingFilter("deleting route map entry", deleteRouteMapEntry))
}

func changingFilter(action string, change func(*call) error) handler {
	return func(c *call) (any, error) {
		if err := c.checkSDNLock(action + " failed"); err != nil {
			return nil, err
		}
		if err := change(c); err != nil {
			return nil, fail("%s failed: %v", action, err)
		}
		return nil, nil
	}
}

// listFilters returns the visible sections of a view by their IDs. A new one has even its ID only among its pending keys.
func (c *call) listFilters(name, aclPath string, show func(id string, section params) params) []params {
	file, out := c.sdnFile(name), []params{}
	for _, id := range sortedKeys(file.byID) {
		if !c.canAny(aclPath+id, sdnPrivileges...) {
			continue
		}
		section := maps.Clone(file.byID[id])
		if c.params.boolean("pending") || !c.params.boolean("running") {
			section["digest"] = c.lab.objectFile(name).digest()
		}
		out = append(out, show(id, section))
	}
	return out
}

func listPrefixLists(c *call) (any, error) {
	return c.listFilters(prefixListsFile, "/sdn/prefix-lists/", func(id string, section params) params {
		if !c.params.boolean("verbose") {
			maps.DeleteFunc(section, func(key string, _ any) bool { return key != "state" })
			section["id"] = id
		}
		return section
	}), nil
}

// listRouteMapEntries looks an entry up in the ACL by its whole ID, so privileges on a single route map do not show it.
func listRouteMapEntries(c *call) (any, error) {
	return c.listFilters(routeMapsFile, "/sdn/route-maps/", func(_ string, section params) params {
		delete(section, "type")
		return section
	}), nil
}

// withFilterKeys returns a section with the call's values of some keys, and without those that the call deletes.
func withFilterKeys(section, p params, keys string) params {
	out := maps.Clone(section)
	for _, key := range words(keys) {
		if p.has(key) {
			out[key] = p[key]
		}
	}
	for _, key := range p.list("delete") {
		delete(out, key)
	}
	return out
}

// storePrefixList numbers the entries that have no sequence number in steps of five.
func storePrefixList(c *call, list params) {
	list = withFilterKeys(list, c.params, "entries")
	if entries := slices.Clone(list.list("entries")); len(entries) > 0 {
		highest := 0
		for i, entry := range entries {
			_, after, isNumbered := strings.Cut(entry, "seq=")
			digits, _, _ := strings.Cut(after, ",")
			number, _ := strconv.Atoi(digits)
			if !isNumbered {
				number = highest + 5
				entries[i] += ",seq=" + strconv.Itoa(number)
			}
			highest = max(highest, number)
		}
		list["entries"] = entries
	}
	c.lab.objectFile(prefixListsFile).set(list.str("id"), list)
}

func addPrefixList(c *call) error {
	id := c.params.str("id")
	if c.lab.objectFile(prefixListsFile).byID[id] != nil {
		return fail("prefix list already exists in configuration: %s", id)
	}
	storePrefixList(c, params{"id": id, "type": "prefix-list"})
	return nil
}

func updatePrefixList(c *call) error {
	list := c.lab.objectFile(prefixListsFile).byID[c.params.str("id")]
	if list == nil {
		return fail("Could not find prefix list with id: %s", c.params.str("id"))
	}
	storePrefixList(c, list)
	return nil
}

func deletePrefixList(c *call) error {
	file, id := c.lab.objectFile(prefixListsFile), c.params.str("id")
	if file.byID[id] == nil {
		return fail("could not find prefix list with id: %s", id)
	}
	file.remove(id)
	return nil
}

func routeMapEntryID(p params) string { return p.str("route-map-id") + "_" + p.str("order") }

// storeRouteMapEntry gives the entry both of its lists, also if they are empty.
func storeRouteMapEntry(c *call, entry params) {
	stored := params{"route-map-id": c.params.str("route-map-id"), "order": c.params.integer("order"), "set": []string{}, "match": []string{}}
	maps.Copy(stored, withFilterKeys(entry, c.params, "action set match call exit-action"))
	c.lab.objectFile(routeMapsFile).set(routeMapEntryID(c.params), stored)
}

func addRouteMapEntry(c *call) error {
	if id := routeMapEntryID(c.params); c.lab.objectFile(routeMapsFile).byID[id] != nil {
		return fail("route map entry already exists in configuration: %s", id)
	}
	storeRouteMapEntry(c, params{})
	return nil
}

func updateRouteMapEntry(c *call) error {
	entry := c.lab.objectFile(routeMapsFile).byID[routeMapEntryID(c.params)]
	if entry == nil {
		return fail("Could not find route map with id: %s", routeMapEntryID(c.params))
	}
	storeRouteMapEntry(c, entry)
	return nil
}

func deleteRouteMapEntry(c *call) error {
	file, id := c.lab.objectFile(routeMapsFile), routeMapEntryID(c.params)
	if file.byID[id] == nil {
		return fail("could not find route map entry with id: %s", id)
	}
	file.remove(id)
	return nil
}
