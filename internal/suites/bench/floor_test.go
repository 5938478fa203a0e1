package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"strings"
	"testing"
)

// updateFloors measures the CLI alone: an update of as many terraform_data as the driver has
// resources. They are as small as possible, and then padded to a state of the driver's size.
func (d *driver) updateFloors(b *testing.B) {
	b.Helper()
	b.Run("update_floor_small", func(b *testing.B) { updateData(b, d.n, 0) })
	b.Run("update_floor_same_size", func(b *testing.B) { updateData(b, d.n, compactSize(b, d.stateFile(b))) })
}

// compactSize returns the size of a state without white space, which is how the CLI holds it.
func compactSize(b *testing.B, state []byte) int {
	b.Helper()
	var compact bytes.Buffer
	must(b, json.Compact(&compact, state))
	return compact.Len()
}

// updateData updates n terraform_data, whose state is padded to size bytes.
func updateData(b *testing.B, n, size int) {
	b.Helper()
	d := driverOf(b, "", setup{speed: swift, n: n, unit: "resource"})
	run := func(count, input, padding int, args ...string) {
		must(b, d.Write(fmt.Sprintf(`
resource "terraform_data" "many" {
  count            = %d
  input            = %d
  triggers_replace = %q
}
`, count, input, strings.Repeat("x", padding))))
		_, err := d.Run(b.Context(), args...)
		must(b, err)
	}
	run(1, 1, 0, "apply", "-auto-approve")
	padding := max(size-compactSize(b, replicate(b, d.stateFile(b), n)), 0) / n
	run(1, 1, padding, "apply", "-auto-approve")
	must(b, os.WriteFile(d.statePath(), replicate(b, d.stateFile(b), n), 0o600))
	run(n, 2, padding, "plan", "-out=bench.plan")
	d.command(b, 1, nil, "apply", "bench.plan")
}

// replicate returns a state with n copies of its one instance. Creating them would take as long as
// the update.
func replicate(b *testing.B, file []byte, n int) []byte {
	b.Helper()
	var state map[string]any
	must(b, json.Unmarshal(file, &state))
	resource := state["resources"].([]any)[0].(map[string]any)
	instances := make([]map[string]any, n)
	for i := range instances {
		instances[i] = maps.Clone(resource["instances"].([]any)[0].(map[string]any))
		instances[i]["index_key"] = i
	}
	resource["instances"] = instances
	file, err := json.Marshal(state)
	must(b, err)
	return file
}
