package main

// The reasons for the exceptions in the rows.
const (
	importsTwice   = "The import reads the object to identify it, and the refresh that follows reads it again."
	listsByImport  = "A list reads each result, and then imports and refreshes it, so that it equals an import."
	checksAgain    = "The apply repeats the plan of each resource, whose checks read again what the earlier changes have outdated."
	readsAgain     = "The apply reads the object separately for its checks, for the write and for the result."
	sharesNothing  = "Each block reads for itself what several could share."
	waitsAlone     = "Each resource polls by itself until PVE has finished in the background."
	reloadsEach    = "Each interface has its own reload, with its own checks for a lockout. proxmox_node_network reloads once."
	provesEachRule = "Rules are addressed by position, so the provider reads them again around its writes."
	dryRun         = "The plan after an import runs the dry run of a change, for each realm."
	itemsOnly      = "The list of all targets lacks their settings, and the lists of the four types are not used."
	checksNodes    = "Besides the SDN's pending changes, it reads the network and the zones' state of each node, and a destroy does so in each of its steps."
)

// The reasons for the exceptions of guests, snapshots and volumes.
const (
	awaitsRestart      = "PVE's reboot task ends before the guest starts again, so the guest's status is polled, and each poll counts."
	snapshotsTakeTurns = "PVE locks a guest for a snapshot, so its snapshots take turns and share no read. Each proves its guest, and that its name is free."
	provesSnapshot     = "Each deletion proves in its own turn that the snapshot is still the same one, and that no other guest uses its volumes."
	provesUnused       = "Resizing an image that another guest has open corrupts it, so each plan and the apply need a fresh list from a node with quorum, and a fresh read of the holder."
	searchesSnapshots  = "A snapshot of any guest may refer to the volume, so each search also lists every guest's snapshots. The holder's protection takes a write of its own."
)
