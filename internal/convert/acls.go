package convert

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/convert/expr"
	"terraform-provider-proxmox/internal/convert/mapping"
)

func (b *body) hasACLs() bool {
	return slices.ContainsFunc(b.items, func(each *item) bool { return each.name == "acl" && each.content != nil })
}

// extractACLs turns the acl blocks of a user or group into resources.
func (t translation) extractACLs(res *resource) {
	if t.body.hasACLs() && res.ignoresACLs() {
		t.report.add(res.lifecycleArgument("ignore_changes").SrcRange, Differs, "ignore_changes no longer covers the acl blocks, which have become proxmox_acl: "+
			"an edit now changes the permissions, and an entry that was removed by hand is granted again")
	}
	if slices.ContainsFunc(t.body.items, func(each *item) bool { return each.name == "acl" && each.over != nil }) {
		t.collectACLs(res)
		return
	}
	base := expr.Expr(res.newAddress())
	switch kind, _ := repetitionOf(res.block.Body); kind {
	case "count":
		base += "[count.index]"
	case "for_each":
		base += "[each.key]"
	}
	principal := res.typ.Principal.Fill(t.facts(), func(string) expr.Expr { return base })
	n := 0
	for _, block := range t.body.items {
		if block.name != "acl" || block.content == nil {
			continue
		}
		tree := t.content(mapping.Row{Shape: mapping.Single, Rows: mapping.ACL, When: func(mapping.Source) expr.Expr { return expr.True }}, block, "").tree
		tree.at(0, "principal").set(principal, false)
		if n == len(res.aclNames) {
			res.aclNames = append(res.aclNames, t.module.freeName("proxmox_acl", res.name))
		}
		name := res.aclNames[n]
		n++
		t.siblings = append(t.siblings, renderBlock(fmt.Sprintf(`resource "proxmox_acl" %q`, name), t.repetition(res)+res.providerLine(), strings.Join(tree.lines(), "\n")))
		role, path := tree.at(last, "role").value, tree.at(last, "path").value
		if !t.importACL(res, "proxmox_acl."+name, principal, role, path) {
			t.report.manual(block.at, "proxmox_acl."+name+" must be imported: "+needsState, "")
		}
	}
}

// importACL writes the imports of one acl block, and reports whether it could.
func (t translation) importACL(res *resource, address string, principal, role, path expr.Expr) bool {
	instances := t.module.instancesOf(res.address())
	canCompute := t.module.isRoot() && role != "" && path != ""
	isPlain := canCompute && res.hasPlainName() && res.suitsImport("role_id", "path")
	choice := t.chooseImport(res, address, instances, isPlain)
	if choice == noImport {
		return true
	}
	if choice == storedImport && t.importStoredACL(instances, address, role, path) {
		return true
	}
	if canCompute {
		t.importComputed(res, address, expr.Concat(principal, `":"`, role, `":"`, path))
	}
	return canCompute
}

// importStoredACL imports the one entry of each user or group that a proxmox_acl can mean, and
// reports whether each has one.
func (s scope) importStoredACL(instances []instance, address string, role, path expr.Expr) bool {
	var imports [][2]string
	for _, each := range instances {
		entries := slices.DeleteFunc(each.Attributes.blocks("acl"), func(entry stateObject) bool {
			return differs(role, entry.get("role_id")) || differs(path, entry.get("path"))
		})
		if len(entries) == 1 {
			imports = append(imports, [2]string{each.address(address), string(expr.Concat(each.principal(), `":"`, entries[0].get("role_id"), `":"`, entries[0].get("path")))})
		}
	}
	if len(imports) > 0 && len(imports) == len(instances) {
		for _, each := range imports {
			s.importStored(each[0], expr.Expr(each[1]))
		}
		return true
	}
	return false
}

// differs reports whether a configured value is known not to be the stored one.
func differs(configured, stored expr.Expr) bool {
	text, constant := configured.Text()
	actual, _ := stored.Text()
	return constant && text != actual
}

// aclOwner is the key of the user or group of a proxmox_acl that has the entries of several.
const aclOwner = "each.value.owner"

var mayBeUnknown = regexp.MustCompile(`\b(module|proxmox_vm|proxmox_container)\.`)

