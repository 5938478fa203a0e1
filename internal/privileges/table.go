package privileges

import "slices"

// The PVE ACL paths used in the table.
const (
	rootPath     = "/"
	guestsPath   = "/vms"
	guestPath    = "/vms/{vmid}"
	templatePath = "/vms/{template}"
	poolPath     = "/pool/{pool}"
	bridgePath   = "/sdn/zones/localnetwork/{bridge}"
	nodePath     = "/nodes/{node}"
	imagesPath   = "/storage/{images}"
	rootdirPath  = "/storage/{rootdir}"
	vztmplPath   = "/storage/{vztmpl}"
	isoPath      = "/storage/{iso}"
	importPath   = "/storage/{import}"
	snippetsPath = "/storage/{snippets}"
	sourcePath   = "/vms/{source}"
	backupPath   = "/storage/{backup}"
	storagePath  = "/storage/{storage}"
	usbPath      = "/mapping/usb/{usb}"
	pciPath      = "/mapping/pci/{pci}"
	dirPath      = "/mapping/dir/{dir}"
	cpuPath      = "/mapping/cpu/{cpu}"
	rngPath      = "/mapping/hwrng"
)

// Needs that several capabilities share.
var (
	NeedAudit        = Need{Path: guestPath, Privilege: "VM.Audit", Why: "read the guest and its ownership marker"}
	NeedAllocate     = Need{Path: guestPath, Privilege: "VM.Allocate", Why: "create and destroy guests"}
	NeedPower        = Need{Path: guestPath, Privilege: "VM.PowerMgmt", Why: "start and stop guests"}
	needOptions      = Need{Path: guestPath, Privilege: "VM.Config.Options", Why: "write name, marker, tags and options"}
	needCPU          = Need{Path: guestPath, Privilege: "VM.Config.CPU", OnlyFor: "cpu", Why: "set cores and CPU type"}
	needMemory       = Need{Path: guestPath, Privilege: "VM.Config.Memory", OnlyFor: "memory", Why: "set the memory"}
	needDisks        = Need{Path: guestPath, Privilege: "VM.Config.Disk", OnlyFor: "disks", Why: "grow and change disks"}
	needNewDisk      = Need{Path: imagesPath, Privilege: "Datastore.AllocateSpace", Why: "create disks on the storage"}
	needAddDisk      = Need{Path: guestPath, Privilege: "VM.Config.Disk", Why: "add the disk"}
	needNetwork      = Need{Path: guestPath, Privilege: "VM.Config.Network", OnlyFor: "network", Why: "set network devices"}
	needBridge       = Need{Path: bridgePath, Privilege: "SDN.Use", Why: "attach a guest to the bridge"}
	needCluster      = Need{Path: rootPath, Privilege: "Sys.Audit", Why: "list the cluster's members and identify the node that responds"}
	needHA           = Need{Path: rootPath, Privilege: "Sys.Audit", Why: "check whether the HA manager would restart the guest"}
	needAgent        = Need{Path: guestPath, Privilege: "VM.GuestAgent.Audit", Privilege8: "VM.Monitor", Alternative: "VM.GuestAgent.Unrestricted", Why: "query the guest agent"}
	needCommand      = Need{Path: guestPath, Privilege: "VM.GuestAgent.Unrestricted", Privilege8: "VM.Monitor", Why: "run a command in the guest through its agent"}
	needLinkBridge   = Need{Path: bridgePath, Privilege: "SDN.Use", Why: "change a network device that is attached to the bridge"}
	needList         = Need{Path: guestPath, Privilege: "VM.Audit", Why: "see the guest in Proxmox VE's lists"}
	NeedSeeAllGuests = Need{Path: guestsPath, Privilege: "VM.Audit", Why: "see every guest of the node, so that none is overlooked"}
	NeedShutdown     = Need{Path: nodePath, Privilege: "Sys.PowerMgmt", Why: "shut down the node"}
	needHardware     = Need{Path: guestPath, Privilege: "VM.Config.HWType", Why: "set the hardware"}
	needCloudInit    = Need{Path: guestPath, Privilege: "VM.Config.Cloudinit", Why: "write the cloud-init settings"}
	needCDROM        = Need{Path: guestPath, Privilege: "VM.Config.CDROM", Why: "attach the image to the VM"}
	needImage        = Need{Path: isoPath, Privilege: "Datastore.Audit", Alternative: "Datastore.AllocateSpace", Why: "use the image"}
	needReplicate    = Need{Path: guestPath, Privilege: "VM.Replicate", Path8: "/storage", Privilege8: "Datastore.Allocate", Why: "create, change and remove replication jobs"}
	needPrivileged   = Need{Path: rootPath, Privilege: "Sys.Modify", Why: "create a privileged container, whose root is the node's root"}
	needLink         = Need{Path: guestPath, Privilege: "VM.Config.Network", Why: "disconnect and reconnect the network device"}
)

