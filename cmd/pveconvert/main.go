// Command pveconvert rewrites a configuration of bpg/proxmox or Telmate/proxmox for this provider.
// With -check it finds keys inside { } that the provider does not have. It calls no API.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"terraform-provider-proxmox/internal/convert"
	"terraform-provider-proxmox/internal/keycheck"
	"terraform-provider-proxmox/internal/provider"
)

// version is set by the release build.
var version = "dev"

// The exit statuses.
const (
	done     = 0
	leftToDo = 1
	failed   = 2
)

const usage = `Usage: pveconvert [-state FILE] [-opentofu] [-keep-snippets] [-write] DIR
       pveconvert -check DIR...

Converts the root module in DIR and its local modules from bpg/proxmox or Telmate/proxmox.
The exit status is 0 if nothing is left to do by hand, 1 if something is, and 2 after an error.

`

func main() {
	os.Exit(run(context.Background(), os.Args[1:], os.Stdin, os.Stdout, os.Stderr))
}

// command is a parsed command line.
type command struct {
	dirs                                          []string
	state                                         string
	write, check, openTofu, keepSnippets, version bool
}

func parse(args []string, messages io.Writer) (command, error) {
	var c command
	flags := flag.NewFlagSet("pveconvert", flag.ContinueOnError)
	flags.SetOutput(messages)
	flags.Usage = func() {
		_, _ = io.WriteString(messages, usage)
		flags.PrintDefaults()
	}
	flags.StringVar(&c.state, "state", "", "read the output of \"terraform state pull\" from `FILE`, or from standard input for -")
	flags.BoolVar(&c.write, "write", false, "change the files instead of printing a diff")
	flags.BoolVar(&c.check, "check", false, "convert nothing; report keys inside { } that the provider does not have")
	flags.BoolVar(&c.openTofu, "opentofu", false, "write the blocks that OpenTofu needs; its state or lock file implies this")
	flags.BoolVar(&c.keepSnippets, "keep-snippets", false, "leave cloud-init snippets with bpg, instead of turning them into seeds")
	flags.BoolVar(&c.version, "version", false, "print the version")
	for len(args) > 0 { // Flags may follow the directory.
		if err := flags.Parse(args); err != nil {
			return c, err
		}
		if args = flags.Args(); len(args) > 0 {
			c.dirs, args = append(c.dirs, args[0]), args[1:]
		}
	}
	switch {
	case c.version:
	case c.check && (c.write || c.state != ""):
		return c, errors.New("-check takes neither -write nor -state")
	case len(c.dirs) == 0 || len(c.dirs) > 1 && !c.check:
		flags.Usage()
		return c, errors.New("name the directory of one root module")
	}
	return c, nil
}

// run executes a command line, and returns the exit status.
func run(ctx context.Context, args []string, in io.Reader, out, messages io.Writer) int {
	c, err := parse(args, messages)
	var findings []convert.Finding
	if err == nil {
		findings, err = c.execute(ctx, in, out, messages)
	}
	switch {
	case errors.Is(err, flag.ErrHelp):
	case err != nil:
		_, _ = fmt.Fprintln(messages, "pveconvert:", err)
		return failed
	case countManual(findings) > 0:
		return leftToDo
	}
	return done
}

func (c command) execute(ctx context.Context, in io.Reader, out, messages io.Writer) ([]convert.Finding, error) {
	if c.version {
		_, err := fmt.Fprintln(out, "pveconvert", version)
		return nil, err
	}
	schema, err := keycheck.ReadSchema(ctx, provider.Serve(ctx, version))
	if err != nil {
		return nil, fmt.Errorf("reading the provider's schema: %w", err)
	}
	_, source, _ := strings.Cut(provider.Address, "/")
	options := convert.Options{Source: source, Schema: schema, OpenTofu: c.openTofu, KeepSnippets: c.keepSnippets}
	if c.check {
		return check(c.dirs, convert.CheckOptions(source, schema), out)
	}
	switch c.state {
	case "":
	case "-":
		options.State, err = io.ReadAll(in)
	default:
		options.State, err = os.ReadFile(c.state)
	}
	if err != nil {
		return nil, fmt.Errorf("reading the state: %w", err)
	}
	result, err := convert.Convert(c.dirs[0], options)
	if err != nil {
		return nil, err
	}
	verb := "would change (use -write)"
	if c.write {
		verb, err = "changed", result.Write()
	} else {
		_, err = io.WriteString(out, result.Diff())
	}
	if err != nil {
		return nil, err
	}
	writeReport(messages, result.Findings)
	_, _ = fmt.Fprintf(messages, "Resources converted: %d. Files %s: %d. Left to do by hand: %d.\n", result.Converted, verb, len(result.Files()), countManual(result.Findings))
	return result.Findings, nil
}

func check(dirs []string, options keycheck.Options, out io.Writer) ([]convert.Finding, error) {
	var all []convert.Finding
	for _, dir := range dirs {
		findings, err := keycheck.Check(dir, options)
		if err != nil {
			return nil, err
		}
		for _, each := range findings {
			finding := convert.Finding{File: filepath.Join(dir, each.File), Line: each.Line, Level: convert.ToDoIf(each.Kind != keycheck.Unread), Message: each.Message}
			_, _ = fmt.Fprintln(out, finding)
			all = append(all, finding)
		}
	}
	return all, nil
}

func countManual(findings []convert.Finding) int {
	n := 0
	for _, finding := range findings {
		if finding.Level == convert.ToDo {
			n++
		}
	}
	return n
}
