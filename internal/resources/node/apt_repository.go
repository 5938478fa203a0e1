package node

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/rows"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

var aptRepository = objects.Kind{
	Name: "apt_repository", Noun: "package repository", ID: "{node}/{handle}",
	Doc: "Enables or disables one of the standard Proxmox APT repositories on a node.\n\nProxmox VE cannot remove a repository, so destroying the resource disables it. " +
		"The resource installs no packages.",
	List: repositoriesPath, Item: repositoriesPath, Scopes: map[string]string{"node": "node"}, Check: checkRepository,
	Calls: &objects.Calls{AlwaysExists: true, Read: readRepositories, Write: writeRepository, Delete: deleteRepository},
	Settings: settings.Group{Settings: []settings.Setting{
		rows.NodeSetting,
		{
			Name: "handle", Key: "handle", Place: settings.Whole{}, Source: settings.Required, Fixed: true,
			Form: settings.Text{Validators: []validator.String{stringvalidator.LengthAtLeast(1)}},
			Doc:  "The repository's handle: `enterprise` (needs a subscription), `no-subscription`, `test`, or one for Ceph, such as `ceph-squid-no-subscription`.",
		},
		{
			Name: "enabled", Key: "enabled", Place: settings.Whole{}, Form: settings.Boolean{}, Absent: types.BoolValue(true),
			Doc: "Whether the repository is enabled.",
		},
	}},
}

const repositoriesPath = "/nodes/{node}/apt/repositories"

// sources are a node's package sources.
type sources struct {
	digest string
	// standard maps the handles of PVE's standard repositories to whether they are enabled.
	standard map[string]bool
	files    []sourcesFile
}

type sourcesFile struct {
	Path         string `json:"path"`
	Repositories []struct {
		Types      []string `json:"Types"`
		Suites     []string `json:"Suites"`
		URIs       []string `json:"URIs"`
		Components []string `json:"Components"`
		Enabled    any      `json:"Enabled"`
	} `json:"repositories"`
}

func readSources(ctx context.Context, client *proxmox.Client, node string, isCached bool) (sources, error) {
	response, err := objects.Read(ctx, client, repositoriesPath, map[string]string{"node": node}, nil, isCached)
	if err != nil || len(response) != 1 {
		return sources{}, err
	}
	found := sources{digest: response[0]["digest"], standard: map[string]bool{}}
	for line := range strings.Lines(response[0]["standard-repos"]) {
		var each struct {
			Handle string `json:"handle"`
			Status any    `json:"status"`
		}
		if err := json.Unmarshal([]byte(line), &each); err != nil {
			return found, fmt.Errorf("cannot parse the package repositories of node %s: %w", node, err)
		}
		found.standard[each.Handle] = isOn(each.Status)
	}
	for line := range strings.Lines(response[0]["files"]) {
		var file sourcesFile
		if err := json.Unmarshal([]byte(line), &file); err != nil {
			return found, fmt.Errorf("cannot parse the package repositories of node %s: %w", node, err)
		}
		found.files = append(found.files, file)
	}
	return found, nil
}

// isOn parses a flag, which PVE returns as a number or a boolean.
func isOn(flag any) bool { return flag == true || flag == float64(1) }

func readRepositories(ctx context.Context, client *proxmox.Client, names map[string]string, refresh bool) ([]proxmox.Object, error) {
	found, err := readSources(ctx, client, names["node"], refresh)
	var all []proxmox.Object
	for handle, on := range found.standard {
		all = append(all, proxmox.Object{"node": names["node"], "handle": handle, "enabled": settings.Boolean{}.Print(types.BoolValue(on))})
	}
	return all, err
}

func writeRepository(ctx context.Context, client *proxmox.Client, plan settings.Document, _ proxmox.Object, _ url.Values) error {
	on := settings.IsNull(plan.Values["enabled"]) || settings.IsTrue(plan.Values["enabled"])
	return switchRepository(ctx, client, plan.Text("node"), plan.Text("handle"), on)
}

