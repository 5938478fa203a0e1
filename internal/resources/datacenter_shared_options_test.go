package resources_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
)

const (
	takesOver = "takes over a setting"
	contested = "keeps changing a setting"
	resets    = "is reset by this apply"
)

// sharedSetting is a setting that two states can give different values.
type sharedSetting struct {
	resource, name string
	with           func(value any) protocol.Object
}

var sharedSettings = []sharedSetting{
	{"proxmox_cluster_options", "keyboard", func(value any) protocol.Object { return protocol.Object{"keyboard": value} }},
	{"proxmox_node_settings", "options.description", func(value any) protocol.Object {
		return protocol.Object{"node": "pve1", "options": protocol.Object{"description": value}}
	}},
}

// run plans and applies a step in a run of its own, and expects one warning with a text, or none.
func run(t *testing.T, r *protocol.Resource, step protocol.Step, want ...string) {
	t.Helper()
	saved := r.Run(t, step)
	if errors := saved.Diagnostics().Errors(); len(errors) > 0 || len(want) == 0 && len(saved.Planning) > 0 {
		t.Fatalf("%v: %s", step.Config, saved.Diagnostics())
	}
	if len(want) > 0 {
		saved.Planning.Single(t, want...)
	}
}

func TestTwoStatesSetOneOption(t *testing.T) {
	t.Parallel()
	for _, s := range sharedSettings {
		t.Run(s.resource, func(t *testing.T) {
			t.Parallel()
			lab := protocol.NewLab(t, provider.New("test")(), "full", protocol.Object{})
			first, second := lab.Manage(t, s.resource), lab.Manage(t, s.resource)
			de, fr := protocol.Step{Config: s.with("de")}, protocol.Step{Config: s.with("fr")}

			run(t, first, de)
			run(t, first, protocol.Step{Config: de.Config, Replace: true})
			run(t, second, de, takesOver, s.name+" in the")
			run(t, second, de)
			run(t, second, protocol.Step{}, resets, s.name)
			run(t, first, de)

			run(t, second, fr, takesOver, s.name+" (with another value)")
			run(t, first, de)
			run(t, second, fr, contested, s.name)
			run(t, first, de, contested, s.name)

			run(t, second, protocol.Step{Config: s.with(nil), NoRefresh: true}, resets, s.name)
			run(t, first, de)
			first.WantSettled(t, de)
			second.WantSettled(t, protocol.Step{Config: s.with(nil)})
			run(t, second, protocol.Step{})
			first.WantSettled(t, de)
		})
	}
}

func TestOneStateIsNotWarnedOfItsOwnOptions(t *testing.T) {
	t.Parallel()
	lab := protocol.NewLab(t, provider.New("test")(), "full", protocol.Object{})
	set := func(params byhand.Params) {
		protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPut, "/cluster/options", params, nil))
	}
	set(byhand.Params{"keyboard": "en-us"}) // The installer does that.
	options := lab.Manage(t, "proxmox_cluster_options")
	config := protocol.Object{"keyboard": "de", "mac_prefix": "02:00", "description": "Ours", "registered_tags": []any{"prod"}, "migration": protocol.Object{"network": "10.9.0.0/24"}}
	run(t, options, protocol.Step{Config: config})
	run(t, options, protocol.Step{Config: config.With(t, "migration.type", "insecure")})
	options.Refresh(t) // The CLI refreshes a tainted resource, and then plans it without its state.
	if _, said := lab.Manage(t, "proxmox_cluster_options").Plan(t, config); len(said) > 0 {
		t.Errorf("the plan of a tainted resource: %s", said)
	}
	set(byhand.Params{"keyboard": "fr"})
	run(t, options, protocol.Step{Config: config})
	run(t, options, protocol.Step{})
}

func TestADestroyNamesAnOptionThatSomebodyHasChanged(t *testing.T) {
	t.Parallel()
	const proxy = "http://ann:secret@proxy.example.com"
	lab := protocol.NewLab(t, provider.New("test")(), "full", protocol.Object{})
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPut, "/cluster/options", byhand.Params{"http_proxy": proxy}, nil))
	options := lab.Manage(t, "proxmox_cluster_options")
	created := options.Run(t, protocol.Step{Config: protocol.Object{"http_proxy": "http://other.example.com", "language": "de", "keyboard": "de"}})
	if said := created.Diagnostics(); !said.Contains("http_proxy") || said.Contains("secret") {
		t.Errorf("the warning is missing, or the former password is shown: %s", said)
	}
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPut, "/cluster/options", byhand.Params{"language": "fr"}, nil))
	run(t, options, protocol.Step{}, resets, "resets http_proxy, language in the")
}

func TestTwoResourcesSetOneOption(t *testing.T) {
	t.Parallel()
	lab := protocol.NewLab(t, provider.New("test")(), "full", protocol.Object{})
	plan := func(config protocol.Object) protocol.Diagnostics {
		_, said := lab.Manage(t, "proxmox_cluster_options").Plan(t, config)
		return said
	}
	if said := append(plan(protocol.Object{"keyboard": "de"}), plan(protocol.Object{"keyboard": "de", "language": "fr"})...); len(said) > 0 {
		t.Errorf("two resources that agree: %s", said)
	}
	plan(protocol.Object{"keyboard": "fr"}).Single(t, "different values", "keyboard")
}
