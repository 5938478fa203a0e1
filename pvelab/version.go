package pvelab

import (
	"slices"
	"strconv"
	"sync"

	"terraform-provider-proxmox/pvelab/internal/apischema"
)

// version is a release of PVE: 902 is 9.2.
type version int

const (
	pve84 version = 804
	pve90 version = 900
	pve91 version = 901
	pve92 version = 902
	pve93 version = 903
)

// feature is a difference between PVE versions. Its value is the version that introduced it, or
// pve92 if only 8.4 and 9.2 were compared.
type feature version

// API capabilities.
const (
	// haRules place guests under HA. Older versions use groups.
	haRules = feature(pve90)
	// haFailback is a setting of each HA resource. In older versions, it is a group setting.
	haFailback = feature(pve90)
	// haCountsAllGuests: the load of a node includes its running guests without HA.
	haCountsAllGuests = feature(pve92)
	// haDisarming temporarily disables HA.
	haDisarming = feature(pve91)
	// agentPrivileges are the VM.GuestAgent privileges, which replace VM.Monitor.
	agentPrivileges = feature(pve90)
	// replicatePrivilege is VM.Replicate.
	replicatePrivilege = feature(pve90)
	// poolLetters: the name of a new pool must start with a letter.
	poolLetters = feature(pve90)
	// tokenCommentsEmptied: a token's comment can be cleared.
	tokenCommentsEmptied = feature(pve91)
	// startPrivilege: creating and starting a VM in one call requires VM.PowerMgmt.
	startPrivilege = feature(pve92)
	// cephFSDetails: the list of Ceph's file systems has all data pools, and the ids of the pools.
	cephFSDetails = feature(pve92)
	// recordedVMIDs: PVE records the VMIDs that guests have had, for the option next-id.
	recordedVMIDs = feature(pve93)
	// guestIdentities are the uid and rtime in the option meta of each guest.
	guestIdentities = feature(pve93)
	// lockedRemainders: a failed restore, or the failed creation of a container, removes the guest, but keeps it locked if
	// a volume remains.
	lockedRemainders = feature(pve93)
	// uncachedZvolRestores makes a restore bypass the page cache on ZFS, so that it notices a full pool.
	uncachedZvolRestores = feature(pve93)
	// earlyVMIDCheck: the creation of a VM checks its VMID first, and a pool's privileges do not count for a VM of the node.
	earlyVMIDCheck = feature(pve93)
	// certificatesPath is the ACL path /nodes/{node}/certificates.
	certificatesPath = feature(pve93)
	// armTPM: an ARM VM can have a TPM of version 2.0.
	armTPM = feature(pve93)
	// earlyRollbackCheck: the call for a VM's rollback checks the snapshot. Any rollback needs VM.PowerMgmt if the power state changes.
	earlyRollbackCheck = feature(pve93)
	// qemu111 has the machine version 11.1.
	qemu111 = feature(pve93)
	// mountFlagHotplug: backup and replicate of a mount point change at once in a running container.
	mountFlagHotplug = feature(pve93)
	// lockedPostStop: the reboot of a container applies its pending changes only once.
	lockedPostStop = feature(pve93)
	// sdnHidesObjects: a missing SDN object is a parameter error, and so is a VNet or a zone's reference that the caller may not use.
	sdnHidesObjects = feature(pve93)
	// sdnDelegation: SDN.Allocate suffices to pass on one's own privileges on an SDN object.
	sdnDelegation = feature(pve93)
	// sdnPrunesACL: applying the SDN configuration deletes and moves the ACL entries of its objects.
	sdnPrunesACL = feature(pve93)
	// storageSchemas: each type of storage has its own schema.
	storageSchemas = feature(pve93)
	// volumeTypes tell the disks of VMs, their saved states and the volumes of containers apart.
	volumeTypes = feature(pve93)
	// strictRules: the destination port of an ICMP rule must be one ICMP type, a group's name has at most 18 characters,
	// and an IP set takes no alias of a whole address family.
	strictRules = feature(pve93)
	// textIPVersions: a rule with addresses has its IP version as a text.
	textIPVersions = feature(pve93)
	// partialAliasUpdates keep the address and the comment of an alias, unless they set them.
	partialAliasUpdates = feature(pve93)
	// canonicalRanges: the keys of a DHCP range are stored in alphabetical order.
	canonicalRanges = feature(pve93)
	// routeFilters are the prefix lists and route maps of the SDN.
	routeFilters = feature(pve93)
	// bulkActions are the endpoints under /cluster/bulk-action.
	bulkActions = feature(pve91)
	// sdnFabrics are networks between nodes.
	sdnFabrics = feature(pve90)
	// ociImages are container templates from registries.
	ociImages = feature(pve91)
	// customCPUModels are the CPU models under /cluster/qemu.
	customCPUModels = feature(pve92)
	// storageIdentity shows whether two storages are the same.
	storageIdentity = feature(pve92)
	// nestedVirtFlag is a CPU flag that toggles nested virtualization.
	nestedVirtFlag = feature(pve92)
	// nicsWithoutBridge are accepted.
	nicsWithoutBridge = feature(pve92)
	// unplugsEarly: a guest that is still booting releases SCSI disks.
	unplugsEarly = feature(pve92)
	// deviceHotplug: a running container gets a device that is passed through in an empty slot
	// (vmconfig_hotplug_pending since pve-container 6.0.4).
	deviceHotplug = feature(pve90)
	// uniqueNewTags: the tags of a new VM are sorted and deduplicated.
	uniqueNewTags = feature(pve92)
	// machineRevisions: PVE has its own revisions of QEMU's newest machine type.
	machineRevisions = feature(pve92)
	// quotaRollback: a rollback restores the size of a ZFS subvolume.
	quotaRollback = feature(pve92)
	// blockdevMirror: when a running VM's disk is copied, the target gets its own aio setting.
	blockdevMirror = feature(pve90)
	// blockFormats: PVE gets a volume's format from the storage. Older versions use the name's
	// extension.
	blockFormats = feature(pve90)
	// tpmFormats: a TPM state need not be raw.
	tpmFormats = feature(pve91)
	// ctPreconditions: container migration has a precondition check, like VM migration.
	ctPreconditions = feature(pve90)
	// destroyWarnings: a volume that cannot be found or freed causes a task warning.
	destroyWarnings = feature(pve92)
	// ownImports: an existing VM can import one of its own volumes, such as a disk extracted from an
	// OVA. Older versions block on the VM's own lock.
	ownImports = feature(pve92)
	// resizePreallocation: a resize passes the preallocation mode to qemu-img.
	resizePreallocation = feature(pve92)
	// cleanupWaits: qm cleanup waits for a running VM to exit (since qemu-server 9.1.13).
	cleanupWaits = feature(pve91)
	// bareBooleans: a property string's default key also accepts "yes" and "on".
	bareBooleans = feature(pve92)
)

