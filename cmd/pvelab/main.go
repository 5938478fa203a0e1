// Command pvelab simulates a small Proxmox VE cluster on this machine: the HTTPS API
// of its nodes, with guests, tasks, permissions and faults, all in memory. It
// prints the variables to export and serves until it is interrupted.
//
// "pvelab run" runs a command against a lab of its own.
// "pvelab record" compares the lab's responses with those of a real node.
package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"terraform-provider-proxmox/pvelab"
)

const (
	// templateVMID is the default lab's first template.
	templateVMID = "9000"
	// vmidRange is the suggested VMID range for new guests.
	vmidRange = "20000-20999"
	// templateRange is the suggested VMID range for new templates.
	templateRange = "9100-9199"
	// diskStorage and bridge have the names of a new installation of Proxmox VE.
	diskStorage = "local-lvm"
	bridge      = "vmbr0"
	// guestPool is the lab's pool for guests and VMID reservations.
	guestPool = "terraform"
	// maxNodes limits --nodes, because each node has its own listener.
	maxNodes = 32
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := command(ctx, os.Args[1:], os.Stdout, os.Stderr)
	stop()
	exited, ok := errors.AsType[*exec.ExitError](err)
	switch {
	case errors.Is(err, flag.ErrHelp):
	case ok:
		os.Exit(exitStatus(exited))
	case err != nil:
		_, _ = fmt.Fprintln(os.Stderr, "pvelab:", err)
		os.Exit(failureStatus(err))
	}
}

// command runs the subcommand in the first argument, or else starts a lab.
func command(ctx context.Context, args []string, out, messages io.Writer) error {
	if len(args) > 0 && args[0] == "record" {
		return record(ctx, args[1:], os.Getenv, out, messages)
	}
	if len(args) > 0 && args[0] == "run" {
		return run(ctx, args[1:], os.Environ(), out, messages)
	}
	return serve(ctx, args, out, messages)
}

// serve starts a lab, writes its variables to out and serves until ctx ends.
func serve(ctx context.Context, args []string, out, messages io.Writer) error {
	options, rest, err := parse(args, messages)
	if err != nil {
		return err
	}
	if len(rest) > 0 {
		return fmt.Errorf("unexpected argument %q: the subcommands are \"run\" and \"record\", and come before the flags; see --help", rest[0])
	}
	return withLab(options, func(lab *pvelab.Lab, variables []variable) error {
		w := bufio.NewWriter(out)
		for _, v := range variables {
			_, _ = fmt.Fprintf(w, "export %s='%s'\n", v.name, v.value)
		}
		if err := w.Flush(); err != nil {
			return err
		}
		_, _ = fmt.Fprintf(messages, "Proxmox VE %s, %d nodes: serving until Ctrl-C. Watch it in a browser at %s/\n", options.Version, len(lab.Nodes()), lab.URL())
		<-ctx.Done()
		return nil
	})
}

// withLab starts a lab, calls use, and stops the lab.
func withLab(options pvelab.Options, use func(*pvelab.Lab, []variable) error) (err error) {
	lab, err := pvelab.New(options)
	if err != nil {
		return err
	}
	if err := lab.Start(); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lab.Close()) }()
	if err := bootstrap(lab, options.Version); err != nil {
		return err
	}

	dir, err := os.MkdirTemp("", "pvelab-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	ca := filepath.Join(dir, "ca.pem")
	if err := os.WriteFile(ca, lab.CAPEM(), 0o600); err != nil { //nolint:gosec // a directory of our own.
		return err
	}
	return use(lab, variablesOf(lab, options, ca))
}

