// Package tree_test enforces the rules of the source tree.
package tree_test

import (
	"bufio"
	"bytes"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/checkout"
	"terraform-provider-proxmox/internal/provider"
)

// arrows lists, for each layer, the layers that its code may import. A layer is a directory of
// internal/. "main" is the plugin's own package, "pveconvert" the converter's and "cmd" the lab's. A layer that may
// import the client may also import besideClient, but not wire, whose calls do not check ownership.
// Every layer but the lab may import textfile, runfacts and lazyregexp.
var arrows = map[string][]string{
	"main":        {"provider"},
	"cmd":         {"pvelab", "scripts"},
	"pveconvert":  {"convert", "keycheck", "provider"},
	"convert":     {"renames", "keycheck", "server", "seed", "functions"},
	"renames":     {},
	"keycheck":    {"server"},
	"storm":       {"acctest", "pvelab"},
	"history":     {},
	"mutants":     {},
	"contract":    {},
	"seeds":       {},
	"lifecycles":  {},
	"arm":         {},
	"destroying":  {},
	"together":    {},
	"scans":       {},
	"remedies":    {},
	"generated":   {},
	"recovery":    {},
	"states":      {},
	"porting":     {},
	"proxies":     {},
	"overload":    {},
	"sweep":       {},
	"tree":        {},
	"manual":      {},
	"quiet":       {},
	"functions":   {},
	"provider":    {"keycheck", "renames", "resources", "datasources", "actions", "functions", "server", "engine", "tfbase", "rolling", "lifecycle", "fencing", "failover", "privileges", "proxmox"},
	"resources":   {"engine", "tfbase", "rolling", "lifecycle", "fencing", "failover", "predict", "privileges", "proxmox", "seed"},
	"datasources": {"engine", "tfbase", "lifecycle", "fencing", "failover", "predict", "privileges", "proxmox"},
	"actions":     {"engine", "tfbase", "lifecycle", "fencing", "privileges", "proxmox"},
	"server":      {"engine", "tfbase", "codec"},
	"engine":      {"tfbase", "rolling", "lifecycle", "fencing", "failover", "predict", "privileges", "proxmox", "seed"},
	"tfbase":      {"lifecycle", "fencing", "failover", "privileges", "proxmox"},
	"lifecycle":   {"privileges", "proxmox"},
	"rolling":     {"lifecycle", "proxmox"},
	"fencing":     {"failover", "privileges", "proxmox"},
	"failover":    {"predict", "proxmox"},
	"predict":     {"codec", "guestconfig"},
	"privileges":  {"proxmox"},
	"proxmox":     {"wire", "vmids", "sharedread"},
	"vmids":       {"sharedread", "apierrors", "records"},
	"sharedread":  {"wire", "apierrors"},
	"guestconfig": {"codec", "records"},
	"gueststate":  {"guestconfig"},
	"records":     {"codec"},
	"limiter":     {"wire", "apierrors"},
	"wire":        {"apierrors", "codec"},
	"apierrors":   {"codec"},
	"codec":       {},
	"pvetest":     {"acctest", "pvelab"},
	"seed":        {},
	"releases":    {},
	"textfile":    {},
	"runfacts":    {},
	"lazyregexp":  {},
	"pvelab":      {"scripts"},
	"scripts":     {},
	"acctest":     {"provider", "server", "engine", "tfbase", "predict", "privileges", "proxmox", "pvetest", "pvelab", "scripts"},
	"bench":       {"acctest", "pvelab", "lifecycle", "proxmox"},
	"live":        {"acctest", "pvelab"},
	"upstream":    {"convert", "pvelab"},
	"docgen":      {"provider", "server", "resources", "engine", "tfbase", "privileges", "proxmox"},
}

// besideClient are the parts of the client that its users may import too.
var besideClient = []string{"apierrors", "codec", "records", "guestconfig", "gueststate", "limiter"}

// withoutTerraform are the layers that must not depend on Terraform.
var withoutTerraform = []string{"lifecycle", "failover", "predict", "rolling", "fencing", "privileges", "proxmox", "vmids", "sharedread", "wire", "apierrors", "codec", "records", "guestconfig", "gueststate", "limiter", "seed", "textfile", "runfacts", "lazyregexp", "pvelab", "cmd"}

// strictInTests are the layers whose tests must obey the arrows too. If the lab's tests used the
// client, both could share a mistake.
var strictInTests = []string{"pvelab", "cmd"}

func TestImportArrows(t *testing.T) {
	t.Parallel()

	for _, file := range goFiles(t) {
		layer := layerOf(path.Dir(file))
		allowed, known := arrows[layer]
		if !known {
			t.Errorf("%s: internal/%s has no import rules: add it to arrows", file, layer)
			continue
		}
		if strings.HasSuffix(file, "_test.go") && !slices.Contains(strictInTests, layer) {
			continue
		}
		for _, imported := range imports(t, file) {
			checkImport(t, file, layer, imported, allowed)
		}
	}
}

func checkImport(t *testing.T, file, layer, imported string, allowed []string) {
	t.Helper()

	if strings.HasPrefix(imported, "github.com/hashicorp/") && slices.Contains(withoutTerraform, layer) {
		t.Errorf("%s imports %s: %s must not depend on Terraform", file, imported, layer)
	}
	inside, ours := strings.CutPrefix(imported, checkout.Module+"/")
	if !ours {
		return
	}
	target := layerOf(inside)
	if slices.Contains(besideClient, target) && (layer == "proxmox" || layer == "pvetest" || slices.Contains(allowed, "proxmox")) {
		return
	}
	if (target == "textfile" || target == "runfacts" || target == "lazyregexp") && !slices.Contains(strictInTests, layer) {
		return
	}
	if target != layer && !slices.Contains(allowed, target) {
		t.Errorf("%s imports %s: %s may import only %v", file, imported, layer, allowed)
	}
	if layer == "resources" && target == layer && kindOf(inside) != kindOf(path.Dir(file)) {
		t.Errorf("%s imports %s: code that resources share belongs in engine or tfbase", file, imported)
	}
}

