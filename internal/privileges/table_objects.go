package privileges

import "slices"

// objects are the capabilities of cluster and node objects, named after their resources. The tests
// of those resources verify the needs.
var objects = []Capability{
	{
		Name: "acl", Doc: "Grant and revoke roles on paths: `proxmox_acl`",
		Needs: []Need{{Path: "/{path}", Privilege: "Permissions.Modify", Why: "change the permissions on the path"}},
	},
	{
		Name: "acme_account", Doc: "Register, change and deactivate ACME accounts, which only `root@pam` with its password may do: `proxmox_acme_account`",
		Needs: []Need{{Path: rootPath, Privilege: "Sys.Modify", Why: "change ACME accounts, logged in as `root@pam`"}},
	},
	{
		Name: "acme_plugin", Doc: "Create, change and delete ACME plugins: `proxmox_acme_plugin`",
		Needs: []Need{{Path: rootPath, Privilege: "Sys.Modify", Why: "see and change ACME plugins"}},
	},
	{
		Name: "apt_repository", Doc: "Enable and disable a node's package repositories: `proxmox_apt_repository`",
		Needs: []Need{
			{Path: nodePath, Privilege: "Sys.Modify", Why: "enable and disable the node's package repositories"},
			{Path: nodePath, Privilege: "Sys.Audit", Why: "see the node's package repositories"},
		},
	},
	{
		Name: "backup_job", Doc: "Create, change and delete backup jobs: `proxmox_backup_job`",
		Needs: []Need{
			{Path: rootPath, Privilege: "Sys.Modify", Why: "create, change and delete backup jobs"},
			{Path: rootPath, Privilege: "Sys.Audit", Why: "see backup jobs"},
			{Path: storagePath, Privilege: "Datastore.Allocate", Why: "store backups on the storage"},
			{Path: poolPath, Privilege: "VM.Backup", OnlyFor: "pool", Why: "back up the guests of the pool"},
			{Path: imagesPath, Privilege: "Datastore.AllocateSpace", OnlyFor: "fleecing", Why: "store fleecing images on the storage"},
		},
	},
	{
		Name: "ceph_fs", Doc: "Create, change and destroy Ceph file systems: `proxmox_ceph_fs`",
		Needs: []Need{
			{Path: rootPath, Privilege: "Sys.Modify", Why: "create, change and destroy Ceph file systems"},
			{Path: rootPath, Privilege: "Sys.Audit", Alternative: "Datastore.Audit", Why: "see Ceph file systems and their usage"},
		},
	},
	{
		Name: "ceph_mds", Doc: "Create and destroy Ceph metadata servers: `proxmox_ceph_mds`",
		Needs: []Need{
			{Path: rootPath, Privilege: "Sys.Modify", Why: "create and destroy Ceph metadata servers"},
			{Path: rootPath, Privilege: "Sys.Audit", Alternative: "Datastore.Audit", Why: "see Ceph metadata servers"},
		},
	},
	{
		Name: "ceph_pool", Doc: "Create, change and destroy Ceph pools: `proxmox_ceph_pool`",
		Needs: []Need{
			{Path: rootPath, Privilege: "Sys.Modify", Why: "create, change and destroy Ceph pools"},
			{Path: rootPath, Privilege: "Sys.Audit", Alternative: "Datastore.Audit", Why: "see Ceph pools and their usage"},
		},
	},
	{
		Name: "certificate", Doc: "Upload, order and delete certificates of nodes: `proxmox_certificate`",
		Needs: []Need{
			{Path: nodePath + "/certificates", Privilege: "Sys.Modify", Path8: nodePath, Privilege8: "Sys.Modify", SinceMinor: 3, OnlyFor: "uploaded", Why: "change the node's certificate"},
			{Path: rootPath, Privilege: "Sys.Modify", OnlyFor: "acme", Why: "configure the node's domains, and order a certificate for them"},
			{Path: rootPath, Privilege: "Sys.Audit", OnlyFor: "acme", Why: "see the node's domains"},
		},
	},
	{
		Name: "cluster_options", Doc: "Change cluster options: `proxmox_cluster_options`",
		Needs: []Need{
			{Path: rootPath, Privilege: "Sys.Modify", Why: "change cluster options"},
			{Path: rootPath, Privilege: "Sys.Audit", Why: "see cluster options"},
		},
	},
	{
		Name: "cpu_model", Doc: "Create, change and delete custom CPU models: `proxmox_cpu_model`",
		Needs: []Need{{Path: "/mapping/cpu", Privilege: "Mapping.Modify", Why: "create, change and delete the model"}},
	},
	{
		Name: "directory_mapping", Doc: "Create, change and delete directory mappings: `proxmox_directory_mapping`",
		Needs: []Need{{Path: "/mapping/dir", Privilege: "Mapping.Modify", Why: "create, change and delete the mapping"}},
	},
	{
		Name: "group", Doc: "Create, change and delete user groups: `proxmox_group`",
		Needs: []Need{{Path: "/access/groups", Privilege: "Group.Allocate", Why: "create, change and delete groups"}},
	},
	{
		Name: "ha_group", Doc: "Create, change and delete HA groups, before PVE 9: `proxmox_ha_group`",
		Needs: []Need{needHAChange, needHARead},
	},
	{
		Name: "ha_rule", Doc: "Create, change and delete HA rules: `proxmox_ha_rule`",
		Needs: []Need{needHAChange, needHARead, {Path: guestPath, Privilege: "VM.Audit", Why: "distinguish VMs from containers in HA ids"}},
	},
	{
		Name: "metric_server", Doc: "Create, change and delete metric servers: `proxmox_metric_server`",
		Needs: []Need{{Path: rootPath, Privilege: "Sys.Modify", Why: "change metric servers"}, {Path: rootPath, Privilege: "Sys.Audit", Why: "read metric servers"}},
	},
	{
		Name: "network_interface", Doc: "Create, change and delete network interfaces of nodes: `proxmox_network_interface`",
		Needs: networkNeeds,
	},
	{
		Name: "node_network", Doc: "Change several network interfaces of a node in one reload: `proxmox_node_network`",
		Needs: networkNeeds,
	},
	{
		Name: "node_settings", Doc: "Change name servers, time zone, hosts and options of a node: `proxmox_node_settings`",
		Needs: []Need{
			{Path: nodePath, Privilege: "Sys.Modify", Why: "change name servers, time zone and hosts"},
			{Path: nodePath, Privilege: "Sys.Audit", Why: "see name servers and time zone"},
			{Path: rootPath, Privilege: "Sys.Audit", OnlyFor: "hosts", Why: "see hosts and options"},
			{Path: rootPath, Privilege: "Sys.Modify", OnlyFor: "options", Why: "change options"},
		},
	},
	{
		Name: "notification_matcher", Doc: "Create, change and delete notification matchers: `proxmox_notification_matcher`",
		Needs: []Need{{Path: "/mapping/notifications", Privilege: "Mapping.Modify", Why: "change notification settings"}},
	},
	{
		Name: "notification_target", Doc: "Create, change and delete notification targets: `proxmox_notification_target`",
		Needs: []Need{{Path: "/mapping/notifications", Privilege: "Mapping.Modify", Why: "change notification settings"}, {Path: rootPath, Privilege: "Sys.AccessNetwork", Alternative: "Sys.Modify", Why: "send notifications"}},
	},
	{
		Name: "pci_mapping", Doc: "Create, change and delete PCI device mappings: `proxmox_pci_mapping`",
		Needs: []Need{{Path: "/mapping/pci", Privilege: "Mapping.Modify", Why: "create, change and delete the mapping"}},
	},
	{
		Name: "pool", Doc: "Create, change and delete pools: `proxmox_pool`",
		Needs: []Need{{Path: poolPath, Privilege: "Pool.Allocate", Why: "create, change and delete pools"}, needPoolAudit},
	},
	{
		Name: "pool_storage", Doc: "Add storages to pools, and remove them: `proxmox_pool_storage`",
		Needs: []Need{
			{Path: poolPath, Privilege: "Pool.Allocate", Why: "change the pool's members"},
			needPoolAudit,
			{Path: storagePath, Privilege: "Datastore.Allocate", Alternative: "Permissions.Modify", Why: "give the pool's users access to the storage"},
			{Path: storagePath, Privilege: "Datastore.Audit", Alternative: "Datastore.AllocateSpace", Why: "check that the storage exists"},
		},
	},
	{
		Name: "pool_vnet", Doc: "Add VNets to pools, and remove them: `proxmox_pool_vnet`",
		Needs: []Need{
			{Path: poolPath, Privilege: "Pool.Allocate", Why: "change the pool's members"},
			needPoolAudit,
			{Path: "/sdn/zones/{zone/vnet}", Privilege: "SDN.Allocate", Why: "give the pool's users access to the VNet"},
		},
	},
	{
		Name: "realm", Doc: "Create, change and delete realms: `proxmox_realm`",
		Needs: []Need{{Path: "/access/realm", Privilege: "Realm.Allocate", Why: "create, change and delete realms"}},
	},
	{
		Name: "realm_sync", Doc: "Synchronize the users and groups of realms: `proxmox_realm_sync`",
		Needs: []Need{
			{Path: "/access/realm/{realm}", Privilege: "Realm.AllocateUser", Why: "create and delete users of the realm"},
			{Path: "/access/groups", Privilege: "User.Modify", Why: "see and change users"},
			{Path: "/access", Privilege: "Sys.Audit", Why: "see the realm's sync options, and the permissions that a sync removes"},
		},
	},
	{
		Name: "replication_job", Doc: "Create, change and remove replication jobs of unmanaged guests: `proxmox_replication_job`",
		Needs: []Need{
			needReplicate, {Path: guestPath, Privilege: "VM.Audit", Why: "read the guest, its jobs and its ownership marker"},
		},
	},
	{
		Name: "role", Doc: "Create, change and delete roles: `proxmox_role`",
		Needs: []Need{{Path: "/access", Privilege: "Sys.Modify", Why: "create, change and delete roles"}},
	},
	{
		Name: "sdn_apply", Doc: "Apply pending SDN changes: `proxmox_sdn_apply`",
		Needs: []Need{{Path: "/sdn", Privilege: "SDN.Allocate", Why: "apply SDN changes"}},
	},
	{
		Name: "sdn_controller", Doc: "Create, change and delete SDN controllers: `proxmox_sdn_controller`",
		Needs: []Need{{Path: "/sdn/controllers", Privilege: "SDN.Allocate", Why: "create, change and delete controllers"}},
	},
	{
		Name: "sdn_fabric", Doc: "Create, change and delete SDN fabrics: `proxmox_sdn_fabric`",
		Needs: []Need{{Path: "/sdn/fabrics", Privilege: "SDN.Allocate", Why: "create, change and delete fabrics"}},
	},
	{
		Name: "sdn_fabric_node", Doc: "Add, change and remove the nodes of SDN fabrics: `proxmox_sdn_fabric_node`",
		Needs: []Need{
			{Path: "/sdn/fabrics", Privilege: "SDN.Allocate", Why: "add, change and remove the nodes of a fabric"},
			{Path: "/sdn/fabrics", Privilege: "SDN.Audit", Why: "list the nodes of a fabric"},
			{Path: nodePath, Privilege: "Sys.Modify", Why: "change the node's network"},
		},
	},
	{
		Name: "sdn_subnet", Doc: "Create, change and delete SDN subnets: `proxmox_sdn_subnet`",
		Needs: []Need{{Path: "/sdn/zones", Privilege: "SDN.Allocate", Why: "create, change and delete subnets"}},
	},
	{
		Name: "sdn_vnet", Doc: "Create, change and delete VNets: `proxmox_sdn_vnet`",
		Needs: []Need{{Path: "/sdn/zones", Privilege: "SDN.Allocate", Why: "create, change and delete VNets"}},
	},
	{
		Name: "sdn_zone", Doc: "Create, change and delete SDN zones: `proxmox_sdn_zone`",
		Needs: []Need{{Path: "/sdn/zones", Privilege: "SDN.Allocate", Why: "create, change and delete zones"}},
	},
	{
		Name: "sdn_zone.references", Doc: "Give a `proxmox_sdn_zone` an IPAM (also the default one), a DNS plugin, a controller or a fabric, since Proxmox VE 9.3 and probably on a late 9.2",
		Needs: []Need{
			{Path: "/sdn/ipams/{ipam}", Privilege: "SDN.Use", Alternative: "SDN.Allocate", Why: "use the IPAM"},
			{Path: "/sdn/dns/{dns}", Privilege: "SDN.Use", Alternative: "SDN.Allocate", Why: "use the DNS plugin"},
			{Path: "/sdn/controllers/{controller}", Privilege: "SDN.Use", Alternative: "SDN.Allocate", Why: "use the controller"},
			{Path: "/sdn/fabrics/{fabric}", Privilege: "SDN.Use", Alternative: "SDN.Allocate", Why: "use the fabric"},
		},
	},
	{
		Name: "storage", Doc: "Create, change and delete storages: `proxmox_storage`",
		Needs: []Need{{Path: "/storage", Privilege: "Datastore.Allocate", Why: "create, change and delete storages"}},
	},
	{
		Name: "usb_mapping", Doc: "Create, change and delete USB device mappings: `proxmox_usb_mapping`",
		Needs: []Need{{Path: "/mapping/usb", Privilege: "Mapping.Modify", Why: "create, change and delete the mapping"}},
	},
	{
		Name: "user", Doc: "Create, change and delete users: `proxmox_user`",
		Needs: []Need{
			{Path: "/access/groups", Privilege: "User.Modify", Why: "see and change users"},
			{Path: "/access/realm/{realm}", Privilege: "Realm.AllocateUser", Why: "create and delete users of the realm"},
		},
	},
	{
		Name: "user_token", Doc: "Create, change and delete API tokens: `proxmox_user_token`",
		Needs: []Need{{Path: "/access/groups", Privilege: "User.Modify", Why: "see and change users"}},
	},
	{
		Name: "user_token.unseparated", Doc: "Create and change API tokens without privilege separation, from Proxmox VE 9.3 on",
		Needs: []Need{
			{Path: rootPath, Privilege: "Permissions.Modify", Why: "give a token all permissions of its user"},
			{Path: "/access/realm/{realm}", Privilege: "Realm.AllocateUser", Why: "manage such tokens for the users of the realm"},
		},
	},
	{
		Name: "zfs_pool", Doc: "Create and destroy ZFS pools on the disks of nodes: `proxmox_zfs_pool`",
		Needs: []Need{
			{Path: rootPath, Privilege: "Sys.Modify", Why: "create and destroy ZFS pools"},
			{Path: rootPath, Privilege: "Sys.Audit", Why: "see disks and ZFS pools"},
			{Path: "/storage", Privilege: "Datastore.Audit", Why: "see the storages on a pool"},
			{Path: "/storage", Privilege: "Datastore.Allocate", Why: "see all volumes on a pool"},
		},
	},
}

var (
	needHAChange = Need{Path: rootPath, Privilege: "Sys.Console", Why: "change where the HA manager runs guests"}
	needHARead   = Need{Path: rootPath, Privilege: "Sys.Audit", Why: "see where the HA manager runs guests"}
)

var networkNeeds = []Need{
	{Path: nodePath, Privilege: "Sys.Modify", Why: "change the node's network"},
	{Path: "/sdn/zones/localnetwork", Privilege: "SDN.Audit", Why: "see the node's bridges"},
	needCluster,
}

// IsObject reports whether the capability belongs to the cluster or node object resource of the
// same name.
func (c Capability) IsObject() bool {
	return slices.ContainsFunc(objects, func(o Capability) bool { return o.Name == c.Name })
}

var needPoolAudit = Need{Path: poolPath, Privilege: "Pool.Audit", Privilege8: "Pool.Allocate", SinceMinor: 3, Why: "read the pool and its members"}
