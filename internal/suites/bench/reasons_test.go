package main

// The reasons for the exceptions of guests, snapshots and volumes.
const (
	awaitsRestart      = "PVE's reboot task ends before the guest starts again, so the guest's status is polled, and each poll counts."
	snapshotsTakeTurns = "PVE locks a guest for a snapshot, so its snapshots take turns and share no read. Each proves its guest, and that its name is free."
	provesSnapshot     = "Each deletion proves in its own turn that the snapshot is still the same one, and that no other guest uses its volumes."
	resumesRestore     = "A killed restore resumes from the two containers alone. So each step reads them again, and each copy of the firewall and the ACL reads both of its ends. The search for its holder also reads the new, unnamed containers of concurrent restores."
	scansHolders       = "Each scan needs a fresh list from a node with quorum. Each move changes its holder, which the scans of concurrent moves then read again, with its snapshots."
	provesUnused       = "Resizing an image that another guest has open corrupts it, so each plan and the apply need a fresh list from a node with quorum, and a fresh read of the holder."
	searchesSnapshots  = "A snapshot of any guest may refer to the volume, so each search also lists every guest's snapshots. The holder's protection takes a write of its own."
)

// The reasons for the exceptions of firewalls and objects.
const (
	provesEachRule  = "Rules are addressed by position, and each write changes the digest that protects the next. PVE returns that digest only in a read."
	scansInTurn     = "Each deleted rule needs a read for its digest. The groups' writes take turns, so their deletions begin one by one, and share little of a short scan."
	noDigest        = "PVE has no digest for a node's interfaces, so only a read before and after each write shows an edit that somebody else makes meanwhile."
	reloadsEach     = "Each interface has its own reload and checks, so that a failure reverts no other resource. proxmox_node_network reloads once."
	checksNodes     = "Applying the SDN reloads every node, so each node's pending interfaces and zones are read. A destroy does so in its refresh, plan and apply."
	dryRun          = "PVE does not store the options of a sync, so the plan after an import is a change. Only a dry run shows what that would remove."
	provesAbsence   = "The plan, its repetition and the create each make sure that the object is new, and no list of all objects shows that."
	ownList         = "Each object has its own list of dependents, which the plan and the apply both read."
	checksMarker    = "The plan and its repetition read each guest's marker, because a managed guest's resource would undo the change."
	guardsGroups    = "HA would restart containers out of turn, so each write follows a fresh read of the guests or rules."
	verifiesMapping = "PVE accepts a mapping that matches no device. Only a list for each of its nodes shows that after the write."
	provesEmpty     = "Ceph reports usage late, so a pool is polled until it has been empty for 25 s under a running manager."
	pollsRemoval    = "PVE removes a job at its next run, without a task. The waits share their polls of the jobs and their failures."
	pollsServer     = "PVE's task ends before the server has joined Ceph, which only polls of the list show."
	sharesInTime    = "The read must be fresh, so only the blocks that wait for it at the same moment share it."
	oneOfAKind      = "The resource measures the connection anew. A provider block needs only one, which takes the fewest calls."
	gainsLittle     = "Each step reads what the one before has changed. Passing more on would save less than a fifth of the calls."
)