// Response contents.
const (
	// pressures show how long guests waited for CPU, disk and memory.
	pressures = feature(pve90)
	// hostMemory is how much of its node's memory a VM uses.
	hostMemory = feature(pve90)
	// dbusState: whether a migration can preserve the firewall's connection state.
	dbusState = feature(pve90)
	// networkResources are listed in /cluster/resources. Older versions list SDN zones.
	networkResources = feature(pve91)
	// storageFormats are reported in named fields.
	storageFormats = feature(pve91)
	// localCloudInit: the migration check distinguishes cloud-init drives from other disks.
	localCloudInit = feature(pve92)
	// nodeDetails are the CPU vendor and family, and the available memory.
	nodeDetails = feature(pve92)
	// nodeTimeZone is reported.
	nodeTimeZone = feature(pve92)
	// approximateSizes are listed for inactive qcow2 volumes on LVM, instead of their sizes.
	approximateSizes = feature(pve92)
	// clusterID is reported in /cluster/status.
	clusterID = feature(pve93)
	// hiddenRealmKeys: a realm's OpenID and Yubico keys are shown only with Realm.Allocate.
	hiddenRealmKeys = feature(pve93)
	// numericCPULimit: the CPUs in a container's status are a number even if they come from its cpulimit.
	numericCPULimit = feature(pve93)
	// missingLogs are returned as lists, like other logs. Older versions return a single line.
	missingLogs = feature(pve92)
	// chunkedRefusal: a chunked body is rejected. Older versions drop the connection.
	chunkedRefusal = feature(pve92)
)

