package tree_test

import (
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/checkout"
)

// localAccess has the ways to reach beyond the protocol and the API, with the packages of the provider that use each. Most are
// imports. Those of net, net/http and textfile also serve for constants and parsing, so there the call counts.
var localAccess = map[string][]string{
	`"(os|io/ioutil)"\n`:                 {".", "keycheck", "keycheck/hclinput", "provider", "resources/access", "resources/image", "resources/image/imagefile", "runfacts/notes", "textfile"},
	`"(os/\w+|plugin)"\n`:                nil,
	`"(syscall|golang.org/x/sys/\w+)"\n`: {"resources/image/imagefile", "runfacts/notes"},
	`"github.com/shirou/gopsutil/`:       {"provider"},
	`/internal/keycheck(/hclinput)?"`:    {"keycheck", "provider"},
	`/internal/runfacts/notes"`: {
		"engine/guestnet", "lifecycle/volumes", "provider", "proxmox", "proxmox/wire", "resources/firewall", "resources/guestcommand", "runfacts", "server/claims",
		"server/inplace", "server/repeats",
	},
	`\btextfile\.Read\(`: {"provider", "proxmox/wire", "resources/access"},
	`\b(net\.(Dial|Listen|Lookup)|http\.(Client\{|Transport\{|Default|Get\(|Post\(|Head\())`: {"proxmox", "proxmox/wire", "resources/image/download", "rolling"},
}

func TestLocalAccessStaysInItsPackages(t *testing.T) {
	t.Parallel()

	files := slices.DeleteFunc(pluginFiles(t), func(file string) bool {
		return slices.Contains([]string{"convert", "pveconvert", "scripts"}, layerOf(path.Dir(file)))
	})
	for pattern, allowed := range localAccess {
		access, users := regexp.MustCompile(pattern), map[string]bool{}
		for _, file := range files {
			if access.Match(checkout.Read(t, file)) {
				users[strings.TrimPrefix(path.Dir(file), "internal/")] = true
			}
		}
		if found := slices.Sorted(maps.Keys(users)); !slices.Equal(found, allowed) {
			t.Errorf("%s is in %v, want %v: avoid it, or describe it in templates/guides/local-access.md and list it here", pattern, found, allowed)
		}
	}
}