func deleteRepository(ctx context.Context, client *proxmox.Client, state settings.Document) error {
	return switchRepository(ctx, client, state.Text("node"), state.Text("handle"), false)
}

// switchRepository enables or disables a repository, and reads the sources again after each request
// until that is done. Another resource may change the node's other repositories meanwhile.
func switchRepository(ctx context.Context, client *proxmox.Client, node, handle string, on bool) error {
	names := map[string]string{"node": node}
	version, err := client.Cluster.Version(ctx)
	if err != nil {
		return err
	}
	return client.Retry(ctx, func() (again bool, err error) {
		found, err := readSources(ctx, client, node, false)
		if err != nil {
			return false, err
		}
		is, known := found.standard[handle]
		if !known {
			return false, fmt.Errorf("node %s has no package repository %q", node, handle)
		}
		if is == on {
			return false, nil
		}
		method, params := http.MethodPut, url.Values{"handle": {handle}}
		if !on {
			method, params = http.MethodPost, found.disableParams(handle, debianSuites[version.Major])
		}
		if params == nil {
			return false, fmt.Errorf("cannot tell which APT source of node %s enables the package repository %q: disable it under Updates > Repositories of the node", node, handle)
		}
		params.Set("digest", found.digest)
		_, err = client.Objects.Change(ctx, method, repositoriesPath, names, params)
		return err == nil || apierrors.IsDigestMismatch(err) || apierrors.IsLostResponse(err), err
	})
}

// debianSuites maps each major version of PVE to its Debian release.
var debianSuites = map[int]string{8: "bookworm", 9: "trixie"}

// disableParams returns the parameters that disable an enabled entry of a repository. PVE recognizes an
// entry by its type, suite, component and URI. If PVE reports the repository as enabled and no
// entry has Proxmox's URI, the entry is a mirror signed by Proxmox.
func (s sources) disableParams(handle, suite string) url.Values {
	product, components, channel := "/pve", []string{"pve-" + handle, "pve" + handle}, handle
	if parts := strings.SplitN(handle, "-", 3); parts[0] == "ceph" && len(parts) == 3 {
		product, components, channel = "/ceph-"+parts[1], []string{parts[2]}, parts[2]
	}
	root := "http://download.proxmox.com/debian"
	if channel == "enterprise" {
		root = "https://enterprise.proxmox.com/debian"
	}
	var mirrors []url.Values
	for _, file := range s.files {
		for i, each := range file.Repositories {
			hasComponent := slices.ContainsFunc(each.Components, func(component string) bool { return slices.Contains(components, component) })
			hasSuite := suite == "" || slices.Contains(each.Suites, suite)
			matches := hasComponent && slices.Contains(each.Types, "deb") && hasSuite
			if !isOn(each.Enabled) || !matches {
				continue
			}
			off := url.Values{"path": {file.Path}, "index": {strconv.Itoa(i)}, "enabled": {"0"}}
			for _, uri := range each.URIs {
				uri = strings.TrimRight(uri, "/")
				switch {
				case uri == root+product, uri == root && product == "/pve":
					return off
				case product == "/pve", strings.HasSuffix(uri, product):
					mirrors = append(mirrors, off)
				}
			}
		}
	}
	if len(mirrors) != 1 {
		return nil
	}
	return mirrors[0]
}

// checkRepository rejects a handle that the node does not have.
func checkRepository(ctx context.Context, c *objects.Change) {
	node, handle := c.Plan.Text("node"), c.Plan.Text("handle")
	isInState := node == c.State.Text("node") && handle == c.State.Text("handle")
	if node == "" || handle == "" || isInState {
		return
	}
	found, err := readSources(ctx, c.Client, node, true)
	if _, known := found.standard[handle]; err == nil && !known {
		c.Diags.AddAttributeError(path.Root("handle"), "Unknown package repository",
			fmt.Sprintf("Node %s has no package repository %q. Use one of: %s.", node, handle, strings.Join(slices.Sorted(maps.Keys(found.standard)), ", ")))
	}
}
