package main

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/provider"
)

// page is the content of a documentation page that does not come from its schema.
type page struct {
	// capabilities are the names of the capabilities that the page's subject uses. All but the
	// first are needed only for some features.
	capabilities []string
	// reads are read privileges that no capability covers. Lacking one is not an error: unreadable
	// values are omitted.
	reads []privileges.Need
	// timeouts is the text of the Timeouts section.
	timeouts string
}

var (
	readsBridges  = privileges.Need{Path: "/sdn/zones/localnetwork/{bridge}", Privilege: "SDN.Audit", Why: "see the bridge (SDN.Use also works)"}
	readsNodes    = privileges.Need{Path: "/nodes/{node}", Privilege: "Sys.Audit", Why: "read the node's clock"}
	readsHA       = privileges.Need{Path: "/", Privilege: "Sys.Audit", Why: "read the HA manager's status"}
	readsStorages = privileges.Need{Path: "/storage/{storage}", Privilege: "Datastore.Audit", Why: "see the storage (Datastore.AllocateSpace also works)"}
	readsGuest    = privileges.Need{Path: "/vms/{vmid}", Privilege: "VM.Audit", Why: "read the guest"}
	readsTemplate = privileges.Need{Path: "/vms/{template}", Privilege: "VM.Audit", Why: "read the template"}
)

var (
	readsFile   = page{capabilities: []string{"guest.file"}, timeouts: "`timeout` limits the read."}
	runsCommand = page{capabilities: []string{"guest.command"}, timeouts: "`timeout` limits the command."}
)

var fencing = []string{"vm.stop", "vm.start", "vm.link-down", "vm.link-up", "node.stop-guests", "node.shutdown", "replication.lag"}

// pageOf returns the content for a page. The capability of a cluster or node object has the name of
// its resource.
func pageOf(name string) (page, bool) {
	kind := name[strings.Index(name, "/proxmox_")+len("/proxmox_"):]
	if strings.HasPrefix(name, "data-sources/") {
		i := slices.IndexFunc(provider.ObjectKinds(), func(k *objects.Kind) bool { return k.Plural == kind })
		if about, known := pages[name]; known || i < 0 {
			return about, known
		}
		kind = provider.ObjectKinds()[i].Name // The data source lists this kind.
	}
	if c, known := privileges.CapabilityOf(kind); known && c.IsObject() && pages[name].capabilities == nil {
		return page{capabilities: []string{kind}}, true
	}
	about, known := pages[name]
	return about, known
}

