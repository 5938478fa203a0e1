// Package scripts reads the tables of roles and grants in bootstrap-proxmox-host.sh, from which the
// lab's least-privilege token gets its privileges. They are in the script because it runs alone.
package scripts

import (
	_ "embed" // For the script.
	"os"
	"slices"
	"strings"
)

//go:embed bootstrap-proxmox-host.sh
var bootstrap string

// Settings are the script's variables by name. Those that are omitted are empty, except ROLE_PREFIX.
type Settings map[string]string

// Grant is an ACL entry of the script's user and token.
type Grant struct {
	Path, Role string
	Propagate  bool
	// Privileges are the role's. They are nil for a role that PVE has built in.
	Privileges []string
}

// Grants returns what a step of the script grants on a version of PVE, such as "9.2".
func Grants(step, version string, settings Settings) (grants []Grant) {
	major, _, _ := strings.Cut(version, ".")
	privileges := map[string][]string{}
	for _, row := range table("ROLES", settings) {
		if role, versions := row[0], strings.Split(row[1], ","); slices.Contains(versions, major) {
			privileges[role] = append(privileges[role], row[2:]...)
		}
	}
	for _, row := range table("GRANTS", settings) {
		if row[0] != step {
			continue
		}
		role, propagate, names := row[1], row[2] == "1", row[4:]
		path, hasNames := strings.CutSuffix(row[3], "*")
		if !hasNames {
			names = []string{""}
		}
		for _, name := range names {
			grants = append(grants, Grant{Path: path + name, Role: role, Propagate: propagate, Privileges: privileges[role]})
		}
	}
	return grants
}

// table returns the words of each line of a here-document, without its comments.
func table(delimiter string, settings Settings) (rows [][]string) {
	_, text, _ := strings.Cut(bootstrap, "<<"+delimiter)
	text, _, _ = strings.Cut(text, "\n"+delimiter)
	text = os.Expand(strings.ReplaceAll(text, "${ROLE_PREFIX}", "Terraform"), func(name string) string { return settings[name] })
	for line := range strings.Lines(text) {
		if row := strings.Fields(line); len(row) > 0 && row[0] != "#" {
			rows = append(rows, row)
		}
	}
	return rows
}
