package main

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/pvelab"
)

const (
	source = "holdfast/proxmox"
	// swift makes the lab's tasks so short that the remaining time is the provider's.
	swift = 1000
	// realPace makes them take as long as PVE's.
	realPace = 1
	// parallelism is Terraform's default.
	parallelism = 10
	// node and storage are where the guests are created.
	node, storage = "pve1", "shared-nfs"
	template      = 9000
	// firstID and lastID delimit the VMIDs of the provider's guests. Those of the bare loop start
	// at bareID.
	firstID, lastID, bareID = 20000, 29999, 30000
)

// setup is what a benchmark runs on.
type setup struct {
	// speed is the lab's.
	speed float64
	// Results are reported per unit, of which there are n.
	n    int
	unit string
	// cli is the path of the CLI. It defaults to TF_CLI_PATH.
	cli string
	// remote selects the http backend instead of a local state.
	remote bool
}

// driver is a lab, and a directory in which a CLI runs the provider binary against it.
type driver struct {
	setup
	*cli.Workspace
	lab   *pvelab.Lab
	usage string
	// backend is nil for a local state.
	backend *backend
	// beside has its own lab, and runs each command with another build of the provider. It may be nil.
	beside *driver
}

// work is the measured operation or its baseline.
type work func(ctx context.Context) error

