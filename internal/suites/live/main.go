// Command live tests the provider against the Proxmox VE set in PROXMOX_ENDPOINT and related
// variables, and prints a table of results. By default it only reads. With -lifecycle it also
// creates, changes and destroys a VM next to an unmanaged VM of the same name. With -demo it
// demonstrates the provider on the lab instead. Run it from the repository's root after `make
// build`.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"

	"terraform-provider-proxmox/internal/acctest/cli"
)

// source is the provider's source address as written in configurations.
const source = "holdfast/proxmox"

func main() {
	lifecycle := flag.Bool("lifecycle", false, "also create, change and destroy a VM")
	demo := flag.Bool("demo", false, "apply an example on the simulator instead of a real node")
	flag.Parse()

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, *demo, *lifecycle)
	stop()
	if err != nil {
		_, _ = fmt.Fprintln(os.Stderr, "live:", err)
		os.Exit(1)
	}
}

// errFailed reports that at least one step failed.
var errFailed = errors.New("some checks failed: see the table")

func run(ctx context.Context, demo, lifecycle bool) error {
	dir, err := os.MkdirTemp("", "proxmox-live-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()

	options := cli.Options{Dir: dir, CLI: os.Getenv("TF_CLI_PATH"), Provider: filepath.Join("bin", "terraform-provider-proxmox"), Source: source}
	if demo {
		return runDemo(ctx, options, os.Stdout)
	}
	node, err := connect(os.Getenv)
	if err != nil {
		return err
	}
	workspace, err := cli.New(options)
	if err != nil {
		return err
	}
	return runChecks(ctx, node, workspace, os.Stdout, lifecycle)
}

// runChecks runs all steps and prints the table.
func runChecks(ctx context.Context, n *node, w *cli.Workspace, out io.Writer, lifecycle bool) error {
	for name, value := range n.env() {
		w.Setenv(name, value)
	}
	steps := readOnlySteps(n, w)
	if lifecycle {
		steps = append(steps, lifecycleSteps(n, w)...)
	}
	t := &table{out: out}
	t.run(ctx, steps)
	t.print()
	if t.failed {
		return errFailed
	}
	return nil
}
