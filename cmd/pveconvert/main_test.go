package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/convert/mapping"
	"terraform-provider-proxmox/internal/keycheck"
	"terraform-provider-proxmox/internal/provider"
)

func dirWith(t *testing.T, text string) string {
	t.Helper()
	dir := t.TempDir()
	acctest.Must(t, os.WriteFile(filepath.Join(dir, "main.tf"), []byte(text), 0o600))
	return dir
}

func TestCommandLine(t *testing.T) {
	t.Parallel()
	const vm = "resource \"proxmox_vm_qemu\" \"a\" {\n vmid = 100\n"
	for _, c := range []struct {
		text, args, in, want string
		status               int
		changes              bool
	}{
		{text: vm + " name = \"a\"\n}", args: "DIR", want: `+resource "proxmox_vm" "a" {`},
		{text: vm + " name = \"a\"\n}", args: "DIR -write", want: "Resources converted: 1.", changes: true},
		{text: vm + "}", args: "-write DIR", want: "main.tf:1: to do: proxmox_vm requires name", status: leftToDo, changes: true},
		{text: vm, args: "-write DIR", want: "main.tf:1: Unclosed configuration block", status: failed},
		{text: vm + "}", args: "-write -state - DIR", in: `{"format_version": "1.0"}`, want: "terraform state pull", status: failed},
		{text: vm + "}", args: "-state DIR/none DIR", want: "reading the state", status: failed},
		{args: "", want: "Usage", status: failed},
		{args: "-check -write DIR", want: "neither", status: failed},
		{args: "-h", want: "-opentofu"},
		{args: "-version", want: "pveconvert dev"},
	} {
		dir := dirWith(t, c.text)
		var out bytes.Buffer
		status := run(t.Context(), strings.Fields(strings.ReplaceAll(c.args, "DIR", dir)), strings.NewReader(c.in), &out, &out)
		after, _ := os.ReadFile(filepath.Join(dir, "main.tf"))
		if status != c.status || !strings.Contains(out.String(), c.want) || (string(after) != c.text) != c.changes {
			t.Errorf("pveconvert %s: status %d, want %d and %q:\n%s\n%s", c.args, status, c.status, c.want, &out, after)
		}
	}
}

func TestReportStartsWithToDosAndRepeatsNoSentence(t *testing.T) {
	t.Parallel()
	const guest = "resource \"proxmox_lxc\" \"%s\" {\n vmid = %d\n force = true\n unprivileged = true\n %s = \"x\"\n %s = 1\n}\n"
	dir := dirWith(t, fmt.Sprintf(guest, "a", 100, "password", "novel")+fmt.Sprintf(guest, "b", 101, "ssh_public_keys", "other"))
	var out, report bytes.Buffer
	status := run(t.Context(), []string{dir}, nil, &out, &report)
	sections := regexp.MustCompile(`^To do by hand:\nmain.tf:6: to do: novel has no .*\n  also at main.tf:13 \(other\)\n\n` +
		`.*differently:\n` +
		`main.tf:1: differs: a change of password no longer .*\n  also at main.tf:8 \(ssh_public_keys\)\n(.+\n)+\nRoutine notes:\n`)
	if status != leftToDo || !sections.Match(report.Bytes()) || strings.Count(report.String(), "is now started") != 1 {
		t.Errorf("status %d:\n%s", status, &report)
	}
}

