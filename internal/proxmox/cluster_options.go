package proxmox

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/runfacts"
)

// clusterOption returns an option that has properties, or the zero value if it is not set or hidden from the token.
// All options share one cached read, which a change of any object invalidates.
func clusterOption[T any](ctx context.Context, v *View, key string) (T, error) {
	var option T
	found, err := v.List(ctx, "/cluster/options", nil, nil)
	if err != nil || len(found) == 0 || found[0][key] == "" {
		return option, err
	}
	if err := json.Unmarshal([]byte(found[0][key]), &option); err != nil {
		return option, fmt.Errorf("cannot decode the cluster option %s: %w", key, err)
	}
	return option, nil
}

// mayHaveOptionsOf93 reports whether the cluster can have token-policy and the flags of next-id, which came with
// updates after 9.2.11.
func (s *ClusterService) mayHaveOptionsOf93(ctx context.Context) (bool, error) {
	version, err := s.Version(ctx)
	isUpdated92 := version.AtLeast(9, 2) && version.Patch > 11
	return isUpdated92 || version.AtLeast(9, 3), err
}

// tagStyleTTL is the cache lifetime of the cluster's tag-style, which rarely changes.
const tagStyleTTL = time.Hour

// TagsKeepCase reports whether the cluster's tag-style is case-sensitive. Otherwise PVE stores tags
// in lower case. Any authenticated user may read this.
func (v *View) TagsKeepCase(ctx context.Context) (bool, error) {
	type tagStyle struct {
		CaseSensitive codec.Bool `json:"case-sensitive"`
	}
	return shared(ctx, v, viewKey[bool]{viewID{what: "tag style", ttl: tagStyleTTL}}, func(ctx context.Context) (bool, error) {
		style, err := clusterOption[tagStyle](ctx, v, "tag-style")
		return bool(style.CaseSensitive), err
	})
}

// TagAccess has the cluster options that limit the tags of a user without Sys.Modify on /.
type TagAccess struct {
	// Mode is "none", "list", "existing", or else allows all tags that are not registered.
	Mode       string   `json:"user-allow"`
	Listed     []string `json:"user-allow-list"`
	Registered []string `json:"-"`
}

// TagAccess returns the limits on tags. A token without Sys.Audit on / sees none.
func (v *View) TagAccess(ctx context.Context) (TagAccess, error) {
	access, err := clusterOption[TagAccess](ctx, v, "user-tag-access")
	if err != nil {
		return access, err
	}
	found, err := v.List(ctx, "/cluster/options", nil, nil)
	if len(found) > 0 {
		access.Registered = strings.Fields(found[0]["registered-tags"])
	}
	return access, err
}

// Balances reports whether HA migrates running guests to even out the load of the nodes.
func (v *View) Balances(ctx context.Context) (bool, error) {
	type scheduling struct {
		Scheduler string     `json:"ha"`
		Balances  codec.Bool `json:"ha-auto-rebalance"`
	}
	crs, err := clusterOption[scheduling](ctx, v, "crs")
	return bool(crs.Balances) && cmp.Or(crs.Scheduler, "basic") != "basic", err
}

// filledTokenExpiry is set by [View.RecordFilledTokenExpiry].
var filledTokenExpiry runfacts.Set[struct{}]

// RecordFilledTokenExpiry records that the run changes the cluster's options, and that the token policy fills in an
// expiry before or after that change. A token's plan then does not depend on whether the change is applied yet.
func (v *View) RecordFilledTokenExpiry() { filledTokenExpiry.Add(v.c.Facts, struct{}{}) }

// FillsTokenExpiry reports whether the token policy gives an expiry to a token without one at some time in this run.
// Any authenticated user may read this.
func (v *View) FillsTokenExpiry(ctx context.Context) (bool, error) {
	if filledTokenExpiry.Has(v.c.Facts, struct{}{}) {
		return true, nil
	}
	policy, err := v.TokenPolicy(ctx)
	return policy.FillsExpiry(), err
}
