package codec

import (
	"fmt"
	"strconv"

	"terraform-provider-proxmox/internal/lazyregexp"
)

// Size is a size in bytes, as PVE writes it in a volume's "size=".
type Size int64

const unitStep = 1024

var sizePattern = lazyregexp.New(`^(\d+)(\.\d+)?([KMGT])?(iB)?$`)

// ParseSize parses "20G", "512M", "16582K", "0T", "1.5G" and plain bytes. PVE's
// units are powers of 1024.
func ParseSize(s string) (Size, error) {
	parts := sizePattern.FindStringSubmatch(s)
	isSize := parts != nil && (parts[3] != "" || parts[4] == "") // A suffix needs a unit before it.
	if !isSize {
		return 0, fmt.Errorf("%q is not a size such as 20G or 512M", s)
	}
	unit := unitOf(parts[3])
	whole, err := strconv.ParseInt(parts[1], 10, 64)
	if err != nil || whole > (1<<62)/unit {
		return 0, fmt.Errorf("the size %q is too large", s)
	}
	size := whole * unit
	if parts[2] == "" {
		return Size(size), nil
	}
	fraction, err := strconv.ParseFloat("0"+parts[2], 64)
	if err != nil {
		return 0, fmt.Errorf("%q is not a size: %w", s, err)
	}
	return Size(size + int64(fraction*float64(unit))), nil
}

func unitOf(letter string) int64 {
	switch letter {
	case "K":
		return 1 << 10
	case "M":
		return 1 << 20
	case "G":
		return 1 << 30
	case "T":
		return 1 << 40
	default:
		return 1
	}
}

// String formats the size as PVE does, in the largest unit up to T that divides it evenly: "512M",
// "2560M", "0T".
func (s Size) String() string {
	n, unit := int64(s), ""
	for _, next := range []string{"K", "M", "G", "T"} {
		if n%unitStep != 0 {
			break
		}
		n, unit = n/unitStep, next
	}
	return strconv.FormatInt(n, 10) + unit
}

// MarshalText formats the size like String.
func (s Size) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText parses the size with [ParseSize].
func (s *Size) UnmarshalText(text []byte) error {
	size, err := ParseSize(string(text))
	if err != nil {
		return err
	}
	*s = size
	return nil
}

// extent is the multiple to which LVM rounds up a volume's size, the coarsest of all storage types.
const extent = 4 << 20

// WholeMiB returns the size that a configuration has for a volume, which an imported image may have
// given any size. It rounds down, but not to zero.
func (s Size) WholeMiB() Size {
	const mib = 1 << 20
	if s%mib == 0 {
		return s
	}
	return max(s-s%mib, mib)
}

// Satisfies reports whether a volume of this size is what a storage creates for a requested size, or
// differs from it only by a fraction of a MiB.
func (s Size) Satisfies(requested Size) bool {
	return s == requested || s.WholeMiB() == requested || s == (requested+extent-1)/extent*extent
}

// MayCover reports whether a volume that was created with this size may already have the requested
// one, because its storage rounded it up.
func (s Size) MayCover(requested Size) bool {
	return s <= requested && requested <= (s+extent-1)/extent*extent
}
