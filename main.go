// Command terraform-provider-proxmox is the plugin that Terraform and OpenTofu
// start to manage Proxmox VE.
package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"log"
	"os"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-go/tfprotov6/tf6server"

	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/internal/provider/statefile"
)

// version is set by the linker when a release is built.
var version = "dev"

func main() {
	debug := flag.Bool("debug", false, "run in debug mode: print how to attach, and wait")
	showVersion := flag.Bool("version", false, "print the provider's address and version, and exit")
	planFile := flag.String("remove-stale-marks", "",
		"copy a state from stdin to stdout without the sensitive marks on *_wo attributes that this `plan.json` lacks (see REPAIRS.md)")
	flag.Parse()

	if *showVersion {
		fmt.Fprintln(os.Stdout, provider.Address, version)
		return
	}

	if *planFile != "" {
		if err := removeStaleMarks(*planFile); err != nil {
			fmt.Fprintln(os.Stderr, "Cannot remove the sensitive marks:", err)
			os.Exit(1)
		}
		return
	}

	provider.TuneGC()
	var options []tf6server.ServeOpt
	newServer := provider.ServeAsPlugin
	if *debug {
		newServer = provider.ServeForDebugging
		options = append(options, tf6server.WithManagedDebug())
	} else if err := provider.DisableUnusedLogging(); err != nil {
		log.Fatal(err)
	}
	serve := func() tfprotov6.ProviderServer { return newServer(context.Background(), version) }
	if err := tf6server.Serve(provider.Address, serve, options...); err != nil {
		log.Fatal(err)
	}
}

// removeStaleMarks implements the one-time step of REPAIRS.md.
func removeStaleMarks(planFile string) error {
	plan, err := os.ReadFile(planFile) //nolint:gosec // The file that the user named.
	if err != nil {
		return err
	}
	state, err := io.ReadAll(os.Stdin)
	if err != nil {
		return err
	}
	state, removed, err := statefile.RemoveStaleMarks(state, plan)
	if err != nil {
		return err
	}
	if _, err := os.Stdout.Write(state); err != nil {
		return err
	}
	fmt.Fprintln(os.Stderr, "Sensitive marks removed:", removed)
	return nil
}
