package provider

import (
	"fmt"
	"maps"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/limiter"
	"terraform-provider-proxmox/internal/tfbase"
)

func TestSettings(t *testing.T) {
	t.Parallel()

	config := model{
		Endpoint:          new("https://pve1"),
		FallbackEndpoints: []string{"https://pve2", "https://pve3"},
		Token:             new(tokenID + "=" + secret),
		VMIDRange:         &vmidRangeModel{First: 20000, Last: 20999},
		Defaults:          &defaultsModel{Node: new("pve1"), Storage: new("")},
		Limits:            &limitsModel{Requests: new(int64(8)), TasksPerStorage: new(int64(1))},
		Timeouts:          &timeoutsModel{Create: new("90s")},
		FenceScope:        &fenceScopeModel{VMIDs: []int64{101}, Nodes: []string{"pve-dc1-02"}},
	}
	s := newSettings(config, environment{
		"PROXMOX_NODE": "other", "PROXMOX_STORAGE": "local-lvm", "PROXMOX_POOL": " terraform\n", "PROXMOX_CLUSTER": "dc1",
		"PROXMOX_CA_FILE": "ca.pem", "PROXMOX_VMID_RANGE": "1-2",
	}.get)

	var diags diag.Diagnostics
	options := s.options(&diags)
	want := proxmox.Options{
		Endpoint: "https://pve1", FallbackEndpoints: []string{"https://pve2", "https://pve3"},
		TokenID: tokenID, TokenSecret: secret, CAFile: "ca.pem", CAPEM: []byte{}, Cluster: "dc1",
		VMIDRange: proxmox.VMIDRange{First: 20000, Last: 20999}, ReservationPool: "terraform",
		FenceScope: proxmox.FenceScope{VMIDs: []int{101}, Nodes: []string{"pve-dc1-02"}},
		Limits:     limiter.Limits{Requests: 8, TasksPerStorage: 1},
	}
	if diags.HasError() || !reflect.DeepEqual(options, want) {
		t.Errorf("options are %+v, want %+v (%v)", options, want, diags)
	}
	if got := s.defaults(); got != (tfbase.Defaults{Node: "pve1", Storage: "local-lvm", Pool: "terraform"}) {
		t.Errorf("defaults are %+v, want the block's values, and the environment's for the rest", got)
	}
	if got, rest := s.timeouts(&diags), tfbase.DefaultTimeouts(); got.Create != 90*time.Second || got.Delete != rest.Delete || got.Read != rest.Read {
		t.Errorf("timeouts are %+v", got)
	}
}

func TestSettingsFromEnvironment(t *testing.T) {
	t.Parallel()

	var diags diag.Diagnostics
	options := newSettings(model{}, environment{
		"PROXMOX_ENDPOINT": "https://pve1", "PROXMOX_FALLBACK_ENDPOINTS": "https://pve2, https://pve3,",
		"PROXMOX_TOKEN_ID": tokenID, "PROXMOX_TOKEN_SECRET_FILE": "/run/secret", "PROXMOX_INSECURE": "1", "PROXMOX_VMID_RANGE": "20000 - 20999",
	}.get).options(&diags)
	want := proxmox.Options{
		Endpoint: "https://pve1", FallbackEndpoints: []string{"https://pve2", "https://pve3"},
		TokenID: tokenID, TokenSecretFile: "/run/secret", Insecure: true, CAPEM: []byte{},
		VMIDRange: proxmox.VMIDRange{First: 20000, Last: 20999},
	}
	if diags.HasError() || !reflect.DeepEqual(options, want) {
		t.Errorf("options are %+v, want %+v (%v)", options, want, diags)
	}
}