// parse returns the options that the flags select, and the arguments after the flags.
func parse(args []string, messages io.Writer) (pvelab.Options, []string, error) {
	flags := flag.NewFlagSet("pvelab", flag.ContinueOnError)
	flags.SetOutput(messages)
	flags.Usage = func() {
		_, _ = fmt.Fprintln(messages, "Usage: pvelab run [flags] [-- COMMAND ...]\n       pvelab [flags]\n       pvelab record\n\n"+
			"Simulates a Proxmox VE cluster in memory. \"pvelab run\" runs a command, or else a shell, with\n"+
			"the simulator's environment variables, and exits with its status. \"pvelab\" prints the variables\n"+
			"to export, then serves until Ctrl-C. \"pvelab record\" compares the simulator with a real node.\n\nFlags:")
		flags.PrintDefaults()
	}
	nodes := flags.Int("nodes", 3, "number of nodes, named pve1, pve2 and so on; 1 is a standalone node")
	armNodes := flags.String("arm-nodes", "", "nodes with the architecture aarch64, separated by commas, such as pve2,pve3")
	templates := flags.Bool("templates", true, "create the VM templates 9000 and 9001")
	speed := flags.Float64("speed", 10, "how many times faster tasks run than on a real node")
	version := flags.String("version", "9.2", "Proxmox VE version to simulate: 9.3, 9.2 or 8.4")
	patchLevel := flags.Int("patch-level", 0, "third number of version 9.2, from 11 (the default) to 32; from 22 on, snippets and cloud-init need more privileges")
	earlyHA := flags.Bool("early-ha", false, "simulate the HA manager that 9.2 was released with, which has no negative node rules")
	listen := flags.String("listen", "127.0.0.1:8006", "address that the first node listens on, with \"run\" by default a free port; the others use free ports on the same host")
	if err := flags.Parse(args); err != nil {
		return pvelab.Options{}, nil, err
	}
	if *nodes < 1 || *nodes > maxNodes {
		return pvelab.Options{}, nil, fmt.Errorf("--nodes must be between 1 and %d", maxNodes)
	}
	o := pvelab.Options{
		Version: cmp.Or(*version, flags.Lookup("version").DefValue), Standalone: *nodes == 1, Listen: *listen, Speed: *speed, NoTemplates: !*templates, EarlyHA: *earlyHA,
		PatchLevel: *patchLevel,
	}
	if *armNodes != "" {
		o.ARMNodes = strings.Split(*armNodes, ",")
	}
	for i := range *nodes {
		o.Nodes = append(o.Nodes, "pve"+strconv.Itoa(i+1))
	}
	return o, flags.Args(), nil
}

// variable is an environment variable.
type variable struct{ name, value string }

// variablesOf returns the provider's variables, other credentials, and the
// lab's admin endpoint for faults and counters.
func variablesOf(lab *pvelab.Lab, options pvelab.Options, ca string) []variable {
	id, secret := lab.Token("full")
	leastID, leastSecret := lab.Token("least")
	var variables []variable
	export := func(name, value string) { variables = append(variables, variable{name, value}) }
	export("PROXMOX_ENDPOINT", lab.URL())
	export("PROXMOX_TOKEN_ID", id)
	export("PROXMOX_TOKEN_SECRET", secret)
	export("PROXMOX_CA_FILE", ca)
	export("PROXMOX_NODE", options.Nodes[0])
	if !options.NoTemplates {
		export("PROXMOX_TEMPLATE_VMID", templateVMID)
	}
	export("PROXMOX_VMID_RANGE", vmidRange)
	export("PROXMOX_TEMPLATE_RANGE", templateRange)
	export("PROXMOX_STORAGE", diskStorage)
	export("PROXMOX_BRIDGE", bridge)
	export("PROXMOX_POOL", guestPool)
	export("PVELAB_LEAST_TOKEN_ID", leastID)
	export("PVELAB_LEAST_TOKEN_SECRET", leastSecret)
	export("PVELAB_ROOT_PASSWORD", lab.RootPassword())
	var others []string
	for _, node := range options.Nodes[1:] {
		others = append(others, lab.NodeURL(node))
	}
	export("PVELAB_OTHER_ENDPOINTS", strings.Join(others, ","))
	export(allowedVariable, strings.Join(append([]string{lab.URL()}, others...), ","))
	export("PVELAB_ADMIN_URL", lab.AdminURL())
	export("PVELAB_ADMIN_TOKEN", lab.AdminToken())
	return variables
}
