package provider

import (
	"sync"

	"terraform-provider-proxmox/internal/engine/losses"
	"terraform-provider-proxmox/internal/keycheck"
	"terraform-provider-proxmox/internal/runfacts"
)

// declareRemovedBlocks lets the plans of guests find the configuration's removed blocks. The files are
// read only once a guest that seems tainted cannot be destroyed.
func declareRemovedBlocks(facts *runfacts.Store, load func() (*keycheck.Config, error)) {
	runfacts.Of[losses.RemovedBlocks](facts).MayForgetGuest = sync.OnceValue(func() bool {
		config, err := load()
		return err == nil && config.MayForget("proxmox_vm", "proxmox_container", "proxmox_template")
	})
}
