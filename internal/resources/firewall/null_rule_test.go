package firewall_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
)

func TestNullRuleIsOneError(t *testing.T) {
	t.Parallel()
	config := object{"scope": object{"vm": 20000}, "rules": []any{object{"direction": "in", "action": "ACCEPT"}, nil}}
	protocol.New(t, provider.New("test")()).Manage(t, "proxmox_firewall").Validate(t, config).Single(t, "rules[1] is null", "if entry != null")
}
