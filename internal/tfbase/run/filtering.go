package run

import "slices"

// Filtering is what a guest's plan tells its firewall about its network devices.
type Filtering struct {
	// Exempt has the slots of the devices with a written firewall = false.
	Exempt []string
	// Unfiltered has the slots of the devices whose flag is known to be off after the apply. It is only set if
	// IsPredicted is, which needs a plan with changes.
	Unfiltered  []string
	IsPredicted bool
}

// WithoutExempt returns those of some slots that are not exempt.
func (f Filtering) WithoutExempt(slots []string) []string {
	return slices.DeleteFunc(slices.Clone(slots), func(slot string) bool { return slices.Contains(f.Exempt, slot) })
}