// collectACLs turns the acl blocks of a user or group, some of which are dynamic, into one resource.
// Its keys are made of role and path, so that the state shows what to import as each instance.
func (t translation) collectACLs(res *resource) {
	all, at := t.instancesOf(res), res.block.DefRange()
	row := mapping.Row{From: "acl", To: "acl", Shape: mapping.Slots, Rows: mapping.ACL}
	base, prefix := expr.Expr(res.newAddress()), expr.Expr(`""`)
	if res.isMany() {
		owner := cmp.Or(all.key, expr.Expr(all.variables))
		base, prefix = base+"["+aclOwner+"]", expr.Concat(owner, `":"`)
		row.Rows = append(slices.Clip(row.Rows), mapping.Row{To: "owner", Default: owner})
	} else if res.repeats() {
		base += "[0]"
	}
	row.Func = func(s mapping.Source) expr.Expr { return expr.Concat(prefix, s.Get("role_id"), `":"`, s.Get("path")) }
	inner, tree := t, &node{}
	inner.scope, inner.shared = all.scope, &shared{}
	inner.blocks(row, tree)
	entries := tree.at(last, "acl").render()
	if all.over != "" {
		all.over = res.plainCount(all.over)
		entries = "merge([\n" + all.head() + entries.Branch() + "\n]...)"
	}
	if all.condition != expr.True {
		entries = expr.If(res.plainCount(all.condition), entries, "{}")
	}
	if mayBeUnknown.MatchString(string(entries)) {
		t.report.add(at, Differs, "acl: a plan now fails while a path or role is unknown, as the VMID of a new guest is: set vmid, or create the guest first")
	}
	if len(res.aclNames) == 0 {
		res.aclNames = []string{t.module.freeName("proxmox_acl", res.name)}
	}
	address, principal := "proxmox_acl."+res.aclNames[0], res.typ.Principal.Fill(t.facts(), func(string) expr.Expr { return base })
	repetition := "for_each = " + string(entries) + "\n"
	t.siblings = append(t.siblings, renderBlock(fmt.Sprintf(`resource "proxmox_acl" %q`, res.aclNames[0]),
		commented(tree.at(last, "acl").commentsAbove(), repetition)+res.providerLine(),
		"principal = "+string(principal)+"\npath = each.value.path\nrole = each.value.role\npropagate = each.value.propagate"))

	instances := t.module.instancesOf(res.address())
	switch choice := t.chooseImport(res, address, instances, res.hasPlainName()); {
	case choice == noImport:
	case choice == storedImport && !res.ignoresACLs():
		t.importKeyedACLs(instances, address, res.isMany())
	case t.module.isRoot():
		id := expr.Concat(principal, `":"`, "each.value.role", `":"`, "each.value.path")
		t.module.handover = append(t.module.handover, expr.Format(renderBlock("import", repetition, "to = "+address+"[each.key]\nid = "+string(id)), nil))
	case choice == unknownImport:
		t.report.manual(at, address+" must be imported: "+needsState, "")
	default:
		t.report.manual(at, address+" must be imported, and with acl in ignore_changes the state may have other entries: write its import blocks", "")
	}
}

var aclOrAll = regexp.MustCompile(`\b(acl|all)\b`)

// ignoresACLs reports whether the state of a user or group may have other entries than its blocks.
func (r *resource) ignoresACLs() bool {
	ignored := r.lifecycleArgument("ignore_changes")
	return ignored != nil && aclOrAll.MatchString(r.file.source(ignored.Expr.Range()))
}

// importKeyedACLs imports all entries of users or groups into the resource of [translation.collectACLs].
func (s scope) importKeyedACLs(owners []instance, address string, keyHasOwner bool) {
	for _, owner := range owners {
		for _, entry := range owner.Attributes.blocks("acl") {
			key := expr.Concat(entry.get("role_id"), `":"`, entry.get("path"))
			id := expr.Concat(owner.principal(), `":"`, key)
			if keyHasOwner {
				key = expr.Concat(scalar(owner.Key), `":"`, key)
			}
			s.importStored(owner.asOnly(false).address(address)+"["+string(key)+"]", id)
		}
	}
}

// principal returns a user's or group's name in an ACL entry.
func (i instance) principal() expr.Expr {
	return expr.Form(`$group_id != null ? "@${$group_id}" : $user_id`).Fill(expr.Facts{}, i.Attributes.get)
}