// needMapping returns the need for a device of a resource mapping. Mappings are cluster-wide, and
// so is the privilege to use them.
func needMapping(path string) Need {
	return Need{Path: path, Privilege: "Mapping.Use", Why: "attach a mapped device to the guest"}
}

// always returns a need without its condition.
func (n Need) always() Need {
	n.OnlyFor = ""
	return n
}

// restoreNeeds are the needs for restoring a backup.
var restoreNeeds = []Need{
	{Path: sourcePath, Privilege: "VM.Backup", Why: "read the backup of the guest that had this VMID"},
	{Path: backupPath, Privilege: "Datastore.AllocateSpace", Why: "read backups on the storage"},
	NeedAllocate, NeedAudit, needOptions,
}

// backupNeeds are the needs for creating a backup.
var backupNeeds = []Need{
	{Path: guestPath, Privilege: "VM.Backup", Why: "back up the guest"},
	{Path: backupPath, Privilege: "Datastore.AllocateSpace", Why: "store backups on the storage"},
	NeedAudit,
}

// imageNeeds are the needs for managing files on a storage.
var imageNeeds = []Need{
	{Path: storagePath, Privilege: "Datastore.AllocateTemplate", Why: "add images and templates to the storage, by upload or from a URL"},
	{Path: storagePath, Privilege: "Datastore.Audit", Alternative: "Datastore.AllocateSpace", Why: "list the files on the storage"},
	{Path: storagePath, Privilege: "Datastore.Allocate", Why: "delete images and templates"},
}

// containerNeeds are the needs of any container.
var containerNeeds = []Need{
	{Path: vztmplPath, Privilege: "Datastore.Audit", Alternative: "Datastore.AllocateSpace", OnlyFor: "template", Why: "extract a container template from the storage"},
	NeedAllocate, NeedAudit, needOptions, NeedPower, needCPU, needMemory,
	{Path: guestPath, Privilege: "VM.Config.Disk", Why: "create the root volume and mount points"},
	{Path: guestPath, Privilege: "VM.Config.Network", Why: "set a container's host name, network devices and resolver"},
	{Path: rootdirPath, Privilege: "Datastore.AllocateSpace", Why: "create volumes on the storage"},
	needBridge,
}

