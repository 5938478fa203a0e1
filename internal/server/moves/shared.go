package moves

import (
	"bytes"
	"encoding/json"
)

// sharedType is a type whose name another provider has too. Its state arrives without a move
// where only the provider's source was changed.
type sharedType struct {
	// key is an attribute that every state of this provider has, and none of the other's.
	key string
	// id is the form of the import id; "" where there is nothing to import.
	id string
	// opens is set where the attributes that identify the object have the same names in both.
	opens bool
}

// sharedTypes include the short names that bpg/proxmox has announced for its 1.0.
//
// A schema version above 0 would keep the CLI from stripping a foreign state. It would also make
// `terraform show` fail on every existing state of this provider until its next apply.
var sharedTypes = map[string]sharedType{
	"proxmox_acl":             {key: "principal", id: "<principal>:<role>:<path>"},
	"proxmox_acme_account":    {key: "contacts", opens: true},
	"proxmox_apt_repository":  {key: "handle"},
	"proxmox_backup_job":      {key: "guests", opens: true},
	"proxmox_certificate":     {key: "node", id: "<node>"},
	"proxmox_cluster_options": {key: "migration"},
	"proxmox_container":       {key: "vmid", id: "adopt:<vmid>"},
	"proxmox_group":           {key: "name", id: "<name>"},
	"proxmox_pool":            {key: "name", id: "<name>"},
	"proxmox_role":            {key: "name", id: "<name>"},
	"proxmox_sdn_subnet":      {key: "dhcp_ranges", opens: true},
	"proxmox_sdn_vnet":        {key: "name", id: "<name>"},
	"proxmox_user":            {key: "expires_at", opens: true},
	"proxmox_user_token":      {key: "name", id: "<user_id>!<name>"},
	"proxmox_vm":              {key: "vmid", id: "adopt:<vmid>"},
}

// isForeign reports whether another provider wrote a state of a type.
func isForeign(typeName string, state []byte) bool {
	shared, isShared := sharedTypes[typeName]
	if !isShared {
		return false
	}
	// Every guest passes here in every plan, and is spared the parsing.
	if shared.key == "vmid" && bytes.Contains(state, []byte(`"vmid":`)) {
		return false
	}
	var attributes map[string]json.RawMessage
	return json.Unmarshal(state, &attributes) == nil && attributes[shared.key] == nil
}