func must(b *testing.B, err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

// newDriver returns a driver for the provider of this tree.
func newDriver(b *testing.B, s setup) *driver {
	b.Helper()
	if os.Getenv("TF_CLI_PATH") == "" {
		b.Skip("TF_CLI_PATH is not set: run make bench-cli")
	}
	return driverOf(b, build(b, "../../..", "provider"), s)
}

// newComparison is like newDriver, and also runs each command with the provider that BESIDE names.
func newComparison(b *testing.B, s setup) *driver {
	b.Helper()
	d := newDriver(b, s)
	if other := os.Getenv("BESIDE"); other != "" {
		d.beside = driverOf(b, providerOf(b, other), s)
	}
	return d
}

func driverOf(b *testing.B, provider string, s setup) *driver {
	b.Helper()
	must(b, cli.UnsetEnvPrefix("PROXMOX_"))
	lab, err := pvelab.New(pvelab.Options{Speed: s.speed})
	must(b, err)
	must(b, lab.Start())
	b.Cleanup(func() { must(b, lab.Close()) })

	dir := b.TempDir()
	id, secret := lab.Token("full")
	d := &driver{setup: s, lab: lab, usage: filepath.Join(dir, "usage")}
	d.Workspace, err = cli.New(cli.Options{
		Dir: filepath.Join(dir, "work"), CLI: cmp.Or(s.cli, os.Getenv("TF_CLI_PATH")),
		Provider: build(b, ".", "terraform-provider-proxmox"), Source: source,
		Env: []string{
			"PROXMOX_ENDPOINT=" + lab.URL(), "PROXMOX_CA_PEM=" + string(lab.CAPEM()), "PROXMOX_TOKEN_ID=" + id, "PROXMOX_TOKEN_SECRET=" + secret,
			"PROXMOX_NODE=" + node, "PROXMOX_STORAGE=" + storage, fmt.Sprintf("PROXMOX_VMID_RANGE=%d-%d", firstID, lastID),
			"BENCH_PROVIDER=" + provider, "BENCH_USAGE=" + d.usage,
			"GOGC=", "GODEBUG=", // The settings that speed up tests are not those of users.
		},
	})
	must(b, err)
	if s.remote {
		d.useBackend(b)
	}
	return d
}

// apply plans some resources and measures only the apply of that plan. It can run only once.
func (d *driver) apply(b *testing.B, name, resources string, floor work) {
	b.Helper()
	b.Run(name, func(b *testing.B) {
		d.write(b, resources)
		for each := d; each != nil; each = each.beside {
			_, err := each.Run(b.Context(), "plan", "-out=bench.plan")
			must(b, err)
		}
		d.command(b, 1, floor, "apply", "bench.plan")
	})
}

// write replaces the configuration, also beside.
func (d *driver) write(b *testing.B, resources string) {
	b.Helper()
	for each := d; each != nil; each = each.beside {
		must(b, each.Write(fmt.Sprintf("terraform {\n  required_providers {\n    proxmox = { source = %q }\n  }\n}\n%s", source, resources)))
	}
}

// plan measures a plan, which must be empty.
func (d *driver) plan(b *testing.B, name string, floor work) {
	b.Helper()
	rounds := 3
	if d.n > 100 {
		rounds = 1
	}
	b.Run(name, func(b *testing.B) { d.command(b, rounds, floor, "plan", "-detailed-exitcode") })
}

// command measures a CLI command, and then the same command beside it.
func (d *driver) command(b *testing.B, rounds int, floor work, args ...string) {
	b.Helper()
	var ours, other cost
	var beside work
	if d.beside != nil {
		beside = d.beside.metered(&other, args)
	}
	d.measure(b, rounds, d.metered(&ours, args), floor, beside)
	d.report(b, "", ours, rounds)
	if d.beside != nil {
		d.beside.report(b, "beside-", other, rounds)
		b.ReportMetric(float64(other.calls)/float64(rounds*d.n), "beside-calls/"+d.unit)
		b.ReportMetric(float64(ours.cli+ours.provider)/float64(other.cli+other.provider), "x-beside-cpu")
	}
}

// cost is what some commands took together.
type cost struct {
	cli, provider time.Duration
	// peak is the provider's largest resident size in bytes.
	peak int64
	// requests includes the polls that calls leaves out.
	calls, requests int
}

// metered returns a CLI command that adds its cost to sum.
func (d *driver) metered(sum *cost, args []string) work {
	return func(ctx context.Context) error {
		if err := os.WriteFile(d.usage, nil, 0o600); err != nil {
			return err
		}
		before := d.lab.Counters().Snapshot()
		process, err := d.Start(ctx, args...)
		if err != nil {
			return err
		}
		if _, err := process.Wait(); err != nil {
			return err
		}
		usage, err := os.ReadFile(d.usage)
		if err != nil {
			return err
		}
		spent := d.lab.Counters().Snapshot().Sub(before)
		sum.calls, sum.requests = sum.calls+callsIn(spent), sum.requests+spent.Total
		sum.cli += process.CPU()
		for line := range strings.Lines(string(usage)) {
			var cpu time.Duration
			var memory int64
			if _, err := fmt.Sscan(line, &cpu, &memory); err != nil {
				return err
			}
			sum.cli, sum.provider, sum.peak = sum.cli-cpu, sum.provider+cpu, max(sum.peak, memory)
		}
		return nil
	}
}

// report reports the CLI's CPU time separately from the provider's, all requests, and the size of the state.
func (d *driver) report(b *testing.B, prefix string, sum cost, rounds int) {
	b.Helper()
	per := float64(time.Millisecond) * float64(rounds*d.n)
	b.ReportMetric(float64(sum.cli)/per, prefix+"cli-cpu-ms/"+d.unit)
	b.ReportMetric(float64(sum.provider)/per, prefix+"provider-cpu-ms/"+d.unit)
	b.ReportMetric(float64(sum.requests)/float64(rounds*d.n), prefix+"requests/"+d.unit)
	b.ReportMetric(float64(sum.peak)/(1<<20), prefix+"peak-MiB")
	b.ReportMetric(float64(len(d.stateFile(b)))/float64(d.n), prefix+"state-bytes/"+d.unit)
}

func (d *driver) statePath() string { return filepath.Join(d.Dir(), "terraform.tfstate") }

func (d *driver) stateFile(b *testing.B) []byte {
	b.Helper()
	if d.backend != nil {
		return d.backend.read()
	}
	state, err := os.ReadFile(d.statePath())
	must(b, err)
	return state
}

// measure reports the mean cost of ours, and its time relative to floor and beside, which may be
// nil. They alternate, so that other load on the machine affects all of them.
func (d *driver) measure(b *testing.B, rounds int, ours, floor, beside work) {
	b.Helper()
	if b.N > 1 {
		b.Fatal("each step builds on the one before: run with -benchtime 1x")
	}
	sums := map[string]float64{"ns/op": 0} // Zero suppresses the metric.
	others := map[string]work{"floor": floor, "beside": beside}
	maps.DeleteFunc(others, func(_ string, other work) bool { return other == nil })
	for range rounds {
		before, start := d.lab.Counters().Snapshot(), time.Now()
		must(b, ours(b.Context()))
		sums["wall-s"] += time.Since(start).Seconds()
		spent := d.lab.Counters().Snapshot().Sub(before)
		sums["calls/"+d.unit] += float64(callsIn(spent)) / float64(d.n)
		sums["bytes"] += float64(spent.BytesIn + spent.BytesOut)
		sums["conns"] += float64(spent.Connections)
		for name, other := range others {
			start = time.Now()
			must(b, other(b.Context()))
			sums[name+"-s"] += time.Since(start).Seconds()
		}
	}
	for unit, sum := range sums {
		b.ReportMetric(sum/float64(rounds), unit)
	}
	for name := range others {
		b.ReportMetric(sums["wall-s"]/sums[name+"-s"], "x-"+name)
	}
}

// callsIn returns the number of requests without those for a task's status.
func callsIn(spent pvelab.Count) int {
	return spent.Total - spent.Requests["GET /nodes/{node}/tasks/{upid}/status"]
}

// each calls do for n numbers starting at first, with Terraform's parallelism.
func each(first, n int, do func(ctx context.Context, i int) error) work {
	return func(ctx context.Context) error {
		var group errgroup.Group
		group.SetLimit(parallelism)
		for i := range n {
			group.Go(func() error { return do(ctx, first+i) })
		}
		return group.Wait()
	}
}
