package pvelab

// Rules of PVE 9.3 for objects and volumes. A new parameter needs no feature, because older schemas reject it.
const (
	// protectedMoves: no volume of a protected container moves, and none moves into one. A protected VM gives no disk away.
	protectedMoves = feature(pve93)
	// foreignTokenPrivileges: a token that has all privileges of another user needs more than User.Modify.
	foreignTokenPrivileges = feature(pve93)
	// guardedPrunePreview: the preview of pruning needs the privileges of pruning.
	guardedPrunePreview = feature(pve93)
	// guardedMetaData: cloud-init's meta data, which is derived from the password, needs VM.Config.Cloudinit if there is one.
	guardedMetaData = feature(pve93)
	// uidInNotes is the variable {{uid}} in the notes of a backup.
	uidInNotes = feature(pve93)
)
