package convert

import (
	"regexp"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"terraform-provider-proxmox/internal/convert/expr"
	"terraform-provider-proxmox/internal/convert/mapping"
)

// hasSnippet returns the condition that the initialization block at hand names a snippet. It tests
// only for the empty values that the configuration shows, because a text may be unknown in a plan.
func (t translation) hasSnippet() expr.Expr {
	hasAny := expr.False
	for _, each := range t.body.items {
		if mapping.SeedData[each.name] == "" || each.value == nil {
			continue
		}
		text, isSet := t.text(each.value), expr.True
		for _, unset := range []cty.Value{expr.Nothing, cty.StringVal("")} {
			if t.facts().Chance(text.Parse(), unset) == expr.Seen {
				isSet = expr.And(isSet, t.Fill(`$1 != $2`, text, expr.Literal(unset)))
			}
		}
		hasAny = expr.Or(hasAny, isSet)
	}
	return t.nonsensitive(hasAny)
}

// nonsensitive returns a condition that is not sensitive, even if it tests the text of a snippet.
func (t translation) nonsensitive(condition expr.Expr) expr.Expr {
	compares := strings.Contains(string(condition), "= null") || strings.Contains(string(condition), `= ""`)
	if compares && slices.ContainsFunc(t.owner.snippets, (*resource).hasSensitiveText) {
		return expr.Call("nonsensitive", condition)
	}
	return condition
}

// lacks returns the condition that a seed has no data of a kind.
func (t translation) lacks(seed *node, data string) expr.Expr {
	switch {
	case seed.find(data) == nil:
		return expr.True
	case t.owner.seedIsOptional && len(dataOf(seed)) == 1: // Without it there is no seed.
		return expr.False
	}
	return t.nonsensitive(t.Fill(`$1 == null`, seed.find(data).value))
}

// dataOf returns the attributes of a seed that were snippets.
func dataOf(seed *node) []*node {
	var all []*node
	for _, name := range mapping.SeedData {
		if data := seed.find(name); data != nil {
			all = append(all, data)
		}
	}
	return all
}

// finishOptionalSeed handles a seed that only the instances with a snippet get.
func (t translation) finishOptionalSeed(seed *node) {
	if !t.owner.seedIsOptional {
		t.owner.seedIsOptional, t.run.again = true, true
	}
	if !t.ignored.covers("seed") {
		t.Differs("a VM that gets its first snippet, or loses its last, is no longer replaced, and does not run the new data: use -replace")
	}
	if all := dataOf(seed); len(all) == 1 {
		if _, then, otherwise, _ := all[0].value.Branches(); otherwise == expr.Null {
			all[0].value = then
		} else if then == expr.Null {
			all[0].value = otherwise
		}
	}
}

// reportKeysBesideMetaData reports what a seed rejects. It is left to do only if a VM may have both today.
func (t translation) reportKeysBesideMetaData(seed *node) {
	const advice = "a seed cannot have both meta_data and ssh_keys: put the keys into the meta data as public-keys"
	mayHaveBoth := func(stored stateObject) bool {
		return stored.get("meta_data_file_id") != "" && stored.get("user_data_file_id") == ""
	}
	switch {
	case seed.find("meta_data") == nil || seed.find("ssh_keys") == nil:
	case len(t.stored) == 0 || slices.ContainsFunc(t.stored, mayHaveBoth):
		t.Manual(advice)
	default:
		t.Differs(advice)
	}
}

