package pvelab

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"terraform-provider-proxmox/pvelab/internal/apischema"
	"terraform-provider-proxmox/pvelab/internal/formats"
)

var placeholderRE = regexp.MustCompile(`\{([^}]+)\}`)

// permitted evaluates a method's permissions from the schema. The parameters are not validated yet,
// because PVE checks permissions first.
func (c *call) permitted(p *apischema.Permissions, raw map[string]any) error {
	who := c.auth.id()
	switch {
	case who == "" && p != nil && p.User == "world":
		return nil
	case who == "":
		return deniedText("user != null")
	case who == rootUser:
		return nil
	case p == nil:
		return deniedText("user != root@pam")
	case p.User == "all":
		return nil
	case p.Check != nil:
		return (&permCheck{call: c, raw: raw}).eval(p.Check)
	}
	return deniedText("")
}

// permCheck evaluates one check expression.
type permCheck struct {
	call *call
	raw  map[string]any
}

func (pc *permCheck) eval(check []any) error {
	if len(check) == 0 {
		return fail("no permission test specified")
	}
	test, args := text(check[0]), check[1:]
	switch test {
	case "and":
		for _, sub := range args {
			if err := pc.eval(list(sub)); err != nil {
				return err
			}
		}
		return nil
	case "or":
		if path, privileges, one := pc.oneOf(args); one {
			if pc.call.requireAny(path, privileges...) != nil {
				return deniedText("")
			}
			return nil
		}
		for _, sub := range args {
			err := pc.eval(list(sub))
			if err == nil || text(list(sub)[0]) == "and" { // In PVE, a failed "and" raises its own error.
				return err
			}
		}
		return deniedText("")
	case "perm":
		return pc.perm(args)
	case "perm-modify":
		return pc.permModify(pc.fill(text(args[0])))
	case "userid-param":
		return pc.userParam(text(args[0]))
	case "userid-group":
		return pc.userGroup(texts(args[0]), testOptions(args[1:]))
	}
	return fail("unknown permission test")
}

// oneOf reports whether the alternatives amount to a single check for any of several privileges on
// one path.
func (pc *permCheck) oneOf(alternatives []any) (path string, privileges []string, one bool) {
	for _, each := range alternatives {
		test := list(each)
		if text(test[0]) != "perm" || len(test) != 3 || len(texts(test[2])) != 1 || path != "" && path != text(test[1]) {
			return "", nil, false
		}
		path, privileges = text(test[1]), append(privileges, texts(test[2])...)
	}
	path, _ = normalizePath(pc.fill(path))
	return path, privileges, true
}

func (pc *permCheck) perm(args []any) error {
	opts := testOptions(args[2:])
	if p := opts["require_param"]; p != "" && pc.raw[p] == nil {
		return deniedText("")
	}
	path, _ := normalizePath(pc.fill(text(args[0])))
	if opts["any"] != "" {
		return pc.call.requireAny(path, texts(args[1])...)
	}
	return pc.call.require(path, texts(args[1])...)
}

// permModify checks that the caller may change a path's ACL. The object's own Allocate privilege is
// sufficient.
func (pc *permCheck) permModify(path string) error {
	path, ok := normalizePath(path)
	if !ok {
		return nil // The handler rejects it.
	}
	return pc.call.requireAny(path, pc.call.lab.aclPrivileges(path)...)
}

func (pc *permCheck) userParam(test string) error {
	id := pc.value("userid")
	if err := formats.CheckUserID(id); err != nil {
		return fail("%s", err.Error())
	}
	if test == "self" {
		if pc.call.lab.access.users[id] == nil {
			return fail("no such user ('%s')", id)
		}
		if pc.call.auth.id() == id {
			return nil
		}
		return deniedText("")
	}
	_, realm, _ := strings.Cut(id, "@")
	return pc.call.require("/access/realm/"+realm, test)
}

// userGroup requires a privilege on all groups, or on one of the user's groups and on each group
// that the request names.
func (pc *permCheck) userGroup(privs []string, opts map[string]string) error {
	access := pc.call.lab.access
	id := pc.value("userid")
	existing := opts["groups_param"] != "create"
	if existing && access.users[id] == nil {
		return fail("no such user ('%s')", id)
	}
	if pc.call.canAny("/access/groups", privs...) {
		return nil
	}
	if opts["groups_param"] != "" {
		if err := pc.namedGroups(privs); err != nil {
			return err
		}
	}
	if !existing {
		return nil
	}
	for name, g := range access.groups {
		if g.users[id] && pc.call.canAny("/access/groups/"+name, privs...) {
			return nil
		}
	}
	return deniedText("")
}

func (pc *permCheck) namedGroups(privs []string) error {
	groups := splitList(pc.value("groups"))
	if len(groups) == 0 {
		return denied("/access/groups", privs...)
	}
	for _, g := range groups {
		if pc.call.lab.access.groups[g] == nil {
			return denied("/access/groups/"+g, privs...)
		}
		if err := pc.call.requireAny("/access/groups/"+g, privs...); err != nil {
			return err
		}
	}
	return nil
}

func (pc *permCheck) value(name string) string {
	s, _ := pc.raw[name].(string)
	return s
}

// fill substitutes parameters into a path template. Absent ones become empty.
func (pc *permCheck) fill(template string) string {
	return placeholderRE.ReplaceAllStringFunc(template, func(m string) string {
		return pc.value(m[1 : len(m)-1])
	})
}

func text(v any) string {
	if v == nil {
		return ""
	}
	return fmt.Sprint(v)
}

func list(v any) []any {
	l, _ := v.([]any)
	return l
}

func texts(v any) []string {
	out := make([]string, 0, len(list(v)))
	for _, e := range list(v) {
		out = append(out, text(e))
	}
	return out
}

// testOptions reads the trailing name, value pairs of a test.
func testOptions(rest []any) map[string]string {
	out := map[string]string{}
	for pair := range slices.Chunk(rest, 2) {
		if len(pair) == 2 {
			out[text(pair[0])] = text(pair[1])
		}
	}
	return out
}
