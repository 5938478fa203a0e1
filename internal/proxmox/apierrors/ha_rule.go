package apierrors

import "terraform-provider-proxmox/internal/lazyregexp"

var textRuleConflict = lazyregexp.New(`already used in another node affinity rule|shares two or more resources with|` +
	`with multiple priorities|in multiple node affinity rules|other node affinity rule already|to less nodes`)

// IsHARuleConflict reports whether an HA rule was rejected because it contradicts another saved rule.
func IsHARuleConflict(err error) bool { return matchesAny(reasons(err), textRuleConflict) }
