package mapping

// KnownBPGVersion is the newest release of bpg/proxmox that the tables describe.
const KnownBPGVersion = "0.127.1"
