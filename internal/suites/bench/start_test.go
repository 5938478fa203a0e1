package main

import (
	"os/exec"
	"testing"
)

// BenchmarkOneVM plans one stopped VM with each CLI. Most of that time goes to starting the provider three times.
func BenchmarkOneVM(b *testing.B) {
	const rounds = 30
	for _, name := range []string{"terraform", "tofu"} {
		b.Run(name, func(b *testing.B) {
			path, err := exec.LookPath(name)
			if err != nil {
				b.Skip(err)
			}
			d := newComparison(b, setup{speed: swift, n: 1, unit: "vm", cli: path})
			d.apply(b, "create", vms(1, 1, "stopped"), nil)
			b.Run("plan", func(b *testing.B) { d.command(b, rounds, nil, "plan", "-detailed-exitcode") })
		})
	}
}
