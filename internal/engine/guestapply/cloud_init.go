package guestapply

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"maps"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// withChanges returns the hashes of the booted values that still differ after changes.
func withChanges(booted map[string]string, changes map[string]guests.CloudInitChange) map[string]string {
	hash := func(value string) string {
		const enough = 8
		sum := sha256.Sum256([]byte(value))
		return hex.EncodeToString(sum[:enough])
	}
	pending := map[string]string{}
	maps.Copy(pending, booted)
	for key, change := range changes {
		if pending[key] == "" {
			pending[key] = hash(change.Before)
		}
		if pending[key] == hash(change.After) {
			delete(pending, key)
		}
	}
	return pending
}

// RecordCloudInit records the cloud-init changes that were written to a running VM. It makes one API
// call if any is pending.
func (a *Apply) RecordCloudInit(ctx context.Context, changes guests.CloudInitChanges) {
	p := &a.cloudInit
	if last := a.Status(); last == "" || last == guests.PowerStopped {
		*p = guests.PendingCloudInit{}
		return
	}
	if len(changes.Keys) == 0 && len(p.Keys) == 0 {
		return
	}
	status, err := a.Client.Status(ctx, a.Kind.Kind, a.Guest.Node, a.Guest.VMID)
	explain.AddWarning(a.Diags, "read the VM's status, so reboot_required may miss its next reboot", err)
	if err == nil {
		p.Observe(a.Guest.Node, status)
		if !status.Running() {
			return
		}
	}
	p.Keys, p.Addresses = withChanges(p.Keys, changes.Keys), withChanges(p.Addresses, changes.Addresses)
}
