package main

import (
	"os/exec"
	"testing"
)

// BenchmarkStates creates and updates 100 and 1,000 stopped VMs with each way to store a state. A
// plan writes no state, so it is measured with one of them.
func BenchmarkStates(b *testing.B) {
	eachSize(b, "100 1000", func(b *testing.B, n int) {
		for _, state := range []struct {
			name, cli string
			remote    bool
		}{{"terraform_http", "terraform", true}, {"tofu_local", "tofu", false}, {"terraform_local", "terraform", false}} {
			b.Run(state.name, func(b *testing.B) {
				path, err := exec.LookPath(state.cli)
				if err != nil {
					b.Skip(err)
				}
				d := newDriver(b, setup{speed: swift, n: n, unit: "vm", cli: path, remote: state.remote})
				d.apply(b, "create", vms(n, 1, "stopped"), nil)
				if state.remote {
					d.plan(b, "plan", nil)
				}
				d.apply(b, "update", vms(n, 2, "stopped"), nil)
			})
		}
	})
}
