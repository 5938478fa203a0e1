package quiet

import "regexp"

// warning is a summary that a step prints. An allocated VMID in it is written as VMID.
type warning struct {
	step    step
	summary string
}

const (
	pending      = "Changes are pending until the VM is rebooted"
	stillPending = "Earlier changes are still pending until a guest is rebooted"
	userDataRuns = "The next boot runs the user data again, and creates new SSH host keys"
	lockout      = "The certificate change may lock the provider out of the node"
)

const filtersNothing = "An enabled firewall filters nothing while the cluster's firewall is off"

// The reasons that several warnings share.
const (
	needsReboot = "The edit has no effect until the user reboots the VM, although the apply succeeds."
	goesDown    = "The diff shows an update in place, but the guest's service is interrupted."
	newHostKeys = "The diff does not show that the commands run again, and that SSH clients will reject the VM."
	unprotected = "The rules protect nothing until the user enables the cluster's firewall, which the lab starts without."
	losesAccess = "The endpoint is an address that the new certificate lacks, so the user must change it to keep access."
)

// needed has each warning that a configuration gets, with the reason why the user needs it. A warning
// is needed if it asks something of the user, or announces what the diff does not show. Otherwise,
// correct the configuration or the provider.
var needed = map[string]map[warning]string{
	"kubernetes-nodes/main.tf": {
		{edit, `VM VMID "k8s-control-0" is restarted by this apply`}: goesDown,
		{edit, `VM VMID "k8s-worker-0" is restarted by this apply`}:  goesDown,
	},
	"provider/provider.tf": {{edit, pending}: needsReboot, {plan, stillPending}: needsReboot},
	"rolling-update/main.tf": {
		{create, "Placement skips some of allowed_nodes"}:      "The servers are not spread as configured until the user puts the image on a shared storage.",
		{edit, `VM VMID "web-1" is reinstalled by this apply`}: goesDown,

		{create, filtersNothing}: unprotected, {edit, filtersNothing}: unprotected, {plan, filtersNothing}: unprotected,
	},
	"web-tier/main.tf": {{create, filtersNothing}: unprotected, {edit, filtersNothing}: unprotected, {plan, filtersNothing}: unprotected},
	"windows/main.tf":  {{edit, pending}: needsReboot, {plan, stillPending}: needsReboot},

	"actions/proxmox_snapshot/action.tf": {
		{destroy, `VM VMID "db-1" has snapshots, which are deleted with it`}: "No resource manages the action's snapshots, so the diff does not show their loss.",
	},

	"resources/proxmox_ceph_fs/resource.tf": {
		{destroy, "Deleting a Ceph file system stops metadata servers"}:   "The diff shows no server that Terraform does not manage, and each standby stops.",
		{destroy, "The nodes keep the mount of a deleted CephFS storage"}: "Proxmox VE hangs in the mount until the user removes it.",
	},
	"resources/proxmox_certificate/resource.tf": {{create, lockout}: losesAccess, {edit, lockout}: losesAccess},
	"resources/proxmox_cpu_model/resource.tf": {
		{edit, "VMs get a changed CPU model only at their next start"}: "The diff shows no change of the VMs, which keep their CPU until the user reboots them.",
	},
	"resources/proxmox_firewall/resource.tf": {{create, filtersNothing}: unprotected, {edit, filtersNothing}: unprotected, {plan, filtersNothing}: unprotected},
	"resources/proxmox_fence_action/resource.tf": {
		{destroy, "Destroying the fence does not undo it"}: "The diff shows that the fence goes, but the VM stays stopped until the user starts it.",
	},
	"resources/proxmox_seed_iso/import-by-string-id.tf": {{edit, userDataRuns}: newHostKeys},
	"resources/proxmox_seed_iso/resource.tf": {
		{edit, pending}:      needsReboot,
		{plan, stillPending}: needsReboot,
		{edit, userDataRuns}: newHostKeys,
	},
	"resources/proxmox_zfs_pool/resource.tf": {
		{destroy, "A ZFS pool stays on its node"}: "The diff shows that the pool goes, but its disks stay in use.",
	},
	"resources/proxmox_vm/resource.tf": {{edit, `VM VMID "web-1" is restarted by this apply`}: goesDown},

	"guides/first-vm.md": {{edit, `VM VMID "first" is restarted by this apply`}: goesDown, {edit, userDataRuns}: newHostKeys},
	"guides/rolling-out-a-new-image.md": {
		{edit, `VM VMID "etcd-0" is restarted by this apply`}: goesDown,
		{edit, `VM VMID "etcd-1" is restarted by this apply`}: goesDown,
		{edit, `VM VMID "etcd-2" is restarted by this apply`}: goesDown,
	},
}

// consequence is a warning that any guide may get in a later step, with the reason why the user needs it.
type consequence struct {
	summary *regexp.Regexp
	reason  string
}

var (
	isReinstalled   = consequence{regexp.MustCompile(`is reinstalled by this apply$`), goesDown}
	mayMigrate      = consequence{regexp.MustCompile(`^HA may migrate guests`), "The rule gets the new VMID, so the plan cannot rule out that its containers restart."}
	losesData       = consequence{regexp.MustCompile(`has (data disks|snapshots), which are (destroyed|deleted) with it$`), "The diff does not show the data that is lost."}
	losesProtection = consequence{
		regexp.MustCompile(`^A (replaced guest may lose|destroyed guest loses) its `),
		"The guest's plan comes before those of its firewall, rules and jobs, so it cannot tell whether any resource manages them.",
	}
	losesItsObjects = consequence{
		regexp.MustCompile(`^(Guests (may )?lose their .* deleted|HA may move guests to nodes where they cannot start)`),
		"The CLI plans removed blocks in any order, and a guest that stays would be disconnected or could not fail over.",
	}
)

// neededLater has the warnings of the later steps. They announce downtime, or lost data or protection.
var neededLater = map[step][]consequence{
	replace:   {losesData, losesProtection, mayMigrate, isReinstalled}, // The clones of a replaced template are reinstalled.
	reinstall: {isReinstalled},
	rename: {
		{regexp.MustCompile(`^Changes are pending until`), needsReboot},
		{regexp.MustCompile(`is restarted by this apply$`), goesDown},
		{regexp.MustCompile(`^The next boot runs the user data again`), newHostKeys},
		{regexp.MustCompile(`^A snapshot is taken after`), "The diff does not show that the renamed snapshot cannot undo its guest's change."},
	},
	remove: {losesData, losesProtection, losesItsObjects},
}
