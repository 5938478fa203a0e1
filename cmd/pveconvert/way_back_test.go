package main

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/child"
	"terraform-provider-proxmox/internal/acctest/tier"
)

func TestWayBackRestoresModulesOutsideTheRoot(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	guide, err := os.ReadFile("../../templates/guides/switching.md")
	acctest.Must(t, err)
	dir := t.TempDir()
	for name, text := range map[string]string{
		"m": "resource \"proxmox_virtual_environment_vm\" \"v\" {\n name = \"v\"\n vm_id = 330\n}\n", "live": `module "m" { source = "../m" }`,
	} {
		acctest.Must(t, os.Mkdir(filepath.Join(dir, name), 0o700))
		acctest.Must(t, os.WriteFile(filepath.Join(dir, name, "main.tf"), []byte(text), 0o600))
	}
	git(t, dir, "init")
	git(t, dir, "add", ".")
	git(t, dir, "commit", "-m", "Before the switch")
	changes := func() string {
		status, err := child.Command(t, "git", "-C", dir, "status", "--short").Output()
		acctest.Must(t, err)
		return string(status)
	}
	var out bytes.Buffer
	if run(t.Context(), []string{"-write", filepath.Join(dir, "live")}, nil, &out, &out); !strings.Contains(changes(), "m/main.tf") {
		t.Fatalf("the module was not converted:\n%s", &out)
	}
	stash := regexp.MustCompile(`(?m)^git (stash .*)$`).FindSubmatch(guide)[1]
	git(t, filepath.Join(dir, "live"), strings.Fields(strings.ReplaceAll(string(stash), `"`, ""))...)
	if left := changes(); left != "" {
		t.Errorf("the way back leaves:\n%s", left)
	}
}
