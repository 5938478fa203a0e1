package pvelab

import (
	"net/url"
	"strings"
)

// The state of the recorded node before the topics on text fields.
func init() {
	merge("v3", map[int][]step{1: {
		bootstrappedNode,
		asRoot("POST", "/nodes/pve1/hosts", url.Values{"data": {"127.0.0.1 localhost\n10.254.0.11 pve1.realpve.test pve1\n"}}.Encode()),
		recordersNetwork,
	}})
	deviations = append(deviations,
		deviation{"", "v3", []int{157, 181, 193, 205, 217, 229}, "the recorder's build has no repository id"},
		deviation{"", "v3", []int{250, 251}, "pvedaemon dies while it names a user outside Latin-1 in its error; the lab returns that error"})
}

// bootstrappedNode adds the user, pool and ACL that the bootstrap script creates.
func bootstrappedNode(r *replay) {
	asRoot("POST", "/pools", url.Values{"poolid": {"terraform"}, "comment": {"Guests and reserved guest ids of Terraform (terraform-bootstrap)"}}.Encode())(r)
	r.lab.locked(func() {
		access := r.lab.access
		delete(access.users, "labuser@pve")
		access.users["terraform@pve"] = &user{id: "terraform@pve", enabled: true, comment: "Terraform provider (terraform-bootstrap)", tokens: map[string]*token{"provider": {privsep: true}}}
		access.acl = nil
		for _, line := range []string{
			"/ TerraformView 0", "/nodes TerraformView 1", "/pool/terraform TerraformGuests 1", "/sdn/zones/localnetwork/vmbr0 PVESDNUser 1",
			"/storage/local-dir PVEDatastoreUser 0", "/storage/terraform-seeds TerraformSeeds 0", "/vms/9000 PVETemplateUser 0",
		} {
			fields := strings.Fields(line)
			access.acl = append(access.acl,
				aclEntry{path: fields[0], kind: "user", id: "terraform@pve", role: fields[1], propagate: fields[2] == "1"},
				aclEntry{path: fields[0], kind: "token", id: "terraform@pve!provider", role: fields[1], propagate: fields[2] == "1"})
		}
	})
}
