package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// subcategories group the pages in the registry's navigation. The patterns match names without
// "proxmox_", and the first match wins.
var subcategories = []struct{ name, pattern string }{
	{"Virtual machines and containers", `vm|container|template|guests|guest_.*|migrate|(vm|container)_power`},
	{"Storage and images", `storage|ceph_.*|zfs_pool|volume|image|seed_iso`},
	{"Backups and snapshots", `backups?|backup_jobs?|snapshot|rollback`},
	{"High availability and fencing", `ha|ha_.*|failover|replication.*|fence.*`},
	{"Network and firewall", `network_.*|node_network|sdn_.*|firewall.*`},
	{"Access control", `acl|groups?|pools?|pool_storage|pool_vnet|realm|realm_sync|roles?|users?|user_token|ticket`},
	{"Certificates", `certificate|acme_.*`},
	{"Notifications and metrics", `notification_.*|metric_servers?`},
	{"Cluster and nodes", `connection|cluster_options|cpu_model|nodes?|node_settings|apt_repository|.*_mappings?|pci_devices`},
}

func subcategoryOf(name string) (string, error) {
	for _, each := range subcategories {
		if regexp.MustCompile(`^proxmox_(` + each.pattern + `)$`).MatchString(name) {
			return each.name, nil
		}
	}
	return "", fmt.Errorf("%s has no subcategory: add it to internal/docgen/sections.go", name)
}

// exampleTitle matches the comment that starts a titled part of an example file. The file remains
// one valid configuration.
var exampleTitle = regexp.MustCompile(`(?m)^# Example: (.*)\n`)

// examplesIn renders each example in a directory, except import examples. The file that
// tfplugindocs expects, such as resource.tf, comes first.
func examplesIn(dir, first string) ([]string, error) {
	files, err := filepath.Glob(filepath.Join(dir, "*.tf"))
	if err != nil {
		return nil, err
	}
	files = slices.DeleteFunc(files, func(file string) bool {
		return filepath.Base(file) == first || strings.HasPrefix(filepath.Base(file), "import-")
	})
	var examples []string
	for _, file := range append([]string{filepath.Join(dir, first)}, files...) {
		source, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		titles := exampleTitle.FindAllStringSubmatch(string(source), -1)
		for i, code := range exampleTitle.Split(string(source), -1) {
			heading := ""
			if i > 0 {
				heading = "### " + titles[i-1][1] + "\n\n"
			}
			code = strings.TrimSpace(code)
			if code != "" {
				examples = append(examples, heading+"```terraform\n"+code+"\n```")
			}
		}
	}
	if len(examples) == 0 {
		return nil, fmt.Errorf("%s contains no example", dir)
	}
	return examples, nil
}

// verbatim quotes text as a template action, because examples contain braces such as {{guestname}}.
func verbatim(text string) string { return "{{ " + strconv.Quote(text) + " }}" }
