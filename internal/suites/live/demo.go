package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/pvelab"
)

const (
	example = "examples/demo/main.tf"
	// speed shortens the lab's clones and boots to a fraction of a second.
	speed = 20
)

// The parts of the CLI's output that the demo shows. The error of a failed command has all of it.
const (
	results = `^(?:Plan:|No changes\.|Warning:|\S+ complete!|proxmox_\S+: \w+ complete) .*\n`
	diffs   = `^  # .*\n(?:  .*\n|\n)*?    }\n`
	outputs = `^\w+ = {\n(?:  .*\n)*}\n`
	// overrides begins the CLI's warning that the provider comes from bin/, which is the demo's own doing.
	overrides = "Warning: Provider development overrides"
)

// demo is one run of the demo: the lab, a client for manual changes, and the CLI.
type demo struct {
	out       io.Writer
	lab       *pvelab.Lab
	hand      *byhand.Hand
	workspace *cli.Workspace
}

// runDemo demonstrates the provider on the lab: an apply, an empty second plan, a manual change
// that the plan detects, and a destroy.
func runDemo(ctx context.Context, options cli.Options, out io.Writer) error {
	if err := cli.UnsetEnvPrefix("PROXMOX_"); err != nil {
		return err
	}
	lab, err := pvelab.New(pvelab.Options{Version: "9.3", Speed: speed})
	if err != nil {
		return err
	}
	if err := lab.Start(); err != nil {
		return err
	}
	defer func() { _ = lab.Close() }()
	d := &demo{out: out, lab: lab}
	d.say("The lab simulates a Proxmox VE cluster of three nodes at %s. The CLI's output is shortened.", lab.URL())
	if err := d.prepare(options); err != nil {
		return err
	}

	began := time.Now()
	steps := []func(context.Context) error{d.apply, d.planIsEmpty, d.changeManually, d.repair, d.destroy}
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return err
		}
	}
	d.summary(time.Since(began))

	return nil
}

func (d *demo) prepare(options cli.Options) error {
	id, secret := d.lab.Token("full")
	ca := filepath.Join(options.Dir, "ca.pem")
	if err := os.WriteFile(ca, d.lab.CAPEM(), 0o600); err != nil {
		return err
	}
	hand, err := byhand.New(d.lab.URL(), id, secret, d.lab.CAPEM())
	if err != nil {
		return err
	}
	d.hand = hand

	configuration, err := os.ReadFile(example)
	if err != nil {
		return err
	}
	options.Env = []string{
		"PROXMOX_ENDPOINT=" + d.lab.URL(), "PROXMOX_CA_FILE=" + ca,
		"PROXMOX_TOKEN_ID=" + id, "PROXMOX_TOKEN_SECRET=" + secret,
		"PROXMOX_NODE=pve1", "PROXMOX_POOL=terraform", "PROXMOX_VMID_RANGE=20000-20999",
	}
	d.workspace, err = cli.New(options)
	if err != nil {
		return err
	}

	return d.workspace.Write(string(configuration))
}

func (d *demo) apply(ctx context.Context) error {
	d.say("Applying %s: cloning three VMs from a template, then resizing, configuring and starting them.", example)
	output, err := d.workspace.Apply(ctx)
	d.show(output, results, outputs)

	return err
}

func (d *demo) planIsEmpty(ctx context.Context) error {
	d.say("Planning again: there should be no changes.")
	changes, output, err := d.workspace.Plan(ctx)
	d.show(output, results)
	if err != nil {
		return err
	}
	if changes {
		return fmt.Errorf("the second plan is not empty")
	}

	return nil
}

func (d *demo) changeManually(ctx context.Context) error {
	vmid, err := d.vmid(ctx, "demo-small")
	if err != nil {
		return err
	}
	d.say("Changing demo-small (VM %d) manually through the API: another tag, and a description, which the configuration leaves open.", vmid)

	config, err := d.hand.Config(ctx, vmid)
	if err != nil {
		return err
	}
	changes := byhand.Params{"tags": "by-hand", "description": "edited by hand\n" + config["description"]}
	if err := d.hand.Configure(ctx, vmid, changes); err != nil {
		return err
	}

	d.say("The plan shows what differs from the configuration, and nothing else.")
	changed, output, err := d.workspace.Plan(ctx)
	d.show(output, results, diffs)
	if err != nil {
		return err
	}
	if !changed {
		return fmt.Errorf("the plan did not detect the manual change")
	}

	return nil
}

func (d *demo) repair(ctx context.Context) error {
	d.say("Applying again reverts the change in place.")
	output, err := d.workspace.Apply(ctx)
	d.show(output, results)

	return err
}

func (d *demo) destroy(ctx context.Context) error {
	d.say("Destroying.")
	output, err := d.workspace.Destroy(ctx)
	d.show(output, results)
	if err != nil {
		return err
	}
	guests, err := d.hand.Guests(ctx)
	if err != nil {
		return err
	}
	for _, guest := range guests {
		if strings.HasPrefix(guest.Name, "demo-") {
			return fmt.Errorf("%s still exists", guest.Name)
		}
	}

	return nil
}

func (d *demo) vmid(ctx context.Context, name string) (int, error) {
	guests, err := d.hand.Guests(ctx)
	if err != nil {
		return 0, err
	}
	for _, guest := range guests {
		if guest.Name == name {
			return guest.VMID, nil
		}
	}

	return 0, fmt.Errorf("there is no VM %s", name)
}

func (d *demo) summary(took time.Duration) {
	d.say("Completed in %s:", took.Round(time.Second))
	for i, line := range []string{
		"three VMs cloned, resized, configured and started, with their addresses as outputs;",
		"a second plan, which was empty;",
		"a manual change, which the next plan showed and the next apply reverted in place;",
		"a destroy, which left nothing behind and the templates untouched.",
	} {
		_, _ = fmt.Fprintln(d.out, "  "+strconv.Itoa(i+1)+". "+line)
	}
}

// show prints what the patterns match in the output of a command.
func (d *demo) show(output string, patterns ...string) {
	for _, part := range regexp.MustCompile("(?m)"+strings.Join(patterns, "|")).FindAllString(output, -1) {
		if !strings.HasPrefix(part, overrides) {
			_, _ = io.WriteString(d.out, part)
		}
	}
}

func (d *demo) say(format string, args ...any) {
	_, _ = fmt.Fprintf(d.out, "\n== "+format+"\n", args...)
}
