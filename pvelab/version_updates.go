package pvelab

// Changes that the packages of PVE 9.3 have until December 2026. An installation of 9.3.1 may lack the last of them.
const (
	// trunksUseVLAN1: a device with trunks and without a tag needs SDN.Use on VLAN 1 too.
	trunksUseVLAN1 = feature(pve93)
	// bothZonesChecked: a device needs SDN.Use in the applied and in the configured zone of its VNet.
	bothZonesChecked = feature(pve93)
	// rootManagesRoot: only root@pam with a ticket may change that user or its tokens, or create a pam user with a password.
	rootManagesRoot = feature(pve93)
	// poolAudit: reading a pool by its name needs Pool.Audit.
	poolAudit = feature(pve93)
	// searchLists: a node reports all its search domains.
	searchLists = feature(pve93)
	// freezeHotplug: the agent's freeze-fs changes at once in a running VM.
	freezeHotplug = feature(pve93)
	// machinesSince5: no VM starts with a machine version below 5.0.
	machinesSince5 = feature(pve93)
	// forwardWithoutInterface: a forward rule cannot have an interface.
	forwardWithoutInterface = feature(pve93)
	// checkedLogRates: the cluster's log_ratelimit must be one that iptables can apply.
	checkedLogRates = feature(pve93)
	// nonEmptyNextID: the bounds of next-id must differ.
	nonEmptyNextID = feature(pve93)
	// guardedLUNs: a new volume group cannot be on a target that offers disk images.
	guardedLUNs = feature(pve93)
	// scaledRenewal: a certificate is due for renewal after a share of its lifetime.
	scaledRenewal = feature(pve93)
	// restoredCredentials: a container's restore applies the password and the SSH keys.
	restoredCredentials = feature(pve93)
	// partialTemplates: a container becomes a template even if a storage cannot convert its volume.
	partialTemplates = feature(pve93)
)
