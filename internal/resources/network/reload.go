package network

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
)

// PVE lists a change as applied once its reload has started. If the run is killed then, only the task
// shows whether the change is active.

// reloadProblemKey has the status of the node's last reload, unless that succeeded.
const reloadProblemKey = "reload-problem"

func reloadOf(node string) proxmox.NodeTask {
	return proxmox.NodeTask{Method: http.MethodPut, Path: networkPath, Node: node, Type: "srvreload", ID: "networking"}
}

// readReloadProblem returns the value for reloadProblemKey, as far as the token sees the node's tasks.
func readReloadProblem(ctx context.Context, client *proxmox.Client, node string, refresh bool) (string, error) {
	list := client.Objects.TasksOf
	if refresh {
		list = client.View.TasksOf
	}
	reloads, err := list(ctx, reloadOf(node))
	if len(reloads) == 0 || reloads[0].Succeeded() {
		return "", err
	}
	return cmp.Or(reloads[0].Status, "it is still running"), nil
}

// reconcileApplied treats an interface as not applied if the last reload has not succeeded, unless the
// state saw it applied with the same settings: then that reload was for another change.
func reconcileApplied(known settings.Document, found proxmox.Object) {
	if found[reloadProblemKey] != "" && (!settings.IsTrue(known.Values["applied"]) || hasChanged(known, found)) {
		found["applied"] = "0"
	}
}

func hasChanged(known settings.Document, found proxmox.Object) bool {
	reader := settings.Reader{Values: found, Purpose: settings.Owning}
	for name, actual := range settings.Fields(reader.Object(&interfaceSettings, "", known.Object())) {
		isOtherType := slices.Contains(typeGroups, name) && settings.IsNull(known.Values[name])
		if !isOtherType && !settings.IsSame(actual, known.Values[name]) {
			return true
		}
	}
	return false
}

// warnOfReload explains why a refresh has found an interface not applied.
func warnOfReload(_ context.Context, c *objects.Change) {
	if problem := c.Found()[reloadProblemKey]; problem != "" && settings.IsFalse(c.State.Values["applied"]) {
		warnOfFailedReload(c.Diags, "Network interface "+c.State.Text("node")+"/"+c.State.Text("name"), problem)
	}
}

func warnOfFailedReload(diags *diag.Diagnostics, subject, problem string) {
	diags.AddWarning("The settings of a network interface may not be active",
		fmt.Sprintf("%s: the node's last network reload has not succeeded (%s). The next apply reloads the network again.", subject, problem))
}
