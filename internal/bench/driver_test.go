package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/pvelab"
)

const (
	// swift makes the lab's tasks so short that the remaining time is the provider's.
	swift = 1000
	// parallelism is Terraform's default.
	parallelism = 10
	// node and storage are where the guests are created.
	node, storage = "pve1", "shared-nfs"
	template      = 9000
	// firstID and lastID delimit the VMIDs of the provider's guests. Those of the bare loop start
	// at bareID.
	firstID, lastID, bareID = 20000, 29999, 30000
)

// driver is a lab, and a directory in which a CLI runs the provider binary against it.
type driver struct {
	*cli.Workspace
	lab   *pvelab.Lab
	usage string
	// Results are reported per unit, of which there are n.
	n    int
	unit string
}

// work is the measured operation or its baseline.
type work func(ctx context.Context) error

func must(b *testing.B, err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

func newDriver(b *testing.B, speed float64, n int, unit string) *driver {
	b.Helper()
	if os.Getenv("TF_CLI_PATH") == "" {
		b.Skip("TF_CLI_PATH is not set: run make bench")
	}
	must(b, cli.UnsetEnvPrefix("PROXMOX_"))
	lab, err := pvelab.New(pvelab.Options{Speed: speed})
	must(b, err)
	must(b, lab.Start())
	b.Cleanup(func() { must(b, lab.Close()) })

	dir := b.TempDir()
	meter, provider := filepath.Join(dir, "terraform-provider-proxmox"), filepath.Join(dir, "provider")
	for binary, source := range map[string]string{meter: ".", provider: "../.."} {
		if output, err := exec.CommandContext(b.Context(), "go", "build", "-ldflags=-s -w", "-o", binary, source).CombinedOutput(); err != nil {
			b.Fatalf("%v: %s", err, output)
		}
	}
	id, secret := lab.Token("full")
	d := &driver{lab: lab, usage: filepath.Join(dir, "usage"), n: n, unit: unit}
	d.Workspace, err = cli.New(cli.Options{
		Dir: filepath.Join(dir, "work"), CLI: os.Getenv("TF_CLI_PATH"), Provider: meter, Source: "holdfast/proxmox",
		Env: []string{
			"PROXMOX_ENDPOINT=" + lab.URL(), "PROXMOX_CA_PEM=" + string(lab.CAPEM()), "PROXMOX_TOKEN_ID=" + id, "PROXMOX_TOKEN_SECRET=" + secret,
			"PROXMOX_NODE=" + node, "PROXMOX_STORAGE=" + storage, fmt.Sprintf("PROXMOX_VMID_RANGE=%d-%d", firstID, lastID),
			"BENCH_PROVIDER=" + provider, "BENCH_USAGE=" + d.usage,
		},
	})
	must(b, err)
	return d
}

// apply plans some resources and measures only the apply of that plan. It can run only once.
func (d *driver) apply(b *testing.B, name, resources string, floor work) {
	b.Helper()
	must(b, d.Write("terraform {\n  required_providers {\n    proxmox = { source = \"holdfast/proxmox\" }\n  }\n}\n"+resources))
	_, err := d.Run(b.Context(), "plan", "-out=bench.plan")
	must(b, err)
	d.command(b, name, 1, floor, "apply", "bench.plan")
}

// plan measures a plan, which must be empty.
func (d *driver) plan(b *testing.B, name string, floor work) {
	b.Helper()
	d.command(b, name, 3, floor, "plan", "-detailed-exitcode")
}

// command measures a CLI command, and reports its CPU time separately from the provider's.
func (d *driver) command(b *testing.B, name string, rounds int, floor work, args ...string) {
	b.Helper()
	b.Run(name, func(b *testing.B) {
		must(b, os.WriteFile(d.usage, nil, 0o600))
		var both, provider, peak float64
		d.measure(b, rounds, func(ctx context.Context) error {
			process, err := d.Start(ctx, args...)
			if err != nil {
				return err
			}
			_, err = process.Wait()
			both += float64(process.CPU())
			return err
		}, floor)
		told, err := os.ReadFile(d.usage)
		must(b, err)
		for line := range strings.SplitSeq(strings.TrimSpace(string(told)), "\n") {
			var cpu, memory float64
			_, err := fmt.Sscan(line, &cpu, &memory)
			must(b, err)
			provider, peak = provider+cpu, max(peak, memory)
		}
		per := float64(time.Millisecond) * float64(rounds*d.n)
		b.ReportMetric((both-provider)/per, "cli-cpu-ms/"+d.unit)
		b.ReportMetric(provider/per, "provider-cpu-ms/"+d.unit)
		b.ReportMetric(peak/(1<<20), "peak-MiB")
	})
}

// measure reports the mean cost of ours, and its time relative to floor unless that is nil. The two
// alternate, so that other load on the machine affects both.
func (d *driver) measure(b *testing.B, rounds int, ours, floor work) {
	b.Helper()
	if b.N > 1 {
		b.Fatal("each step builds on the one before: run with -benchtime 1x")
	}
	sums := map[string]float64{"ns/op": 0} // Zero suppresses the metric.
	for range rounds {
		before, start := d.lab.Counters().Snapshot(), time.Now()
		must(b, ours(b.Context()))
		sums["wall-s"] += time.Since(start).Seconds()
		spent := d.lab.Counters().Snapshot().Sub(before)
		sums["calls/"+d.unit] += float64(spent.Total-spent.Requests["GET /nodes/{node}/tasks/{upid}/status"]) / float64(d.n)
		sums["bytes"] += float64(spent.BytesIn + spent.BytesOut)
		sums["conns"] += float64(spent.Connections)
		if floor != nil {
			start = time.Now()
			must(b, floor(b.Context()))
			sums["floor-s"] += time.Since(start).Seconds()
		}
	}
	for unit, sum := range sums {
		b.ReportMetric(sum/float64(rounds), unit)
	}
	if floor != nil {
		b.ReportMetric(sums["wall-s"]/sums["floor-s"], "x-floor")
	}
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
