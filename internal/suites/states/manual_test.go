package states

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/checkout"
	"terraform-provider-proxmox/internal/proxmox/gueststate"
)

func TestManualHasTheTable(t *testing.T) {
	t.Parallel()
	sources := map[gueststate.Source]string{
		gueststate.Lock: "lock", gueststate.HA: "HA state", gueststate.Disarm: "HA disarmed with", gueststate.Maintenance: "target node in", gueststate.QEMU: "QEMU status",
	}
	var table strings.Builder
	for _, row := range gueststate.Rows() {
		if row.Cause == "" {
			continue
		}
		fmt.Fprintf(&table, "| %s `%s` | %s | %s | %s |\n", sources[row.Source], strings.Join(row.Values, "`, `"),
			operationsWith(row, gueststate.Wait), operationsWith(row, gueststate.Pending), operationsWith(row, gueststate.Force, gueststate.Refuse))
	}
	const guide = "templates/guides/troubleshooting.md"
	if !strings.Contains(string(checkout.Read(t, guide)), "---|\n"+table.String()+"\n") {
		t.Errorf("the table in %s has to be:\n%s", guide, table.String())
	}
}

// operationsWith lists the operations that have one of the verdicts, or else the fewer that do not.
func operationsWith(row gueststate.Row, verdicts ...gueststate.Verdict) string {
	var with, without []string
	for _, operation := range gueststate.Operations() {
		name, verdict := string(operation), row.Verdict(vm, operation)
		if row.Verdict(container, operation) != verdict {
			name += " of a VM"
		}
		if verdict == gueststate.Force {
			name += " without force"
		}
		if slices.Contains(verdicts, verdict) {
			with = append(with, name)
		} else {
			without = append(without, string(operation))
		}
	}
	switch {
	case len(without) == 0:
		return "all"
	case len(without) < 2:
		return "all but " + without[0]
	}
	return strings.Join(with, ", ")
}
