package provider

import (
	"fmt"
	"strings"
)

// otherProviderVariables lists, after each of this provider's variables, the equivalent ones of the bpg
// and Telmate providers, which are not read.
var otherProviderVariables = [][]string{
	{"PROXMOX_ENDPOINT", "PROXMOX_VE_ENDPOINT", "PM_API_URL"},
	{"PROXMOX_TOKEN", "PROXMOX_VE_API_TOKEN"},
	{"PROXMOX_TOKEN_ID", "PM_API_TOKEN_ID"},
	{"PROXMOX_TOKEN_SECRET", "PM_API_TOKEN_SECRET"},
	{"PROXMOX_USERNAME", "PROXMOX_VE_USERNAME", "PM_USER"},
	{"PROXMOX_PASSWORD", "PROXMOX_VE_PASSWORD", "PROXMOX_VE_AUTH_TICKET", "PM_PASS"},
	{"PROXMOX_INSECURE", "PROXMOX_VE_INSECURE", "PM_TLS_INSECURE"},
	{"PROXMOX_HEADERS", "PM_HTTP_HEADERS"},
}

// renameHint returns a hint that names this provider's variable for each variable of another
// provider that is set instead, or "" if there are none.
func renameHint(env lookup) string {
	var renames []string
	for _, names := range otherProviderVariables {
		if ours, _ := env(names[0]); ours != "" {
			continue
		}
		for _, theirs := range names[1:] {
			if value, _ := env(theirs); value != "" {
				renames = append(renames, fmt.Sprintf("%s in place of %s", names[0], theirs))
			}
		}
	}
	if len(renames) == 0 {
		return ""
	}
	return "\n\nThe environment has variables of another Proxmox provider, which this one does not read. Set " + strings.Join(renames, ", ") + "."
}
