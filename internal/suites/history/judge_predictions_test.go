package history

import (
	"terraform-provider-proxmox/internal/acctest/predictions"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

const judgedGuests = "applies of a guest whose predictions were judged"

// predictedParts counts the known and unknown parts of the predictions that were judged.
var predictedParts = &predictions.Tally{}

// checkPredictions compares what the plans have predicted with the lab, unless something has interfered with the apply.
func (r *run) checkPredictions(start *predictions.Start) {
	if r.drifted || len(r.step.Troubles) > 0 || r.step.SilentAgent {
		return
	}
	for _, address := range keys(r.plan.changes) {
		values := r.state.values(address)
		g := r.now.guestOf(values)
		if !isGuest(address) || g == nil || r.plan.is(protocol.NoOp)(address) || r.plan.failed[address] || values["provisioned"] == false {
			continue
		}
		r.counts[judgedGuests]++
		for _, fault := range r.plan.predicted[address].Judge(start.Outcome(r.t, g.vmid), predictedParts) {
			r.fail(digits.ReplaceAllString(fault.Part, "N"), "%s: %s", address, fault)
		}
	}
}
