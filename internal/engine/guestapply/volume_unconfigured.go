package guestapply

// ExpectAtCreation records that a new guest gets a volume in a slot that neither its source nor its configuration has, so
// that a destroy does not take it for an operator's.
func (v *Volumes) ExpectAtCreation(slot string) {
	v.sourceSlots = v.sourceSlots.With([]string{slot})
	v.AddKnown(slot)
}