// pages contains all other pages, by directory and name. A test checks that no page is missing and
// that every capability appears on one.
var pages = map[string]page{
	"resources/proxmox_sdn_zone": {capabilities: []string{"sdn_zone", "sdn_zone.references"}},
	"resources/proxmox_connection": {
		capabilities: []string{"cluster.identity", "id-ledger"},
		reads:        []privileges.Need{readsNodes, readsStorages, readsBridges, readsTemplate},
	},
	"resources/proxmox_fence_action": {
		capabilities: fencing,
		timeouts:     "`timeout` limits fencing and unfencing. The provider's `timeouts.read` limits a refresh.",
	},
	"resources/proxmox_firewall": {
		capabilities: []string{"firewall", "firewall.node", "firewall.vnet", "firewall.cluster"},
		timeouts:     "Set with the provider's `timeouts`.",
	},
	"resources/proxmox_guest_command": runsCommand,
	"resources/proxmox_image":         {capabilities: []string{"image", "image.url", "image.oci"}},
	"resources/proxmox_seed_iso":      {capabilities: []string{"seed_iso"}},
	"resources/proxmox_user_token":    {capabilities: []string{"user_token", "user_token.unseparated"}},
	"resources/proxmox_snapshot":      {capabilities: []string{"snapshot"}},
	"resources/proxmox_volume":        {capabilities: []string{"volume", "volume.guard", "id-ledger", "vm.migrate"}},
	"resources/proxmox_template":      {capabilities: []string{"vm.create-without-template", "vm.import", "vm.copy-disk", "vm.cloud-init", "vm.snippets", "vm.cdrom", "vm.hardware", "vm.migrate", "pool.join", "seed_iso"}},
	"resources/proxmox_container":     {capabilities: []string{"container.create", "id-ledger", "container.clone", "container.restore", "container.privileged", "container.migrate", "pool.join", "guest.ha", "guest.replication", "volume.attach"}},
	"resources/proxmox_vm": {capabilities: []string{
		"vm.create", "vm.create-without-template", "vm.restore", "vm.import", "vm.copy-disk", "id-ledger", "vm.cloud-init", "vm.cloud-init-regenerate", "vm.cloud-init-status", "vm.cloud-init-settings", "vm.snippets", "vm.addresses", "seed_iso", "vm.seed", "vm.cdrom",
		"vm.hardware", "vm.usb", "vm.pci", "vm.virtiofs", "vm.cpu-model", "vm.hwrng", "vm.host-cdrom", "vm.startup-order", "vm.migrate", "vm.create-elsewhere", "pool.join",
		"guest.ha", "probe.service", "guest.replication", "volume.attach", "vm.lun",
	}},

	"data-sources/proxmox_backups": {reads: []privileges.Need{
		{Path: "/vms/{vmid}", Privilege: "VM.Backup", Why: "see the guest's backups"},
		{Path: "/storage/{storage}", Privilege: "Datastore.AllocateSpace", Why: "see the backups on the storage"},
		{Path: "/", Privilege: "Sys.Audit", Why: "see which guests are in no backup job"},
	}},
	"data-sources/proxmox_container":    {capabilities: []string{"vms.list"}, reads: []privileges.Need{readsGuest}},
	"data-sources/proxmox_firewall_log": {capabilities: []string{"firewall.log", "firewall.node-log"}},
	"data-sources/proxmox_guest_file":   readsFile,
	"data-sources/proxmox_guest_probe": {
		capabilities: []string{"probe.agent-ping", "probe.service"},
		timeouts:     "`timeout` limits the probe.",
	},
	"data-sources/proxmox_guests": {capabilities: []string{"vms.list", "vm.nics"}, reads: []privileges.Need{
		{Path: "/pool/{pool}", Privilege: "Pool.Audit", Why: "see which guests are in a pool. With the filter `pool`, the read fails without it"},
	}},
	"data-sources/proxmox_failover": {reads: []privileges.Need{
		readsHA, readsGuest, readsStorages, readsBridges, readsNodes,
		{Path: "/vms/{vmid}", Privilege: "VM.Config.Disk", Why: "list the guest's replicas, instead of relying on the job's log"},
		{Path: "/mapping", Privilege: "Mapping.Audit", Why: "see the guest's resource mappings"},
	}},
	"data-sources/proxmox_ha":    {reads: []privileges.Need{readsHA}},
	"data-sources/proxmox_node":  {capabilities: []string{"node.status"}, reads: []privileges.Need{readsStorages, readsBridges}},
	"data-sources/proxmox_nodes": {capabilities: []string{"node.status"}, reads: []privileges.Need{readsStorages, readsBridges}},
	"data-sources/proxmox_node_settings": {reads: []privileges.Need{
		{Path: "/nodes/{node}", Privilege: "Sys.Audit", Why: "see name servers and time zone"},
		{Path: "/", Privilege: "Sys.Audit", Why: "see hosts and options"},
	}},
	"data-sources/proxmox_acme_accounts": {reads: []privileges.Need{
		{Path: "/", Privilege: "Sys.Modify", Why: "see more than the names of the accounts, logged in as `root@pam`"},
	}},
	"data-sources/proxmox_directory_mappings": {reads: []privileges.Need{
		{Path: "/mapping/dir", Privilege: "Mapping.Audit", Why: "see the mappings (Mapping.Use also works)"},
	}},
	"data-sources/proxmox_acme_plugins":    {reads: []privileges.Need{{Path: "/", Privilege: "Sys.Modify", Why: "see the plugins"}}},
	"data-sources/proxmox_backup_jobs":     {reads: []privileges.Need{{Path: "/", Privilege: "Sys.Audit", Why: "see the jobs"}}},
	"data-sources/proxmox_ha_groups":       {reads: []privileges.Need{readsHA}},
	"data-sources/proxmox_metric_servers":  {reads: []privileges.Need{{Path: "/", Privilege: "Sys.Audit", Why: "see the servers"}}},
	"data-sources/proxmox_sdn_controllers": {reads: []privileges.Need{{Path: "/sdn/controllers", Privilege: "SDN.Audit", Why: "see the controllers"}}},
	"data-sources/proxmox_sdn_subnets":     {reads: []privileges.Need{{Path: "/sdn/zones", Privilege: "SDN.Audit", Why: "see the subnets"}}},

	"data-sources/proxmox_pci_devices":  {reads: []privileges.Need{{Path: "/", Privilege: "Sys.Audit", Why: "see the devices"}}},
	"data-sources/proxmox_pci_mappings": {reads: []privileges.Need{{Path: "/mapping/pci", Privilege: "Mapping.Audit", Why: "see the mappings (Mapping.Use also works)"}}},
	"data-sources/proxmox_usb_mappings": {reads: []privileges.Need{{Path: "/mapping/usb", Privilege: "Mapping.Audit", Why: "see the mappings (Mapping.Use also works)"}}},
	"data-sources/proxmox_sdn_zones":    {reads: []privileges.Need{{Path: "/sdn/zones", Privilege: "SDN.Audit", Why: "see the zones"}}},
	"data-sources/proxmox_sdn_fabrics":  {reads: []privileges.Need{{Path: "/sdn/fabrics", Privilege: "SDN.Audit", Why: "see the fabrics"}}},
	"data-sources/proxmox_sdn_fabric_nodes": {reads: []privileges.Need{
		{Path: "/sdn/fabrics", Privilege: "SDN.Audit", Why: "see the fabrics"}, {Path: "/nodes/{node}", Privilege: "Sys.Audit", Why: "see the node"},
	}},
	"data-sources/proxmox_sdn_vnets":   {reads: []privileges.Need{{Path: "/sdn/zones", Privilege: "SDN.Audit", Why: "see the VNets"}}},
	"data-sources/proxmox_replication": {capabilities: []string{"replication-jobs.list", "replication.lag"}},
	"data-sources/proxmox_storage":     {capabilities: []string{"storage.status"}},
	"data-sources/proxmox_template":    {reads: []privileges.Need{readsTemplate}},
	"data-sources/proxmox_vm":          {capabilities: []string{"vms.list", "vm.addresses"}, reads: []privileges.Need{readsGuest}},

	"resources/proxmox_sdn_apply": {capabilities: []string{"sdn_apply", "sdn.status"}},

	"list-resources/proxmox_vm":        {capabilities: []string{"vms.list"}},
	"list-resources/proxmox_volume":    {capabilities: []string{"vms.list"}},
	"list-resources/proxmox_container": {capabilities: []string{"vms.list"}},
	"list-resources/proxmox_firewall":  {capabilities: []string{"vms.list"}},
	"list-resources/proxmox_image":     {reads: []privileges.Need{readsStorages}},
	"list-resources/proxmox_seed_iso":  {capabilities: []string{"vms.list"}, reads: []privileges.Need{readsStorages}},

	"ephemeral-resources/proxmox_guest_file": readsFile,
	"ephemeral-resources/proxmox_ticket":     {},

	"actions/proxmox_fence":           {capabilities: fencing},
	"actions/proxmox_container_power": {capabilities: []string{"vm.start"}},
	"actions/proxmox_backup":          {capabilities: []string{"backup", "backup.prune"}, timeouts: "`timeout` limits the backup."},
	"actions/proxmox_guest_command":   runsCommand,
	"actions/proxmox_migrate":         {capabilities: []string{"vm.migrate", "container.migrate"}, timeouts: "`timeout` limits the migration."},
	"actions/proxmox_rollback":        {capabilities: []string{"snapshot.rollback"}, timeouts: "`timeout` limits the rollback."},
	"actions/proxmox_snapshot":        {capabilities: []string{"snapshot"}, timeouts: "`timeout` limits the snapshot."},
	"actions/proxmox_vm_power":        {capabilities: []string{"vm.start", "vm.stop"}},
}

