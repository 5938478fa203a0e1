package codec

import "terraform-provider-proxmox/internal/lazyregexp"

// LUNPattern matches the volume ID of a LUN on a storage of type iscsi or iscsidirect.
var LUNPattern = lazyregexp.New(`^[A-Za-z][\w.-]*:(\d+\.\d+\.\d+\.[^/\s,=]+|lun\d+)$`)

// IsLUN reports whether a volume is an iSCSI LUN, which no guest owns.
func IsLUN(volid string) bool { return LUNPattern.MatchString(volid) }