// TestLimitsAndTimeoutsFromEnvironment checks that each limit and timeout in the block overrides the
// environment, and that an invalid environment value is reported by its variable.
func TestLimitsAndTimeoutsFromEnvironment(t *testing.T) {
	t.Parallel()

	var diags diag.Diagnostics
	s := newSettings(model{
		Limits:   &limitsModel{Requests: new(int64(8))},
		Timeouts: &timeoutsModel{Create: new("90s")},
	}, environment{
		"PROXMOX_LIMIT_REQUESTS": "4", "PROXMOX_LIMIT_TASKS_PER_NODE": "3", "PROXMOX_LIMIT_TASKS_PER_STORAGE": "many",
		"PROXMOX_TIMEOUT_CREATE": "1s", "PROXMOX_TIMEOUT_DELETE": "2m", "PROXMOX_TIMEOUT_UPDATE": "soon",
	}.get)
	if got := s.readLimits(&diags); got != (limiter.Limits{Requests: 8, TasksPerNode: 3}) {
		t.Errorf("limits are %+v", got)
	}
	if got := s.timeouts(&diags); got.Create != 90*time.Second || got.Delete != 2*time.Minute || got.Update != tfbase.DefaultTimeouts().Update {
		t.Errorf("timeouts are %+v", got)
	}
	if diags.ErrorsCount() != 2 {
		t.Errorf("got %v, want two errors", diags)
	}
	for _, name := range []string{"PROXMOX_LIMIT_TASKS_PER_STORAGE", "PROXMOX_TIMEOUT_UPDATE"} {
		if !strings.Contains(fmt.Sprint(diags), name) {
			t.Errorf("%s is not named: %v", name, diags)
		}
	}
}

// TestInsecureFalseOverridesEnvironment checks that insecure = false in the block overrides the environment, whose
// CA is still used.
func TestInsecureFalseOverridesEnvironment(t *testing.T) {
	t.Parallel()

	var diags diag.Diagnostics
	options := newSettings(model{Insecure: new(false)}, environment{"PROXMOX_INSECURE": "true", "PROXMOX_CA_FILE": "ca.pem"}.get).options(&diags)
	if options.Insecure || options.CAFile != "ca.pem" || diags.HasError() {
		t.Errorf("insecure %t, CA file %q (%v)", options.Insecure, options.CAFile, diags)
	}
}

// TestCredentialPrecedence checks that the block's credentials are used, and that without any the
// environment's token takes precedence over its user.
func TestCredentialPrecedence(t *testing.T) {
	t.Parallel()

	token := environment{"PROXMOX_TOKEN_ID": tokenID, "PROXMOX_TOKEN_SECRET": secret}
	user := environment{"PROXMOX_USERNAME": "ops@pve", "PROXMOX_PASSWORD": " pass "}
	both := environment{}
	maps.Copy(both, token)
	maps.Copy(both, user)
	byToken := proxmox.Options{TokenID: tokenID, TokenSecret: secret, CAPEM: []byte{}}
	byUser := proxmox.Options{Username: "ops@pve", Password: " pass ", CAPEM: []byte{}}

	for name, test := range map[string]struct {
		config model
		env    environment
		want   proxmox.Options
	}{
		"a token in the environment":   {model{}, token, byToken},
		"a user in the environment":    {model{}, user, byUser},
		"both in the environment":      {model{}, both, byToken},
		"a user in the block":          {model{Username: new("ops@pve")}, both, byUser},
		"a password in the block":      {model{Password: new(" pass ")}, both, byUser},
		"a token in the block":         {model{TokenID: new(tokenID)}, both, byToken},
		"a password file in the block": {model{PasswordFile: new("/p")}, user, proxmox.Options{Username: "ops@pve", PasswordFile: "/p", CAPEM: []byte{}}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			var diags diag.Diagnostics
			if got := newSettings(test.config, test.env.get).options(&diags); !reflect.DeepEqual(got, test.want) || diags.HasError() {
				t.Errorf("options are %+v, want %+v (%v)", got, test.want, diags)
			}
		})
	}
}

type environment map[string]string

func (e environment) get(name string) (string, bool) {
	value, set := e[name]
	return value, set
}