// Messages and task logs.
const (
	// copiesLogged: tasks log the volumes that they copy, allocate and remove.
	copiesLogged = feature(pve92)
	// missingTemplateLogged: the log of a new container names a missing template.
	missingTemplateLogged = feature(pve92)
	// extendedClusters are the qcow2 layout of linked clones.
	extendedClusters = feature(pve92)
	// lateEFIWarning is logged after volumes are checked. Older versions log it first.
	lateEFIWarning = feature(pve92)
	// certificateWarning is logged when a VM starts without Microsoft's 2023 certificates.
	certificateWarning = feature(pve92)
	// virtioWinWarning is logged when a Windows VM is created with drivers that have known issues.
	virtioWinWarning = feature(pve93)
	// agentChannel is called qga. Older versions call it qmp.
	agentChannel = feature(pve92)
	// guestIDText is the message of /cluster/nextid for a VMID that a guest has.
	guestIDText = feature(pve93)
	// requiredByText is the message for a missing parameter that another one requires.
	requiredByText = feature(pve92)
	// runningCloneText is the error message for cloning a running container.
	runningCloneText = feature(pve92)
	// newPerlLines are the source line numbers in PVE's error messages.
	newPerlLines = feature(pve92)
)

// release describes a simulated version.
type release struct {
	version
	// api returns its schema.
	api func() (*apischema.Schema, error)
	// number, repoid and name appear in /version. kernel is the version of the default kernel
	// package.
	number, name, repoid, kernel string
}

var releases = map[string]release{
	"9.3": {version: pve93, api: schemaIn("9.3", pve93), number: "9.3.1", name: "9.3", repoid: "0b834c59ad0882b4", kernel: "7.0.6-2-pve"},
	"9.2": {version: pve92, api: schemaIn("9", pve92), number: "9.2.11", name: "9.2", repoid: "14a22df35955d97d", kernel: "7.0.6-2-pve"},
	"8.4": {version: pve84, api: schemaIn("8", pve84), number: "8.4.21", name: "8.4", repoid: "2606ac850d46da29", kernel: "6.8.12-18-pve"},
}

// schemaIn returns a function that reads an embedded schema once, so that labs share it.
func schemaIn(name string, v version) func() (*apischema.Schema, error) {
	return sync.OnceValues(func() (*apischema.Schema, error) { return apischema.Read(name, v.dialect()) })
}

// hasUpdatedHA reports whether HA is that of pve-ha-manager 5.2.5, which PVE requires since 9.2.6.
func (o *Options) hasUpdatedHA() bool {
	v := releases[o.Version].version
	return v > pve92 || v == pve92 && !o.EarlyHA
}

// release returns the version that the options select.
func (o *Options) release() release {
	selected := releases[o.Version]
	if selected.version == pve92 && o.hasUpdatedHA() {
		selected.api = schemaWithUpdatedHA
	}
	if selected.version == pve92 && o.PatchLevel != 0 {
		selected.number = "9.2." + strconv.Itoa(o.PatchLevel)
	}
	return selected
}

var schemaWithUpdatedHA = sync.OnceValues(func() (*apischema.Schema, error) {
	s, err := apischema.Read("9", pve92.dialect())
	if err == nil {
		s.AddUpdatedHA()
	}
	return s, err
})

// dialect returns the version's rules for parameter validation.
func (v version) dialect() apischema.Dialect {
	return apischema.Dialect{
		BareBooleans: v.has(bareBooleans), RequiredByText: v.has(requiredByText),
		NestedVirtFlag: v.has(nestedVirtFlag), AgentPrivileges: v.has(agentPrivileges),
		FormatsOf93: v >= pve93, PlainVariants: v.has(storageSchemas),
	}
}

func (v version) has(f feature) bool { return v >= version(f) }

// has reports whether the simulated version has a feature.
func (l *Lab) has(f feature) bool { return l.release.has(f) }

// index removes from an index the names that a feature introduced, if the version lacks that
// feature.
func (l *Lab) index(names []string, f feature, brought ...string) []string {
	if l.has(f) {
		return names
	}
	return slices.DeleteFunc(names, func(name string) bool { return slices.Contains(brought, name) })
}
