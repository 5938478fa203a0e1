package main

// The reasons for the exceptions in the rows.
const (
	importsTwice   = "The import reads the object to identify it, and the refresh that follows reads it again."
	listsByImport  = "A list reads each result, and then imports and refreshes it, so that it equals an import."
	ownPower       = "Each lookup reads the guest's own status, although its node's list has the power state."
	stepsReread    = "Each step and check passes the gate or reads the guest by itself, and passes nothing on to the next."
	checksAgain    = "The apply repeats the plan of each resource, whose checks read again what the earlier changes have outdated."
	readsAgain     = "The apply reads the object separately for its checks, for the write and for the result."
	sharesNothing  = "Each block reads for itself what several could share."
	waitsAlone     = "Each resource polls by itself until PVE has finished in the background."
	reloadsEach    = "Each interface has its own reload, with its own checks for a lockout. proxmox_node_network reloads once."
	provesEachRule = "Rules are addressed by position, so the provider reads them again around its writes."
	dryRun         = "The plan after an import runs the dry run of a change, for each realm."
	itemsOnly      = "The list of all targets lacks their settings, and the lists of the four types are not used."
	checksNodes    = "Besides the SDN's pending changes, it reads the network and the zones' state of each node, and a destroy does so in each of its steps."
	listsEach      = "Each file has its own fresh listing of the storage, although those that wait together could share one."
)
