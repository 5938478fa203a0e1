package pvelab

// Rules of PVE 9.3 for objects and volumes. A new parameter needs no feature, because older schemas reject it.
const (
	// protectedMoves: no volume of a protected container moves, and none moves into one.
	protectedMoves = feature(pve93)
	// foreignTokenPrivileges: a token that has all privileges of another user needs more than User.Modify.
	foreignTokenPrivileges = feature(pve93)
	// uidInNotes is the variable {{uid}} in the notes of a backup.
	uidInNotes = feature(pve93)
)
