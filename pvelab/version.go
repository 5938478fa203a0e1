package pvelab

import (
	"slices"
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
)

// feature is a way in which the versions of PVE differ. Its value is the version that
// has brought it; where only the two that the lab plays were compared, it is pve92.
type feature version

// What the API can do.
const (
	// haRules place guests under HA; before there were groups.
	haRules = feature(pve90)
	// haFailback is a setting of each HA resource; before it was one of groups.
	haFailback = feature(pve90)
	// haDisarming switches HA off for a while.
	haDisarming = feature(pve91)
	// agentPrivileges are the VM.GuestAgent ones; before VM.Monitor stood for them.
	agentPrivileges = feature(pve90)
	// replicatePrivilege is VM.Replicate.
	replicatePrivilege = feature(pve90)
	// poolLetters: the name of a new pool begins with a letter.
	poolLetters = feature(pve90)
	// tokenCommentsEmptied: a token's comment can be emptied.
	tokenCommentsEmptied = feature(pve91)
	// startPrivilege: creating a VM that is to start takes VM.PowerMgmt.
	startPrivilege = feature(pve92)
	// bulkActions are those of /cluster/bulk-action.
	bulkActions = feature(pve91)
	// sdnFabrics are networks between nodes.
	sdnFabrics = feature(pve90)
	// ociImages are container templates from registries.
	ociImages = feature(pve91)
	// customCPUModels are those of /cluster/qemu.
	customCPUModels = feature(pve92)
	// storageIdentity tells whether two storages are one.
	storageIdentity = feature(pve92)
	// nestedVirtFlag is a CPU flag that switches nested virtualization.
	nestedVirtFlag = feature(pve92)
	// nicsWithoutBridge are accepted.
	nicsWithoutBridge = feature(pve92)
	// unplugsEarly: a guest that still boots lets go of SCSI disks.
	unplugsEarly = feature(pve92)
	// uniqueNewTags: the tags of a new VM are sorted, without doubles.
	uniqueNewTags = feature(pve92)
	// machineRevisions: PVE has changed QEMU's newest machine.
	machineRevisions = feature(pve92)
	// quotaRollback: a rollback gives a ZFS subvolume the size that it had.
	quotaRollback = feature(pve92)
	// blockdevMirror: the target of a running VM's disk gets an aio setting of its own.
	blockdevMirror = feature(pve90)
	// blockFormats: PVE asks the storage for a volume's format; before it read the name's ending.
	blockFormats = feature(pve90)
	// tpmFormats: a TPM state need not be raw.
	tpmFormats = feature(pve91)
	// ctPreconditions: a container's migration has a check, as a VM's has.
	ctPreconditions = feature(pve90)
	// destroyWarnings: a volume that cannot be found or freed is a warning of the task.
	destroyWarnings = feature(pve92)
	// ovaIntoVM: a disk of an OVA can be imported into a VM that exists; before that waited for the VM's own lock.
	ovaIntoVM = feature(pve92)
	// resizePreallocation: qemu-img is told what to preallocate when it resizes.
	resizePreallocation = feature(pve92)
	// bareBooleans: a property string's default key takes "yes" and "on", too.
	bareBooleans = feature(pve92)
)

// What answers show.
const (
	// pressures are how long guests waited for processor, disks and memory.
	pressures = feature(pve90)
	// hostMemory is what a VM takes of its node's memory.
	hostMemory = feature(pve90)
	// dbusState: what a migration can keep of the firewall's connections.
	dbusState = feature(pve90)
	// networkResources are listed in /cluster/resources; before there were SDN zones.
	networkResources = feature(pve91)
	// storageFormats are told by name.
	storageFormats = feature(pve91)
	// localCloudInit: a migration's check tells cloud-init drives from other disks.
	localCloudInit = feature(pve92)
	// nodeDetails are the processor's vendor and family, and the available memory.
	nodeDetails = feature(pve92)
	// nodeTimeZone is told.
	nodeTimeZone = feature(pve92)
	// missingLogs are lists, as other logs are; before they were a single line.
	missingLogs = feature(pve92)
	// chunkedRefusal: a chunked body is refused; before the connection was cut.
	chunkedRefusal = feature(pve92)
)

// What texts and tasks' logs say.
const (
	// copiesLogged: tasks name the volumes that they copy, allocate and remove.
	copiesLogged = feature(pve92)
	// missingTemplateLogged: the log of a new container names the template that it lacks.
	missingTemplateLogged = feature(pve92)
	// extendedClusters are the layout of linked clones in qcow2.
	extendedClusters = feature(pve92)
	// lateEFIWarning comes when volumes were checked; before it came first.
	lateEFIWarning = feature(pve92)
	// agentChannel is called qga; before it was qmp.
	agentChannel = feature(pve92)
	// requiredByText tells of a parameter that is missing since another one needs it.
	requiredByText = feature(pve92)
	// runningCloneText is how the clone of a running container is refused.
	runningCloneText = feature(pve92)
	// newPerlLines are where PVE's code dies.
	newPerlLines = feature(pve92)
)

// release is what the lab tells of a version that it plays.
type release struct {
	version
	// api is its schema.
	api func() (*apischema.Schema, error)
	// number, repoid and name are in /version, kernel is that of the default package.
	number, name, repoid, kernel string
}

var releases = map[string]release{
	"9.2": {version: pve92, api: schemaIn(9, pve92), number: "9.2.11", name: "9.2", repoid: "14a22df35955d97d", kernel: "7.0.6-2-pve"},
	"8.4": {version: pve84, api: schemaIn(8, pve84), number: "8.4.21", name: "8.4", repoid: "2606ac850d46da29", kernel: "6.8.12-18-pve"},
}

// schemaIn reads an embedded schema once: labs share it.
func schemaIn(major int, v version) func() (*apischema.Schema, error) {
	return sync.OnceValues(func() (*apischema.Schema, error) { return apischema.Read(major, v.dialect()) })
}

// dialect is how a version verifies parameters.
func (v version) dialect() apischema.Dialect {
	return apischema.Dialect{
		BareBooleans: v.has(bareBooleans), RequiredByText: v.has(requiredByText),
		NestedVirtFlag: v.has(nestedVirtFlag), AgentPrivileges: v.has(agentPrivileges),
	}
}

func (v version) has(f feature) bool { return v >= version(f) }

// has reports whether the version that the lab plays has a feature.
func (l *Lab) has(f feature) bool { return l.release.has(f) }

// index leaves out of an index the names that a feature has brought, where the version
// lacks it.
func (l *Lab) index(names []string, f feature, brought ...string) []string {
	if l.has(f) {
		return names
	}
	return slices.DeleteFunc(names, func(name string) bool { return slices.Contains(brought, name) })
}
