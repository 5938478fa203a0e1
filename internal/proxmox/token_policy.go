package proxmox

import (
	"context"
	"time"

	"terraform-provider-proxmox/internal/proxmox/codec"
)

// TokenPolicy has the cluster's rules for new API tokens. Its zero value allows any token.
type TokenPolicy struct {
	RequiresExpiry     codec.Bool `json:"require-expiry"`
	RequiresSeparation codec.Bool `json:"require-privilege-separation"`
	DefaultsToMax      codec.Bool `json:"default-to-max-lifetime"`
	MaxSeconds         codec.Int  `json:"max-lifetime"`
}

// TokenPolicy returns the cluster option token-policy. Any authenticated user may read this.
func (v *View) TokenPolicy(ctx context.Context) (TokenPolicy, error) {
	if mayHave, err := v.c.Cluster.mayHaveOptionsOf93(ctx); !mayHave {
		return TokenPolicy{}, err
	}
	return clusterOption[TokenPolicy](ctx, v, "token-policy")
}

// FillsExpiry reports whether a new token without an expiry gets the maximum lifetime.
func (p TokenPolicy) FillsExpiry() bool { return bool(p.DefaultsToMax) && p.MaxSeconds > 0 }

// NeedsExpiry reports whether a new token without an expiry is rejected.
func (p TokenPolicy) NeedsExpiry() bool {
	return (bool(p.RequiresExpiry) || p.MaxSeconds > 0) && !p.FillsExpiry()
}

// Exceeds reports whether a new token that lasts so long is rejected.
func (p TokenPolicy) Exceeds(lifetime time.Duration) bool {
	return p.MaxSeconds > 0 && lifetime.Seconds() > float64(p.MaxSeconds)
}
