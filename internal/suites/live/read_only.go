package main

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/cli"
)

// block requires the provider, which is configured entirely from the environment.
const block = `
terraform {
  required_providers {
    proxmox = { source = "` + source + `" }
  }
}
`

// readOnlyConfig reads the data sources and checks the prerequisites of a VM. Applying it changes nothing
// on the node, because a proxmox_connection without a pool only reads.
const readOnlyConfig = block + `
data "proxmox_nodes" "all" {}
data "proxmox_node" "here" { name = "%[1]s" }
data "proxmox_template" "source" { vmid = %[2]d }
data "proxmox_guests" "all" {}

resource "proxmox_connection" "here" {
  capabilities  = ["vm.create"]
  templates     = [%[2]d]
  require_ready = false
}

output "nodes"      { value = join(", ", data.proxmox_nodes.all.online) }
output "template"   { value = data.proxmox_template.source.name }
output "guests"     { value = length(data.proxmox_guests.all.guests) }
output "cluster"    { value = coalesce(proxmox_connection.here.identity, "unknown") }
output "ready"      { value = proxmox_connection.here.ready }
output "conditions" { value = proxmox_connection.here.conditions }
`

// readOnlySteps returns the read-only steps.
func readOnlySteps(n *node, w *cli.Workspace) []step {
	var before []int
	outputs := map[string]any{}
	return []step{
		{name: "login", do: func(ctx context.Context) (string, error) {
			var version struct {
				Version string `json:"version"`
			}
			err := n.hand.Call(ctx, http.MethodGet, "/version", nil, &version)
			return "Proxmox VE " + version.Version, err
		}},
		{name: "range", do: func(ctx context.Context) (string, error) {
			existing, err := n.inRange(ctx)
			before = ids(existing)
			return fmt.Sprintf("%d of %d ids are in use", len(existing), n.last-n.first+1), err
		}},
		{name: "data sources", do: func(ctx context.Context) (string, error) {
			if err := w.Write(fmt.Sprintf(readOnlyConfig, n.name, n.template)); err != nil {
				return "", err
			}
			if _, err := w.Apply(ctx); err != nil {
				return "", err
			}
			state, err := w.State()
			for name, output := range state.Outputs {
				outputs[name] = output.Value
			}
			return fmt.Sprintf("nodes %v, template %v, %v guests", outputs["nodes"], outputs["template"], outputs["guests"]), err
		}},
		{name: "prerequisites of a VM", do: func(context.Context) (string, error) {
			if outputs["ready"] != true {
				return "", fmt.Errorf("the token or the cluster is not ready: %s", problems(outputs["conditions"]))
			}
			return fmt.Sprintf("all met, cluster %v", outputs["cluster"]), nil
		}},
		{name: "nothing was changed", do: func(ctx context.Context) (string, error) {
			existing, err := n.inRange(ctx)
			if err != nil {
				return "", err
			}
			if after := ids(existing); !slices.Equal(before, after) {
				return "", fmt.Errorf("the guests in the range changed to %v from %v: is something else using the range?", after, before)
			}
			return fmt.Sprintf("the same %d guests in the range", len(existing)), nil
		}},
	}
}

// problems formats the conditions that are not met.
func problems(conditions any) string {
	var texts []string
	list, _ := conditions.([]any)
	for _, each := range list {
		if condition, _ := each.(map[string]any); condition["status"] != "met" {
			texts = append(texts, fmt.Sprintf("%v %v: %v", condition["type"], condition["subject"], condition["reason"]))
		}
	}
	return strings.Join(texts, "; ")
}

// ids returns the sorted VMIDs for comparison. Names are not compared, because a new guest has none
// until pvestatd reports it.
func ids(guests []byhand.Guest) []int {
	var found []int
	for _, guest := range guests {
		found = append(found, guest.VMID)
	}
	slices.Sort(found)
	return found
}