func TestCheck(t *testing.T) {
	t.Parallel()
	dir := dirWith(t, `variable "nics" { type = map(object({ bridge = string, macaddr = optional(string) })) }
variable "open" { default = { a = { cpu = { corse = 2 } } } }
locals {
  ssh = { direction = "in", action = "ACCEPT", proto = "tcp" }
}
resource "proxmox_vm" "a" {
  for_each = var.open
  cpu      = each.value.cpu
  memory   = true ? { dedicated = 1 } : null
  network  = var.nics
  disks    = merge({ for i in [1] : "scsi${i}" => { datastore_id = "x" } }, { scsi9 = { size_gib = 1, limits = { iops = 1, zzz = 1 } } })
}
resource "proxmox_firewall" "a" {
  rules = concat([local.ssh], flatten([for a in [1] : [for rule in [{ dport = 1 }] : merge(rule, { (a) = 1 })]]))
}
provider "proxmox" { vmid_range = { first = 100, lats = 200 } }
resource "other_vm" "a" { cpu = { corse = 2 } }
`)
	var out bytes.Buffer
	status := run(t.Context(), []string{"-check", dir}, nil, &out, &out)
	want := [][]string{
		{":1:", "network", "macaddr", "mac_address"},
		{":2:", "corse", "did you mean cores?"},
		{":4:", "proto", "protocol"},
		{":9:", "dedicated", "mib"},
		{":11:", "datastore_id", "storage"},
		{":11:", "zzz", "it has iops"},
		{":14:", "dport", "destination_port"},
		{":16:", "lats", "last"},
	}
	lines := strings.Split(strings.TrimSpace(out.String()), "\n")
	if status != leftToDo || len(lines) != len(want) {
		t.Fatalf("status %d, want %d and %d lines:\n%s", status, leftToDo, len(want), &out)
	}
	for i, words := range want {
		acctest.OutputContains(t, lines[i], words...)
	}
}

// TestCheckAcceptsTheExamples guards against false alarms.
func TestCheckAcceptsTheExamples(t *testing.T) {
	t.Parallel()
	dirs, err := filepath.Glob("../../examples/resources/*")
	acctest.Must(t, err)
	var out bytes.Buffer
	if status := run(t.Context(), append([]string{"-check"}, dirs...), nil, &out, &out); status != done {
		t.Errorf("status %d:\n%s", status, &out)
	}
}

// TestMappingNamesAttributes checks every target of the mapping table against the provider's schema.
func TestMappingNamesAttributes(t *testing.T) {
	t.Parallel()
	schema, err := keycheck.ReadSchema(t.Context(), provider.Serve(t.Context(), "test"))
	acctest.Must(t, err)
	for _, old := range mapping.Providers {
		checkRows(t, old.Source, old.Config, keycheck.Attribute{Nested: schema["provider.proxmox"]})
		for _, typ := range append([]mapping.Type{mapping.Template, mapping.PoolStorage}, old.Types...) {
			kind, to := "resource.", typ.To
			switch typ.Role {
			case mapping.Data:
				kind = "data."
			case mapping.GuestPart:
				to = "proxmox_vm"
			default:
			}
			whole := keycheck.Attribute{Nested: schema[kind+to]}
			if typ.Stays == "" && whole.Nested == nil {
				t.Errorf("%s: there is no %s", typ.From, kind+to)
			}
			checkRows(t, typ.From, typ.Rows, whole)
			for _, read := range typ.Reads {
				for _, path := range readPath.FindAllStringSubmatch(string(read.To), -1) {
					descend(t, typ.From, whole, path[1])
				}
			}
		}
	}
}

var readPath = regexp.MustCompile(`\$\.([a-z0-9_.]+)`)

func checkRows(t *testing.T, typ string, rows []mapping.Row, parent keycheck.Attribute) {
	t.Helper()
	for _, row := range rows {
		target := descend(t, typ, parent, row.To)
		target.Collection = target.Collection && row.Shape == mapping.Single
		checkRows(t, typ, row.Rows, target)
	}
}

func descend(t *testing.T, typ string, at keycheck.Attribute, path string) keycheck.Attribute {
	t.Helper()
	for name := range strings.SplitSeq(path, ".") {
		inner, known := at.Nested[name]
		switch {
		case name == "" || name[0] == '{':
		case at.Collection:
			at.Collection = false
		case !known || inner.Decoy != "":
			t.Errorf("%s: %s names no attribute", typ, path)
		default:
			at = inner
		}
	}
	return at
}
