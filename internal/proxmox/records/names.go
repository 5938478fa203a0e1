package records

import (
	"crypto/sha256"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/lazyregexp"
)

// ContainerHolderName returns the hostname of the holder of a container's reinstall.
func ContainerHolderName(vmid int) string { return containerHolderPrefix + strconv.Itoa(vmid) }

// VolumeHolderName returns the name of the holder of a proxmox_volume.
func VolumeHolderName(volume string) string { return volumeHolderPrefix + volume }

// LeftoversHolderName returns the name of the holder of the leftovers of a guest that had no name.
func LeftoversHolderName(vmid int) string { return leftoversHolderPrefix + strconv.Itoa(vmid) }

// TemplateCopyName returns the name of the temporary clone from which a VM is reinstalled.
func TemplateCopyName(vmid int) string { return templateCopyPrefix + strconv.Itoa(vmid) }

// TemplateCopyUID returns that clone's UID. It follows from the VM's, so that a later run finds it.
func TemplateCopyUID(uid string) string {
	b := sha256.Sum256([]byte("template copy of " + uid))
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:16])
}

// ReservationComment is the comment of a [Reservation].
const ReservationComment = "Guest ids up to this one are not used again (Terraform)"

// Reservation returns the ID of the pool below parent that reserves a VMID.
func Reservation(parent string, vmid int) string {
	return parent + reservationInfix + strconv.Itoa(vmid)
}

// ParseReservation returns the VMID that a pool below parent reserves.
func ParseReservation(parent, pool string) (vmid int, ok bool) {
	text, found := strings.CutPrefix(pool, parent+reservationInfix)
	vmid, err := strconv.Atoi(text)
	return vmid, found && err == nil
}

var reservationForm = lazyregexp.New(reservationInfix + `[0-9]+$`)

// IsReservation reports whether a pool reserves a VMID, below whichever parent.
func IsReservation(pool string) bool { return reservationForm.MatchString(pool) }

// FirewallTag marks the firewall rules of one resource, at the end of their comments.
type FirewallTag string

func (t FirewallTag) String() string { return firewallPrefix + string(t) + "]" }

// Join returns the comment of a rule with this tag.
func (t FirewallTag) Join(user string) string { return strings.TrimSpace(user + " " + t.String()) }

// IsIn reports whether a comment has the tag.
func (t FirewallTag) IsIn(comment string) bool {
	return comment == t.String() || strings.HasSuffix(comment, " "+t.String())
}

// Strip returns the user's part of a comment.
func (t FirewallTag) Strip(comment string) string {
	return strings.TrimSpace(strings.TrimSuffix(comment, t.String()))
}

// ChecksDigest identifies the ready checks of a kind of guest in its tags.
func ChecksDigest(kind, waitFor string, command []string, url string) string {
	return fmt.Sprintf("%.4x", sha256.Sum256(fmt.Appendf(nil, "%s %q %q %q", kind, waitFor, command, url)))
}

// Seed is the name of a cloud-init image's volume. It contains the owner's unique ID and the image's
// digest, so that a new image never overwrites one that a guest still reads.
type Seed struct {
	Storage, UID, Digest string
	// OtherLabel is set if the image has a label that cloud-init does not look for.
	OtherLabel bool
}

// String returns the volume ID.
func (s Seed) String() string { return s.Storage + ":iso/" + s.File() }

// File returns the name of the file.
func (s Seed) File() string {
	if s.OtherLabel {
		return s.UID + "-" + s.Digest + filesInfix + seedSuffix
	}
	return s.UID + "-" + s.Digest + seedSuffix
}

var seedForm = lazyregexp.New(`^([^:]+):iso/([0-9a-f-]{36})-([0-9a-f]{64})(` + filesInfix + `)?` + regexp.QuoteMeta(seedSuffix) + `$`)

// ParseSeed parses a seed's volume ID.
func ParseSeed(volid string) (Seed, bool) {
	match := seedForm.FindStringSubmatch(volid)
	if match == nil {
		return Seed{}, false
	}
	return Seed{Storage: match[1], UID: match[2], Digest: match[3], OtherLabel: match[4] != ""}, true
}

// SeedDigest returns the digest in the volume ID of a seed that cloud-init reads, and otherwise "".
func SeedDigest(volid string) string {
	if name, _ := ParseSeed(volid); !name.OtherLabel {
		return name.Digest
	}
	return ""
}

// seedOwnerLength is how much of its UID a VM keeps when a later run takes it over.
const seedOwnerLength = len("00000000-0000-0000-0000-")

// SeedOwner returns the UID in the name of a customization's seed. It is the same for a [SuccessorUID].
func SeedOwner(uid string) string { return uid[:min(len(uid), seedOwnerLength)] + "000000000000" }

// SuccessorUID returns a new UID for a VM that a later run takes over.
func SuccessorUID(uid string) string { return uid[:seedOwnerLength] + NewUID()[seedOwnerLength:] }

// IsTemporaryName reports whether a name is that of the temporary guest of a reinstall or restore.
func IsTemporaryName(name string) bool {
	return strings.HasPrefix(name, containerHolderPrefix) || strings.HasPrefix(name, templateCopyPrefix)
}
