// Package pveroles defines the privileges and built-in roles of Proxmox VE.
package pveroles

import "strings"

// privilegeGroup is PVE's split of one category's privileges into the levels root, administrator,
// user and auditor. The built-in roles are derived from it.
type privilegeGroup struct{ root, admin, user, audit []string }

// privilegeGroups returns the groups that pve-access-control defines.
func privilegeGroups(agentPrivileges bool) map[string]privilegeGroup {
	groups := map[string]privilegeGroup{
		"VM": {
			admin: strings.Fields("VM.Config.Disk VM.Config.CPU VM.Config.Memory VM.Config.Network VM.Config.HWType " +
				"VM.Config.Options VM.Allocate VM.Clone VM.GuestAgent.Unrestricted VM.Migrate VM.Replicate " +
				"VM.Snapshot VM.Snapshot.Rollback"),
			user: strings.Fields("VM.Config.CDROM VM.Config.Cloudinit VM.Console VM.Backup VM.GuestAgent.FileRead " +
				"VM.GuestAgent.FileSystemMgmt VM.GuestAgent.FileWrite VM.PowerMgmt"),
			audit: strings.Fields("VM.Audit VM.GuestAgent.Audit"),
		},
		"Sys": {
			root:  strings.Fields("Sys.PowerMgmt Sys.Modify Sys.Incoming Sys.AccessNetwork"),
			admin: strings.Fields("Sys.Console Sys.Syslog"),
			audit: strings.Fields("Sys.Audit"),
		},
		"Datastore": {
			admin: strings.Fields("Datastore.Allocate Datastore.AllocateTemplate"),
			user:  strings.Fields("Datastore.AllocateSpace"),
			audit: strings.Fields("Datastore.Audit"),
		},
		"SDN":     {admin: strings.Fields("SDN.Allocate SDN.Audit"), user: strings.Fields("SDN.Use"), audit: strings.Fields("SDN.Audit")},
		"User":    {root: strings.Fields("Realm.Allocate"), admin: strings.Fields("User.Modify Group.Allocate Realm.AllocateUser")},
		"Pool":    {admin: strings.Fields("Pool.Allocate"), user: strings.Fields("Pool.Audit"), audit: strings.Fields("Pool.Audit")},
		"Mapping": {admin: strings.Fields("Mapping.Modify"), user: strings.Fields("Mapping.Use"), audit: strings.Fields("Mapping.Audit")},
	}
	if !agentPrivileges {
		groups["VM"] = privilegeGroup{
			admin: strings.Fields("VM.Config.Disk VM.Config.CPU VM.Config.Memory VM.Config.Network VM.Config.HWType " +
				"VM.Config.Options VM.Allocate VM.Clone VM.Migrate VM.Monitor VM.Snapshot VM.Snapshot.Rollback"),
			user:  strings.Fields("VM.Config.CDROM VM.Config.Cloudinit VM.Console VM.Backup VM.PowerMgmt"),
			audit: strings.Fields("VM.Audit"),
		}
	}
	return groups
}

// Builtin returns the privileges of each built-in role. agentPrivileges selects the roles of PVE 9,
// in which the VM.GuestAgent privileges replace VM.Monitor.
func Builtin(agentPrivileges bool) map[string]map[string]bool {
	roles := map[string]map[string]bool{}
	grant := func(name string, privs ...[]string) {
		r := roles[name]
		if r == nil {
			r = map[string]bool{}
			roles[name] = r
		}
		for _, list := range privs {
			for _, p := range list {
				r[p] = true
			}
		}
	}
	grant("NoAccess")
	grant("Administrator", []string{"Permissions.Modify"})
	for category, g := range privilegeGroups(agentPrivileges) {
		grant("Administrator", g.root, g.admin, g.user, g.audit)
		grant("PVE"+category+"Admin", g.admin, g.user, g.audit)
		grant("PVEAdmin", g.admin, g.user, g.audit)
		grant("PVEAuditor", g.audit)
		if len(g.user) > 0 {
			grant("PVE"+category+"User", g.user, g.audit)
		}
	}
	delete(roles["PVEAdmin"], "Mapping.Modify")
	grant("PVETemplateUser", strings.Fields("VM.Clone VM.Audit"))
	return roles
}
