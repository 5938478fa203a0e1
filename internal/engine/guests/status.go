package guests

import (
	"terraform-provider-proxmox/internal/lifecycle"
)

// Power states of a guest.
const (
	PowerRunning = string(lifecycle.PowerRunning)
	PowerStopped = string(lifecycle.PowerStopped)
	PowerPaused  = string(lifecycle.PowerPaused)
)

// StatusGone is the status of a guest that no longer exists but left something behind that
// its resource must clean up.
const StatusGone = "gone"