const tableHead = "| Privilege | Path | Needed to |\n|---|---|---|\n"

// privileges renders the Privileges section of a page in the given directory. Each capability is
// printed once: an object's on the page of its resource, and any other in the guide.
func (p page) privileges(dir string) (string, error) {
	var inGuide, paragraphs []string
	var table strings.Builder
	for _, name := range p.capabilities {
		c, known := privileges.CapabilityOf(name)
		switch {
		case !known:
			return "", fmt.Errorf("there is no capability %q", name)
		case !c.IsObject():
			inGuide = append(inGuide, name)
		case dir == "resources":
			table.WriteString(rows(c))
		default:
			paragraphs = append(paragraphs, fmt.Sprintf("Those of [`proxmox_%s`](../resources/%[1]s.md#privileges).", name))
		}
	}
	if len(inGuide) > 0 {
		paragraphs = append(paragraphs, "Grant the [capabilities](../guides/privileges.md) that you use: "+codes(inGuide)+".")
	}
	if len(p.reads) > 0 && len(p.capabilities) > 0 {
		table.WriteString("| **Reading** | | Anything that the token cannot read is omitted |\n")
	}
	for _, need := range p.reads {
		table.WriteString(row(need))
	}
	if table.Len() > 0 {
		paragraphs = append(paragraphs, tableHead+strings.TrimSpace(table.String()))
	}
	if len(paragraphs) == 0 {
		paragraphs = []string{"None are required."}
	}
	return "## Privileges\n\n" + strings.Join(paragraphs, "\n\n") + "\n", nil
}

// writeCapabilities ends the guide on privileges with its table.
func writeCapabilities(guide string) error {
	text, err := os.ReadFile(guide)
	if err != nil {
		return err
	}
	text = append(text, "\n"+tableHead...)
	for _, c := range privileges.Capabilities() {
		if !c.IsObject() {
			text = append(text, rows(c)...)
		}
	}
	return os.WriteFile(guide, text, 0o600)
}

// rows renders a capability. The guide names the privilege that all those for guests share above its table.
func rows(c privileges.Capability) string {
	var b strings.Builder
	fmt.Fprintf(&b, "| **`%s`** | | %s |\n", c.Name, c.Doc)
	for _, need := range c.Needs {
		if c.IsObject() || need != privileges.NeedAudit {
			b.WriteString(row(need))
		}
	}
	return b.String()
}

func row(need privileges.Need) string {
	privilege, why := "`"+need.Privilege+"`"+need.In8(), need.Why
	if need.OnlyFor != "" {
		why += ", if `" + need.OnlyFor + "` is configured"
	}
	return fmt.Sprintf("| %s | `%s` | %s |\n", privilege, need.Path, why)
}
