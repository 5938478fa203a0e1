package moves

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
)

const (
	// unknownID is the placeholder in an import block if the old state does not contain the ID.
	unknownID  = "<id>"
	ifGone     = "If the object in the old state no longer exists, run `terraform state rm` with the old address; the next apply then creates a new one."
	ifInstance = "\n\nA removed block forgets all instances of a count or for_each. For a single instance, keep the moved block, and run `terraform state rm` " +
		"with that instance's old address instead."
)

// failure returns an error diagnostic that names the move and the cause.
func (m move) failure(cause, detail string) *tfprotov6.Diagnostic {
	subject := m.From
	if id := strings.TrimPrefix(m.ID, "adopt:"); id != "" && id != unknownID {
		subject += " " + strconv.Quote(id)
	}
	return &tfprotov6.Diagnostic{Severity: tfprotov6.DiagnosticSeverityError, Summary: "Cannot move " + subject + ": " + cause, Detail: detail}
}

// refusal returns a failure that includes the blocks to write instead of the moved block.
func (m move) refusal(cause, detail string) *tfprotov6.Diagnostic {
	detail += " Replace the moved block with:\n\n" + removedBlock(m.From)
	if m.ID != "" {
		detail += "\n\n" + importBlock(m.To, m.ID)
	}
	return m.failure(cause, detail+ifInstance)
}

// explain rewrites import errors as errors of the move.
func (m move) explain(diagnostics []*tfprotov6.Diagnostic) []*tfprotov6.Diagnostic {
	for i, each := range diagnostics {
		if isError(each) {
			diagnostics[i] = m.failure("its import failed", each.Summary+": "+each.Detail+"\n\n"+ifGone+
				" To import it by another id, or to leave it unmanaged, replace the moved block with:\n\n"+removedBlock(m.From)+ifInstance)
		}
	}
	return diagnostics
}

// The blocks are indented so that the CLI does not wrap their lines.
func removedBlock(typeName string) string {
	return fmt.Sprintf("  removed {\n    from = %s.<name>\n    lifecycle {\n      destroy = false\n    }\n  }", typeName)
}

func importBlock(typeName, id string) string {
	return fmt.Sprintf("  import {\n    to = %s.<name>\n    id = %q\n  }", typeName, id)
}

// warnOfInlineACLs warns about the acl blocks of a user or group, because one moved block yields
// only one resource.
func warnOfInlineACLs(m move, old oldState) []*tfprotov6.Diagnostic {
	principal, has := map[string]string{"proxmox_user": m.ID, "proxmox_group": "@" + m.ID}[m.To]
	var blocks []string
	for _, entry := range old.at("acl") {
		blocks = append(blocks, importBlock("proxmox_acl", join(":", principal, entry.text("role_id"), entry.text("path"))))
	}
	if !has || len(blocks) == 0 {
		return nil
	}
	return []*tfprotov6.Diagnostic{{
		Severity: tfprotov6.DiagnosticSeverityWarning, Summary: fmt.Sprintf("The acl blocks of %s %q are not moved with it", m.From, m.ID),
		Detail: "The ACL entries stay in Proxmox VE. Unless this plan already imports them, write a proxmox_acl for each and import it:\n\n" + strings.Join(blocks, "\n\n"),
	}}
}

func foreignStateError(typeName string) *tfprotov6.Diagnostic {
	shared := sharedTypes[typeName]
	detail := "bpg/proxmox or Telmate/proxmox has a resource type of the same name. Terraform drops that provider's identifying attributes from the state before this provider sees it. Nothing was changed.\n\n"
	if shared.id == "" {
		detail += "Run `terraform state rm` with the resource's address. The next apply takes over the configured settings without an import."
	} else {
		detail += fmt.Sprintf("Rename the resource and add a moved block, so that this provider receives the whole state:\n\n  moved {\n    from = %[1]s.<name>\n    to   = %[1]s.<new name>\n  }\n\n"+
			"That does not work with OpenTofu 1.11 or after `state replace-provider`. In those cases, run `terraform state rm` with the old address, and import the object:\n\n%s",
			typeName, importBlock(typeName, shared.id))
	}
	return &tfprotov6.Diagnostic{Severity: tfprotov6.DiagnosticSeverityError, Summary: "Cannot read the state of " + typeName + ": another provider wrote it", Detail: detail}
}

func isError(d *tfprotov6.Diagnostic) bool { return d.Severity == tfprotov6.DiagnosticSeverityError }

func hasError(diagnostics []*tfprotov6.Diagnostic) bool {
	return slices.ContainsFunc(diagnostics, isError)
}
