package server_test

import (
	"maps"
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/pvelab"
)

func TestPlanValueIsInNoState(t *testing.T) {
	t.Parallel()

	for resource, of := range map[string]struct{ config, edit object }{
		"proxmox_vm":        {vm, object{"description": "edited"}},
		"proxmox_template":  {template, object{"description": "edited"}},
		"proxmox_container": {container, object{"description": "edited"}},
		"proxmox_volume":    {volume, object{"size_gib": 2}},
		"proxmox_pool":      {object{"name": "web"}, object{"comment": "edited"}},
	} {
		t.Run(resource, func(t *testing.T) {
			t.Parallel()
			lab := newReplanLab(t)
			r := createWithoutErrors(t, lab, resource, of.config)
			wantNone := func(when string, keys ...string) {
				t.Helper()
				for _, key := range append(keys, string(tfbase.PrivatePlan)) {
					if value := r.Private(t, key); value != "" {
						t.Errorf("after %s, the state has %s = %s", when, key, value)
					}
				}
			}
			wantNone("the create")

			lab.NextRun(t)
			edited := maps.Clone(of.config)
			maps.Copy(edited, of.edit)
			if said := r.Apply(t, edited).Errors(); len(said) != 0 {
				t.Fatal(said)
			}
			wantNone("an update")

			lab.InjectFault(t, pvelab.Fault{Method: http.MethodDelete, Path: ".*", Times: -1, Status: http.StatusForbidden, Text: "Permission check failed"})
			if said := r.Apply(t, nil).Errors(); len(said) == 0 || r.State == nil {
				t.Fatalf("the destroy has not failed: %s", said)
			}
			wantNone("a failed destroy")

			r.SetPrivate(t, "planned", 20000)
			r.SetPrivate(t, "uses_checked", 1796000000)
			if said := r.Refresh(t).Errors(); len(said) != 0 {
				t.Fatal(said)
			}
			wantNone("the refresh of a released state", "planned", "uses_checked")
		})
	}
}
