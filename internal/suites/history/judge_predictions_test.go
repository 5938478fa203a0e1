package history

import (
	"slices"

	"terraform-provider-proxmox/internal/acctest/predictions"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

const judgedGuests = "applies of a guest whose predictions were judged"

// predictedParts counts the known and unknown parts of the predictions that were judged.
var predictedParts = &predictions.Tally{}

// checkPredictions compares what the plans have predicted and announced with the lab, unless something has interfered with the apply.
// A wrong prediction is harmless by itself: other checks judge the result, and each loss or outage that the plan did not announce.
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
		if s := r.plan.said(address); r.before.guestOf(s.Before) != nil {
			r.checkConsequences(s, r.before.guestOf(s.Before), g)
		}
		if r.deletesSnapshotOf(g.vmid) {
			continue
		}
		r.counts[judgedGuests]++
		outcome := start.Outcome(r.t, g.vmid)
		for _, v := range r.before.volumes {
			if r.plan.grows(v) {
				outcome.GrownByOthers = append(outcome.GrownByOthers, v.ID)
			}
		}
		for _, fault := range r.plan.predicted[address].Judge(outcome, predictedParts) {
			r.failHarmlessly(digits.ReplaceAllString(fault.Part, "N"), "%s: %s", address, fault)
		}
	}
}

// deletesSnapshotOf reports whether the run deletes a snapshot of a guest. Proxmox VE then lists the volumes that only
// the snapshot had as unused, which the guest's own plan cannot know.
func (r *run) deletesSnapshotOf(vmid int) bool {
	return slices.ContainsFunc(keys(r.plan.changes), func(address string) bool {
		return typeOf(address) == "proxmox_snapshot" && r.plan.destroys(address) && number(r.plan.changes[address].Before, "vmid") == vmid
	})
}
