package pvelab

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
)

// sdnNotFound is the error for a missing or hidden SDN object, with sdnHidesObjects.
func sdnNotFound(key, id string) error {
	return badParams(map[string]string{key: fmt.Sprintf("could not find %s '%s'", key, id)})
}

// missingZone returns the error for a call about a zone that does not exist.
func (l *Lab) missingZone(method string) idErrorFunc {
	return func(id string) error {
		switch {
		case !l.has(sdnHidesObjects):
			return fail("sdn '%s' does not exist", id)
		case method == http.MethodGet:
			return sdnNotFound("zone", id)
		}
		return fail("sdn zone '%s' does not exist", id)
	}
}

// missingController returns the error for a call about a controller that does not exist.
func (l *Lab) missingController(id string) error {
	if l.has(sdnHidesObjects) {
		return fail("sdn controller '%s' does not exist", id)
	}
	return fail("sdn '%s' does not exist", id)
}

// unknownController returns the error for a zone whose controller does not exist.
func (l *Lab) unknownController(id string) error {
	if l.has(sdnHidesObjects) {
		return badParams(map[string]string{"controller": "could not find controller " + id})
	}
	return fail("controller %s don't exist%s", id, l.perlLine("Network/SDN/Zones/EvpnPlugin.pm", lineNoController))
}

// guardedInLock returns a guard that, with sdnHidesObjects, runs inside the lock of a change. That turns its error into a text.
func (k *objectKind) guardedInLock(guard func(*call) error) func(*call) error {
	return func(c *call) error {
		if c.lab.has(sdnHidesObjects) {
			return k.prefixError(c, guard(c))
		}
		return guard(c)
	}
}

// mayMoveVnet fails if the call moves a vnet to a zone that is missing, or that the caller may not change.
func (c *call) mayMoveVnet() error {
	zone := c.params.str("zone")
	moves := zone != "" && zone != c.lab.objectFile(vnetsFile).byID[c.params.str("vnet")].str("zone")
	if !moves || !c.lab.has(sdnHidesObjects) {
		return nil
	}
	if c.lab.objectFile(zonesFile).byID[zone] == nil || !c.can("/sdn/zones/"+zone, "SDN.Allocate") {
		return sdnNotFound("zone", zone)
	}
	return nil
}

// mayUseSubnet fails if the caller may not use the vnet, or the call names a subnet that the vnet lacks.
func (c *call) mayUseSubnet() error {
	if err := c.mayUseVnet(); err != nil {
		return err
	}
	id := c.params.str("subnet")
	isMissing := id != "" && c.method != http.MethodPost && c.lab.objectFile(subnetsFile).byID[id].str("vnet") != c.params.str("vnet")
	if isMissing && c.lab.has(sdnHidesObjects) {
		return sdnNotFound("subnet", id)
	}
	return nil
}

// checkZoneReferences checks that the caller may use the objects that a call gives a zone.
func (c *call) checkZoneReferences() error {
	if !c.lab.has(sdnHidesObjects) {
		return nil
	}
	for _, ref := range []struct{ key, path, noun string }{
		{"ipam", "/sdn/ipams/", "ipam plugin"},
		{"dns", "/sdn/dns/", "dns plugin"},
		{"reversedns", "/sdn/dns/", "dns plugin"},
		{"controller", "/sdn/controllers/", "controller"},
		{"fabric", "/sdn/fabrics/", "fabric"},
	} {
		if id := c.params.str(ref.key); id != "" && !c.canAny(ref.path+id, "SDN.Use", "SDN.Allocate") {
			return badParams(map[string]string{ref.key: "could not find " + ref.noun + " " + id})
		}
	}
	return nil
}

// pruneSDNAccess deletes the ACL entries of the SDN objects that an apply removes. Those of a vnet follow it to another zone.
func (l *Lab) pruneSDNAccess() error {
	if !l.has(sdnPrunesACL) {
		return nil
	}
	for id, running := range l.runningSDN(vnetsFile).byID {
		from := "/sdn/zones/" + running.str("zone") + "/" + id
		configured := l.objectFile(vnetsFile).byID[id]
		if configured == nil {
			l.dropACL(isWithin(from))
		} else if err := l.moveACL(from, "/sdn/zones/"+configured.str("zone")+"/"+id); err != nil {
			return err
		}
	}
	for file, path := range map[string]string{zonesFile: "/sdn/zones/", controllersFile: "/sdn/controllers/", fabricsFile: "/sdn/fabrics/"} {
		for id := range l.runningSDN(file).byID {
			if l.objectFile(file).byID[id] == nil {
				l.dropACL(isWithin(path + id))
			}
		}
	}
	l.prunePoolNetworks()
	return nil
}

// isWithin selects the ACL entries on a path and below it.
func isWithin(path string) func(aclEntry) bool {
	return func(e aclEntry) bool { return strings.HasPrefix(e.path+"/", path+"/") }
}

func (l *Lab) moveACL(from, to string) error {
	if from == to || !slices.ContainsFunc(l.access.acl, isWithin(from)) {
		return nil
	}
	if slices.ContainsFunc(l.access.acl, isWithin(to)) {
		return fail("ACL migration failed: Destination '%s' already has permissions configured (Source: '%s').", to, from)
	}
	for i, e := range l.access.acl {
		if isWithin(from)(e) {
			l.access.acl[i].path = to + strings.TrimPrefix(e.path, from)
		}
	}
	return nil
}