// TestSourceAddress checks every configuration shown to users against provider.Address.
func TestSourceAddress(t *testing.T) {
	t.Parallel()

	_, want, _ := strings.Cut(provider.Address, "/")
	seen := 0
	for _, file := range checkout.FilesMatching(t, regexp.MustCompile(`\.(tf|md|tmpl|go)$`)) {
		lines := bufio.NewScanner(bytes.NewReader(checkout.Read(t, file)))
		for lines.Scan() {
			match := sourceAddress.FindStringSubmatch(lines.Text())
			if match == nil {
				continue
			}
			seen++
			// The converter and its guide also name the providers being switched from.
			if match[1] != want && path.Base(file) != "switching.md" && !strings.Contains(path.Dir(file), "convert") {
				t.Errorf("%s: source %q, but the provider is %q", file, match[1], want)
			}
		}
	}
	if seen == 0 {
		t.Error("no file shows the provider's source: this test looks in the wrong place")
	}
}

// TestPathsAreBuiltInOnePlace checks that the client builds paths in only one place, which validates
// them, so that a crafted name cannot redirect a call.
func TestPathsAreBuiltInOnePlace(t *testing.T) {
	t.Parallel()

	seen := map[string]bool{}
	for _, file := range goFiles(t) {
		if !strings.HasPrefix(file, "internal/proxmox/") || strings.HasSuffix(file, "_test.go") {
			continue
		}
		source := checkout.Read(t, file)
		for text, place := range map[string]string{`Route{`: "route.go", `http.NewRequest`: "client.go", `apiPrefix +`: "client.go"} {
			if !bytes.Contains(source, []byte(text)) {
				continue
			}
			seen[text] = true
			if path.Base(file) != place {
				t.Errorf("%s has %q: only %s may, so that At() validates every path", file, text, place)
			}
		}
	}
	if len(seen) != 3 {
		t.Errorf("found only %v, want 3 path-building patterns: update this test's patterns", seen)
	}
}

// TestOnlyNotesUseTheTemporaryDirectory checks that the provider keeps no other facts in local files.
// An image is unpacked into a file that is deleted with its upload.
func TestOnlyNotesUseTheTemporaryDirectory(t *testing.T) {
	t.Parallel()

	tools := []string{"acctest", "live", "bench", "cmd", "convert"}
	temporary := regexp.MustCompile(`os\.(TempDir|MkdirTemp|CreateTemp)\(`)
	var users []string
	for _, file := range goFiles(t) {
		inPlugin := !strings.HasSuffix(file, "_test.go") && !slices.Contains(tools, layerOf(path.Dir(file)))
		if inPlugin && temporary.Match(checkout.Read(t, file)) {
			users = append(users, file)
		}
	}
	const image = "internal/resources/image/imagefile/temporary_"
	if want := []string{image + "other.go", image + "windows.go", "internal/runfacts/notes/notes.go"}; !slices.Equal(users, want) {
		t.Errorf("%v use the temporary directory, want only %v: declare a kind of note", users, want)
	}
}

// TestActionsArePinned checks that workflows pin actions to commits, because a tag can be moved.
// A path in this repository needs no pin.
func TestActionsArePinned(t *testing.T) {
	t.Parallel()

	workflows, err := fs.Glob(os.DirFS(checkout.Root), ".github/workflows/*.yml")
	if err != nil || len(workflows) == 0 {
		t.Fatalf("there are no workflows (%v): this test looks in the wrong place", err)
	}
	used, pinned := regexp.MustCompile(`uses: [^.\s]\S*`), regexp.MustCompile(`@[0-9a-f]{40}$`)
	for _, file := range workflows {
		for _, action := range used.FindAll(checkout.Read(t, file), -1) {
			if !pinned.Match(action) {
				t.Errorf("%s %s: pin the action to a commit", file, action)
			}
		}
	}
}

var sourceAddress = regexp.MustCompile(`source\s*=\s*"([^"]*/proxmox)"`)

// layerOf returns the layer of a directory relative to the module root. The client's subdirectories
// and the suites are separate layers.
func layerOf(dir string) string {
	parts := strings.Split(dir, "/")
	switch {
	case dir == ".":
		return "main"
	case dir == "cmd/pveconvert":
		return "pveconvert"
	case dir == "internal/convert/renames": // The provider uses it too.
		return "renames"
	case parts[0] == "internal" && len(parts) > 2 && (parts[1] == "proxmox" || parts[1] == "suites"):
		return parts[2]
	case parts[0] == "internal" && len(parts) > 1:
		return parts[1]
	default:
		return parts[0]
	}
}

// kindOf returns the directory of a resource, such as internal/resources/vm.
func kindOf(dir string) string {
	parts := strings.Split(dir, "/")
	return path.Join(parts[:min(3, len(parts))]...)
}

func goFiles(t *testing.T) []string {
	t.Helper()
	return checkout.FilesMatching(t, regexp.MustCompile(`\.go$`))
}

func imports(t *testing.T, file string) []string {
	t.Helper()

	parsed, err := parser.ParseFile(token.NewFileSet(), filepath.Join(checkout.Root, file), nil, parser.ImportsOnly)
	if err != nil {
		t.Fatal(err)
	}
	var paths []string
	for _, spec := range parsed.Imports {
		imported, err := strconv.Unquote(spec.Path.Value)
		if err != nil {
			t.Fatal(err)
		}
		paths = append(paths, imported)
	}
	return paths
}