var capabilities = []Capability{
	{
		Name: "cluster.identity", Doc: "Identify the cluster: `cluster` in the provider block, and `proxmox_connection`",
		Needs: []Need{needCluster},
	},
	{
		Name: "vm.create", Doc: "Create, change, start, stop and destroy VMs: `proxmox_vm`",
		Needs: []Need{
			{Path: templatePath, Privilege: "VM.Clone", OnlyFor: "template", Why: "clone the template"},
			{Path: templatePath, Privilege: "VM.Audit", OnlyFor: "template", Why: "read the template"},
			NeedAllocate, NeedAudit, needOptions, NeedPower, needCPU, needMemory, needDisks, needNetwork, needNewDisk, needBridge,
		},
	},
	{
		Name: "vm.create-without-template", Doc: "Create, change, start, stop and destroy VMs without a template: `proxmox_vm`",
		Needs: []Need{
			NeedAllocate, NeedAudit, needOptions, NeedPower, needCPU.always(), needMemory.always(), needDisks, needNetwork, needNewDisk, needBridge, needHardware,
		},
	},
	{
		Name: "vm.restore", Doc: "Create a VM from a backup: `restore_from`",
		Needs: append(slices.Clone(restoreNeeds), needNewDisk, needBridge),
	},
	{
		Name: "vm.import", Doc: "Create a VM's disk from an image: `import_from`",
		Needs: []Need{
			{Path: importPath, Privilege: "Datastore.Audit", Alternative: "Datastore.AllocateSpace", Why: "read the image"},
			needNewDisk, needAddDisk, NeedAudit,
		},
	},
	{
		Name: "vm.copy-disk", Doc: "Create a VM's disk as a copy of another VM's disk: `import_from`",
		Needs: []Need{{Path: sourcePath, Privilege: "VM.Clone", Why: "copy another VM's disk"}, needNewDisk, needAddDisk, NeedAudit},
	},
	{
		Name: "vm.cloud-init", Doc: "Add a drive for `cloud_init` to a VM whose template has none, or drop an inherited one",
		Needs: []Need{
			{Path: guestPath, Privilege: "VM.Config.Cloudinit", Why: "add or remove the cloud-init drive"},
			{Path: guestPath, Privilege: "VM.Config.CDROM", Why: "add or remove the cloud-init drive"},
			NeedAudit,
		},
	},
	{
		Name: "vm.cloud-init-regenerate", Doc: "Regenerate a running VM's cloud-init drive when `cloud_init` changes",
		Needs: []Need{{Path: guestPath, Privilege: "VM.Config.Cloudinit", OnlyFor: "cloud_init", Why: "regenerate the cloud-init drive"}, NeedAudit},
	},
	{
		Name: "vm.cloud-init-settings", Doc: "Set `cloud_init`, since Proxmox VE 9.2.22",
		Needs: []Need{needCloudInit, NeedAudit},
	},
	{
		Name: "vm.snippets", Doc: "Set `cloud_init.custom`, since Proxmox VE 9.2.22",
		Needs: []Need{{Path: snippetsPath, Privilege: "Datastore.AllocateSpace", Alternative: "Datastore.Allocate", Why: "use the snippets on the storage"}, needCloudInit, NeedAudit},
	},
	{
		Name: "vm.cdrom", Doc: "Put an ISO image into a VM's drive",
		Needs: []Need{needCDROM, needImage, NeedAudit},
	},
	{
		Name: "vm.host-cdrom", Doc: "Give a VM the node's optical drive",
		Needs: []Need{needCDROM, {Path: rootPath, Privilege: "Sys.Console", Why: "pass the node's optical drive through"}, NeedAudit},
	},
	{
		Name: "vm.seed", Doc: "Attach a VM's `seed`, a cloud-init ISO image, to its CD-ROM drive",
		Needs: []Need{needCDROM, {Path: guestPath, Privilege: "VM.Config.Cloudinit", OnlyFor: "seed", Why: "replace the template's cloud-init drive with the seed"}, needImage, NeedAudit},
	},
	{
		Name: "vm.hardware", Doc: "Set a VM's hardware: machine, display, controllers, serial ports, random number generator",
		Needs: []Need{needHardware, NeedAudit},
	},
	{
		Name: "vm.usb", Doc: "Give a VM a USB device by its resource mapping",
		Needs: []Need{needHardware, needMapping(usbPath), NeedAudit},
	},
	{
		Name: "vm.pci", Doc: "Give a VM a PCI device by its resource mapping",
		Needs: []Need{needHardware, needMapping(pciPath), NeedAudit},
	},
	{
		Name: "vm.virtiofs", Doc: "Share a node's directory with a VM by its resource mapping",
		Needs: []Need{
			{Path: guestPath, Privilege: "VM.Config.Disk", Why: "share a directory with the guest"},
			needMapping(dirPath), NeedAudit,
		},
	},
	{
		Name: "vm.cpu-model", Doc: "Give a VM a custom CPU model: `cpu.type = \"custom-…\"`",
		Needs: []Need{
			{Path: guestPath, Privilege: "VM.Config.CPU", Why: needCPU.Why},
			{Path: cpuPath, Privilege: "Mapping.Use", Path8: "/nodes", Privilege8: "Sys.Audit", SinceMinor: 2, Why: "use the custom CPU model"},
			NeedAudit,
		},
	},
	{
		Name: "vm.hwrng", Doc: "Give a VM the node's hardware random number generator: `rng.source = \"/dev/hwrng\"`",
		Needs: []Need{needHardware, {Path: rngPath, Privilege: "Mapping.Use", Why: "use the node's source of random numbers"}, NeedAudit},
	},
	{
		Name: "vm.startup-order", Doc: "Set a VM's startup order on its node",
		Needs: []Need{
			{Path: guestPath, Privilege: "VM.Config.Options", Why: "set the startup order"},
			{Path: rootPath, Privilege: "Sys.Modify", Why: "change how the node starts its guests"},
			NeedAudit,
		},
	},
	{
		Name: "vm.migrate", Doc: "Migrate a VM to another node when `node` changes",
		Needs: []Need{{Path: guestPath, Privilege: "VM.Migrate", Why: "migrate the guest to another node"}, NeedAudit},
	},
	{
		Name: "vm.create-elsewhere", Doc: "Create a VM on a different node than its template, when not all of their storages are shared",
		Needs: []Need{
			{Path: guestPath, Privilege: "VM.Migrate", Why: "migrate the guest to another node"},
			{Path: guestPath, Privilege: "VM.Config.Disk", Why: "choose the storage that its disks are copied to"},
			{Path: imagesPath, Privilege: "Datastore.AllocateSpace", Why: "create disks on the storage"},
			NeedAudit,
		},
	},
	{
		Name: "vm.addresses", Doc: "Read a VM's addresses from its agent, and wait for the agent",
		Needs: []Need{needAgent, NeedAudit},
	},
	{
		Name: "vm.cloud-init-status", Doc: "Wait until cloud-init has finished in a VM, which also needs `vm.addresses`",
		Needs: []Need{{
			Path: guestPath, Privilege: "VM.GuestAgent.FileRead", Privilege8: "VM.Monitor", Alternative: "VM.GuestAgent.Unrestricted",
			Why: "read cloud-init's result through the agent",
		}, NeedAudit},
	},
	{
		Name: "id-ledger", Doc: "Reserve VMIDs in the pool of `defaults.pool`, so that none is reused",
		Needs: []Need{
			{Path: poolPath, Privilege: "Pool.Allocate", Why: "reserve VMIDs as nested pools"},
			{Path: poolPath, Privilege: "Pool.Audit", Why: "see the reserved VMIDs"},
		},
	},
	{
		Name: "pool.join", Doc: "Move a guest to another pool when `pool` changes",
		Needs: []Need{
			{Path: poolPath, Privilege: "Pool.Allocate", Why: "move a guest out of its pool and into another"},
			{Path: poolPath, Privilege: "Pool.Audit", Why: "see which pool a guest is in"},
			NeedAllocate, NeedAudit,
		},
	},
	{
		Name: "container.create", Doc: "Create, change, start, stop, reinstall and destroy containers: `proxmox_container`",
		Needs: containerNeeds,
	},
	{
		Name: "container.clone", Doc: "Clone a container",
		Needs: []Need{
			{Path: templatePath, Privilege: "VM.Clone", Why: "clone the guest"},
			{Path: templatePath, Privilege: "VM.Audit", Why: "read the guest to clone"},
			NeedAllocate, NeedAudit,
			{Path: rootdirPath, Privilege: "Datastore.AllocateSpace", Why: "create volumes on the storage"},
			needBridge,
		},
	},
	{
		Name: "container.restore", Doc: "Create a container from a backup: `restore_from`",
		Needs: append(slices.Clone(restoreNeeds),
			Need{Path: guestPath, Privilege: "VM.Config.Network", Why: "set a container's host name, network devices and resolver"},
			Need{Path: rootdirPath, Privilege: "Datastore.AllocateSpace", Why: "create volumes on the storage"}, needBridge),
	},
	{
		Name: "container.privileged", Doc: "Create privileged containers",
		Needs: append(slices.Clone(containerNeeds), needPrivileged),
	},
	{
		Name: "container.migrate", Doc: "Migrate a container to another node when `node` changes",
		Needs: []Need{{Path: guestPath, Privilege: "VM.Migrate", Why: "migrate the guest to another node"}, NeedAudit},
	},
	{
		Name: "snapshot", Doc: "Create and delete snapshots of guests: `proxmox_snapshot`",
		Needs: []Need{{Path: guestPath, Privilege: "VM.Snapshot", Why: "create and delete the guest's snapshots"}, NeedAudit},
	},
	{
		Name: "snapshot.rollback", Doc: "Roll a guest back to a snapshot, and start it again: the action `proxmox_rollback`",
		Needs: []Need{{Path: guestPath, Privilege: "VM.Snapshot.Rollback", Alternative: "VM.Snapshot", Why: "roll the guest back to a snapshot"}, NeedPower, NeedAudit},
	},
	{
		Name: "backup", Doc: "Back up a guest: the action `proxmox_backup`",
		Needs: backupNeeds,
	},
	{
		Name: "backup.prune", Doc: "Prune a guest's older backups: `keep`",
		Needs: append(slices.Clone(backupNeeds), Need{Path: backupPath, Privilege: "Datastore.Allocate", Why: "remove older backups"}),
	},
	{
		Name: "seed_iso", Doc: "Upload seeds (cloud-init NoCloud ISO images), attach them and delete them",
		Needs: []Need{
			{Path: isoPath, Privilege: "Datastore.AllocateTemplate", Why: "upload ISO images"},
			{Path: isoPath, Privilege: "Datastore.Audit", Why: "verify the uploaded image"},
			{Path: isoPath, Privilege: "Datastore.Allocate", Why: "delete ISO images; Datastore.AllocateSpace is not enough for it"},
			needCDROM, NeedAudit,
		},
	},
	{
		Name: "image", Doc: "Upload and delete images and container templates: `proxmox_image`",
		Needs: imageNeeds,
	},
	{
		Name: "image.url", Doc: "Download images to a node from a URL",
		Needs: append(slices.Clone(imageNeeds), Need{Path: nodePath, Privilege: "Sys.AccessNetwork", Alternative: "Sys.Modify", Why: "download a file to the node"}),
	},
	{
		Name: "image.oci", Doc: "Pull images to a node from an OCI registry",
		Needs: append(slices.Clone(imageNeeds), Need{Path: nodePath, Privilege: "Sys.AccessNetwork", Why: "pull an image to the node"}),
	},
	{
		Name: "firewall", Doc: "Set a guest's firewall options and rules",
		Needs: []Need{
			{Path: guestPath, Privilege: "VM.Config.Network", Why: "write the guest's firewall"},
			{Path: guestPath, Privilege: "VM.Audit", Why: "read the guest's firewall"},
		},
	},
	{
		Name: "firewall.log", Doc: "Read a guest's firewall log",
		Needs: []Need{{Path: guestPath, Privilege: "VM.Console", Why: "read the guest's firewall log"}, needList},
	},
	{
		Name: "firewall.node-log", Doc: "Read a node's firewall log",
		Needs: []Need{{Path: nodePath, Privilege: "Sys.Syslog", Why: "read the node's firewall log"}},
	},
	{
		Name: "firewall.node", Doc: "Set a node's firewall options and rules",
		Needs: []Need{
			{Path: nodePath, Privilege: "Sys.Modify", Why: "write the node's firewall"},
			{Path: nodePath, Privilege: "Sys.Audit", Why: "read the node's firewall"},
		},
	},
	{
		Name: "firewall.vnet", Doc: "Set a VNet's firewall options and rules",
		Needs: []Need{{Path: "/sdn/zones/{zone/vnet}", Privilege: "SDN.Allocate", Why: "read and write the VNet's firewall"}},
	},
	{
		Name: "firewall.cluster", Doc: "Set the cluster's firewall: options, rules, IP sets, aliases and groups",
		Needs: []Need{
			{Path: rootPath, Privilege: "Sys.Modify", Why: "write the cluster's firewall"},
			{Path: rootPath, Privilege: "Sys.Audit", Why: "read the cluster's firewall"},
		},
	},
	{
		Name: "guest.ha", Doc: "Add a guest to HA: `ha`",
		Needs: []Need{
			{Path: rootPath, Privilege: "Sys.Console", Why: "add a guest to HA, or remove it"},
			{Path: rootPath, Privilege: "Sys.Audit", Why: "read a guest's HA status"},
			NeedAudit,
		},
	},
	{
		Name: "guest.replication", Doc: "Replicate a guest's volumes to other nodes: `replication`",
		Needs: []Need{
			needReplicate,
			NeedAudit,
		},
	},
	{
		Name: "vm.stop", Doc: "Stop a VM, and verify that it stays stopped",
		Needs: []Need{NeedPower, NeedAudit, needHA},
	},
	{
		Name: "vm.start", Doc: "Start a VM",
		Needs: []Need{NeedPower, NeedAudit},
	},
	{
		Name: "vm.link-down", Doc: "Take a VM's network link down",
		Needs: []Need{needLink, NeedAudit, needLinkBridge},
	},
	{
		Name: "vm.link-up", Doc: "Bring a VM's network link up again",
		Needs: []Need{needLink, NeedAudit, needLinkBridge},
	},
	{
		Name: "node.stop-guests", Doc: "Stop all guests of a node",
		Needs: []Need{NeedPower, NeedSeeAllGuests, needCluster},
	},
	{
		Name: "node.shutdown", Doc: "Stop all guests of a node and shut it down",
		Needs: []Need{
			NeedPower, NeedSeeAllGuests, needCluster, NeedShutdown,
		},
	},
	{
		Name: "replication.lag", Doc: "Read a guest's replication lag",
		Needs: []Need{{Path: guestPath, Privilege: "VM.Audit", Why: "read the guest's replication jobs"}},
	},
	{
		Name: "replication-jobs.list", Doc: "List replication jobs",
		Needs: []Need{{Path: guestPath, Privilege: "VM.Audit", Why: "read the guest's replication jobs"}},
	},
	{
		Name: "probe.agent-ping", Doc: "Check whether a VM's agent responds",
		Needs: []Need{needAgent, NeedAudit},
	},
	{
		Name: "probe.service", Doc: "Query the state of a service, or run `ready_command`, through a VM's agent",
		Needs: []Need{needCommand, NeedAudit},
	},
	{
		Name: "guest.file", Doc: "Read a file through a VM's agent: `proxmox_guest_file`",
		Needs: []Need{{
			Path: guestPath, Privilege: "VM.GuestAgent.FileRead", Privilege8: "VM.Monitor", Alternative: "VM.GuestAgent.Unrestricted",
			Why: "read a file in the guest through its agent",
		}, NeedAudit},
	},
	{
		Name: "guest.command", Doc: "Run a command through a VM's agent: `proxmox_guest_command`",
		Needs: []Need{needCommand, NeedAudit},
	},
	{
		Name: "node.status", Doc: "Read a node's status and clock: `proxmox_node`",
		Needs: []Need{{Path: nodePath, Privilege: "Sys.Audit", Why: "read the node's status and clock"}},
	},
	{
		Name: "sdn.status", Doc: "Tell why an SDN zone has failed on a node",
		Needs: []Need{{Path: "/sdn/zones", Privilege: "SDN.Audit", Why: "read the status messages of VNets"}},
	},
	{
		Name: "storage.status", Doc: "Read a storage's capacity and contents: `proxmox_storage`",
		Needs: []Need{{Path: storagePath, Privilege: "Datastore.Audit", Why: "see the storage and its contents"}},
	},
	{
		Name: "vms.list", Doc: "List guests",
		Needs: []Need{needList},
	},
	{
		Name: "vm.nics", Doc: "Read a VM's network devices",
		Needs: []Need{NeedAudit},
	},
}
