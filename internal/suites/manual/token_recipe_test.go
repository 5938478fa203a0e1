package manual_test

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/checkout"
	"terraform-provider-proxmox/scripts"
)

var update = flag.Bool("update", false, "write the commands for a token into their guide")

const (
	tokenGuide  = "templates/guides/tokens-and-privileges.md"
	recipeBegin = "<!-- Generated: go test ./internal/suites/manual -run TestTokenRecipeIsCurrent -update -->\n"
	recipeEnd   = "<!-- End of what is generated. -->\n"

	// tokenObjects and imageObjects create what the grants of their step refer to.
	tokenObjects = `pveum pool add terraform
pvesm add dir terraform-seeds --path /var/lib/terraform-seeds --content iso
pveum user add terraform@pve
pveum user token add terraform@pve provider --privsep 1

# The token has only the privileges that both it and its user are granted.
grant() { pveum acl modify "$@" --users terraform@pve --tokens 'terraform@pve!provider'; }

`
	imageObjects = "pvesm add dir terraform-images --path /var/lib/terraform-images --content import,iso,vztmpl\n"
)

// recipeSettings are the script's settings in the guide to the first VM.
var recipeSettings = scripts.Settings{
	"POOL": "terraform", "TEMPLATE_VMID": "9000", "zone": "localnetwork", "BRIDGE": "vmbr0",
	"STORAGES": "local-lvm", "READ_STORAGES": "local", "SEED_STORAGE": "terraform-seeds", "IMAGE_STORAGE": "terraform-images",
}

// TestTokenRecipeIsCurrent checks that the guide's commands match the bootstrap script's tables.
// It is not parallel, because -update writes a guide that other tests read.
func TestTokenRecipeIsCurrent(t *testing.T) {
	created := map[string]bool{}
	blocks := []string{tokenObjects + stepCommands("token", created), imageObjects + stepCommands("images", created)}

	guide := string(checkout.Read(t, tokenGuide))
	parts := strings.Split(guide, recipeBegin)
	if len(parts)-1 != len(blocks) || strings.Count(guide, recipeEnd) != len(blocks) {
		t.Fatalf("%s lacks the comments that delimit %d blocks", tokenGuide, len(blocks))
	}
	for i, block := range blocks {
		_, after, _ := strings.Cut(parts[i+1], recipeEnd)
		parts[i+1] = "\n```sh\n" + block + "```\n\n" + recipeEnd + after
	}
	wanted := strings.Join(parts, recipeBegin)
	if wanted == guide {
		return
	}
	if !*update {
		t.Fatalf("%s is out of date: run `go test ./internal/suites/manual -run TestTokenRecipeIsCurrent -update` and `make docs`", tokenGuide)
	}
	acctest.Must(t, os.WriteFile(filepath.Join(checkout.Root, tokenGuide), []byte(wanted), 0o600))
}

// stepCommands returns the commands for the grants of a step, after those for its roles that are not created yet.
func stepCommands(step string, created map[string]bool) string {
	var roles, grants strings.Builder
	on8 := scripts.Grants(step, "8", recipeSettings)
	for i, grant := range scripts.Grants(step, "9", recipeSettings) {
		if grant.Privileges != nil && !created[grant.Role] {
			created[grant.Role] = true
			roles.WriteString(roleCommands(grant.Role, on8[i].Privileges, grant.Privileges))
		}
		fmt.Fprintf(&grants, "grant %s --roles %s", grant.Path, grant.Role)
		if !grant.Propagate {
			grants.WriteString(" --propagate 0")
		}
		grants.WriteString("\n")
	}
	return roles.String() + "\n" + grants.String()
}

// roleCommands creates a role with the privileges of both versions, and appends those of the node's
// version: pveum rejects a privilege that it does not know.
func roleCommands(role string, on8, on9 []string) string {
	without := func(all, omitted []string) []string {
		return slices.DeleteFunc(slices.Clone(all), func(privilege string) bool { return slices.Contains(omitted, privilege) })
	}
	only8, only9 := without(on8, on9), without(on9, on8)
	add := fmt.Sprintf("pveum role add %s --privs %s\n", role, privilegeList(without(on9, only9)))
	if len(only8)+len(only9) == 0 {
		return add
	}
	return add + fmt.Sprintf(`case $(pveversion) in
  pve-manager/8.*) pveum role modify %[1]s --append 1 --privs %[2]s ;;
  *) pveum role modify %[1]s --append 1 --privs %[3]s ;;
esac
`, role, privilegeList(only8), privilegeList(only9))
}

// privilegeList quotes privileges as one argument, in lines that fit on a page.
func privilegeList(privileges []string) string {
	const perLine = 5
	var lines []string
	for line := range slices.Chunk(privileges, perLine) {
		lines = append(lines, strings.Join(line, " "))
	}
	return `"` + strings.Join(lines, " \\\n  ") + `"`
}