// finishSeed completes the seed of a VM from the VM's initialization block.
func (t translation) finishSeed(seed *node) {
	res := t.owner
	file := res.snippets[0]
	if storage := res.storageOf(file); storage != nil {
		seed.at(0, "storage").set(t.run.scopeOf(t.module, file.file, file.block, t.report).text(storage), false)
	} else {
		seed.at(0, "storage").set(file.constantStorage(), false)
		t.Note("seed.storage is a constant: the storage that " + file.address() + " has today")
	}
	t.rejectFileIDs()
	t.Differs("new VMs get a seed in place of their snippets, and its storage must allow the content type iso. " +
		"Unless that storage is shared, such a VM is migrated by a change of node, but not in Proxmox VE or by HA")
	t.compareSnippetEdits()
	if t.hasSnippet() != expr.True {
		t.finishOptionalSeed(seed)
	}
	if interfaces := seed.find("interfaces"); interfaces != nil && mayBeStatic.MatchString(string(interfaces.render())) && t.lacks(seed, "network_config") != expr.False {
		t.reportSearchDomain(seed.find("dns"))
	}
	t.reportInheritedCloudInit(seed)
	t.limitToInterfaces(seed)
	// Proxmox VE ignores the settings whose file a snippet replaces, and a seed would not.
	t.keepWithout(seed, "user_data", "user", "ssh_keys", "password_wo", "password_wo_version")
	t.keepWithout(seed, "network_config", "interfaces", "dns")
	if t.lacks(seed, "user_data") != expr.False {
		t.Differs("without user data a seed neither upgrades packages nor manages /etc/hosts, and its password expires at the first login")
	}
	t.reportRejectedTexts()
	t.reportKeysBesideMetaData(seed)
}

// rejectFileIDs tells a module's later callers that what took a snippet's id now takes its text.
func (t translation) rejectFileIDs() {
	const advice = "pass the text of the snippet, not its id"
	mayBeInput := func(origin expr.Origin) bool {
		return origin.Input || !origin.Value.IsKnown() && origin.Excludes == nil
	}
	for _, each := range t.body.items {
		if t.module.isRoot() || mapping.SeedData[each.name] == "" || each.value == nil {
			continue
		}
		if text := t.text(each.value); slices.ContainsFunc(t.facts().Of(text.Parse()), mayBeInput) {
			t.own = each
			t.Note("the module's callers now " + advice + ", and a precondition rejects an id")
			t.addPrecondition(t.Fill(`!can(regex("^\\S+:snippets/", $1))`, text), advice)
		}
	}
}

var mayBeStatic = regexp.MustCompile(`address =|vm_ip\(`)

// limitToInterfaces omits a seed's interfaces and DNS settings where it has no interface. It rejects
// an empty map, and has DNS settings only for interfaces.
func (t translation) limitToInterfaces(seed *node) {
	hasAny := t.has("ip_config")
	if hasAny == expr.False && seed.find("dns") != nil {
		t.Differs("dns is dropped: without ip_config a seed uses DHCP")
		seed.remove("dns")
	}
	for _, name := range []string{"interfaces", "dns"} {
		if child := seed.find(name); child != nil {
			child.limit(hasAny)
		}
	}
}

// limit makes a node null unless a condition holds.
func (n *node) limit(condition expr.Expr) {
	if condition != expr.True {
		*n = node{value: expr.If(condition, n.render(), expr.Null), position: n.position, comments: n.comments}
	}
}

// keepWithout limits attributes of a seed to the instances that lack some data.
func (t translation) keepWithout(seed *node, data string, names ...string) {
	lacks := t.lacks(seed, data)
	for _, name := range names {
		switch child := seed.find(name); {
		case child == nil:
		case lacks == expr.False:
			t.Note(name + " is dropped from the seed: beside the snippet for " + data + " it had no effect")
			seed.remove(name)
		default:
			child.limit(lacks)
		}
	}
}

// reportSearchDomain reports where a seed's static addresses lack the node's search domain. They get
// the node's DNS settings unless dns has servers. dns may be nil.
func (t translation) reportSearchDomain(dns *node) {
	if dns == nil || dns.isLiteral() && dns.find("servers") == nil {
		return
	}
	if domain := dns.find("domain"); domain == nil || t.facts().Chance(domain.value.Parse(), expr.Nothing) != expr.Never {
		t.Differs("a new VM with dns.servers but without dns.domain no longer gets the node's search domain: set the domain")
	}
}
