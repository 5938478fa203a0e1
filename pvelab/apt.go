package pvelab

import (
	"fmt"
)

// aptRepository is one of a node's package sources.
type aptRepository struct {
	path, component, uri string
	enabled              bool
}

// aptStandard returns the standard repositories, which PVE identifies by handle.
func (l *Lab) aptStandard() []map[string]string {
	const enterprise, download = "https://enterprise.proxmox.com/debian/", "http://download.proxmox.com/debian/"
	var out []map[string]string
	for _, channel := range []string{"enterprise", "no-subscription", "test"} {
		domain, file := download, "proxmox"
		if channel == "enterprise" {
			domain, file = enterprise, "pve-enterprise"
		}
		component := "pve-" + channel
		if channel == "test" && !l.has(haRules) {
			component = "pvetest"
		}
		out = append(out, map[string]string{"handle": channel, "name": channel, "uri": domain + "pve", "component": component, "file": file})
	}
	for _, channel := range []string{"enterprise", "no-subscription", "test"} {
		domain := download
		if channel == "enterprise" {
			domain = enterprise
		}
		out = append(out, map[string]string{
			"handle": "ceph-squid-" + channel, "name": "Ceph Squid " + channel, "uri": domain + "ceph-squid", "component": channel, "file": "ceph",
		})
	}
	return out
}

// initAPT gives a node the repository that the installer configures.
func (n *node) initAPT() {
	n.repositories = []*aptRepository{{
		path: aptPath("pve-enterprise"), component: "pve-enterprise", uri: "https://enterprise.proxmox.com/debian/pve", enabled: true,
	}}
}

// AddPackageSource adds an enabled APT source to a node, as if an administrator had written it to
// /etc/apt/sources.list.d/<file>.sources. The API can add only the standard repositories. The node
// must exist.
func (l *Lab) AddPackageSource(node, file, uri, component string) {
	l.locked(func() {
		n := l.nodes[node]
		n.repositories = append(n.repositories, &aptRepository{path: aptPath(file), uri: uri, component: component, enabled: true})
	})
}

func aptPath(file string) string { return "/etc/apt/sources.list.d/" + file + ".sources" }

func (l *Lab) routeAPT() {
	const path = "/nodes/{node}/apt/repositories"
	l.handle("GET", path, aptRepositories)
	l.handle("PUT", path, aptAdd)
	l.handle("POST", path, aptSetEnabled)
}

// aptFiles returns a node's repositories grouped by file, and the files in order.
func (n *node) aptFiles() (paths []string, byPath map[string][]*aptRepository) {
	byPath = map[string][]*aptRepository{}
	for _, r := range n.repositories {
		if byPath[r.path] == nil {
			paths = append(paths, r.path)
		}
		byPath[r.path] = append(byPath[r.path], r)
	}
	return paths, byPath
}

func (n *node) aptDigest() string {
	sections := map[string]section{}
	for i, r := range n.repositories {
		sections[fmt.Sprint(i)] = section{"is": fmt.Sprint(*r)}
	}
	return digestOf(sections)
}

func aptRepositories(c *call) (any, error) {
	n := c.lab.nodes[c.node]
	suite := "trixie"
	if !c.lab.has(haRules) {
		suite = "bookworm"
	}
	files := []map[string]any{}
	paths, byPath := n.aptFiles()
	for _, path := range paths {
		repositories := []map[string]any{}
		for _, r := range byPath[path] {
			repositories = append(repositories, map[string]any{
				"Types": []string{"deb"}, "URIs": []string{r.uri}, "Suites": []string{suite}, "Components": []string{r.component},
				"Options":  []map[string]any{{"Key": "Signed-By", "Values": []string{"/usr/share/keyrings/proxmox-archive-keyring.gpg"}}},
				"FileType": "sources", "Enabled": boolInt(r.enabled),
			})
		}
		files = append(files, map[string]any{"path": path, "file-type": "sources", "repositories": repositories})
	}
	standard := []map[string]any{}
	for _, s := range c.lab.aptStandard() {
		entry := map[string]any{"handle": s["handle"], "name": s["name"], "description": "Packages of " + s["name"]}
		if r := n.aptRepository(s); r != nil {
			entry["status"] = boolInt(r.enabled)
		}
		standard = append(standard, entry)
	}
	return map[string]any{"files": files, "errors": []any{}, "infos": []any{}, "standard-repos": standard, "digest": n.aptDigest()}, nil
}

// aptRepository returns the node's entry for a standard repository, or nil if it has none.
func (n *node) aptRepository(standard map[string]string) *aptRepository {
	var found *aptRepository
	for _, r := range n.repositories {
		// On older nodes the URI lacks the product. An enabled entry takes precedence.
		known := r.uri == standard["uri"] || r.uri+"/pve" == standard["uri"]
		if known && r.component == standard["component"] && (found == nil || !found.enabled && r.enabled) {
			found = r
		}
	}
	return found
}

// aptAdd adds a standard repository, or enables it if it exists.
func aptAdd(c *call) (any, error) {
	n, handle := c.lab.nodes[c.node], c.params.str("handle")
	if err := c.verifyDigest(n.aptDigest()); err != nil {
		return nil, err
	}
	for _, s := range c.lab.aptStandard() {
		if s["handle"] != handle {
			continue
		}
		r := n.aptRepository(s)
		if r == nil {
			r = &aptRepository{path: aptPath(s["file"]), component: s["component"], uri: s["uri"]}
			n.repositories = append(n.repositories, r)
		}
		r.enabled = true
		return nil, nil
	}
	return nil, fail("no standard repository for handle '%s' on host product 'pve'", handle)
}

func aptSetEnabled(c *call) (any, error) {
	n, path, index := c.lab.nodes[c.node], c.params.str("path"), c.params.integer("index")
	if err := c.verifyDigest(n.aptDigest()); err != nil {
		return nil, err
	}
	_, byPath := n.aptFiles()
	switch file := byPath[path]; {
	case file == nil:
		return nil, fail("invalid path - %s", path)
	case index < 0 || index >= len(file):
		return nil, fail("invalid index - %d", index)
	case c.params.has("enabled"):
		file[index].enabled = c.params.boolean("enabled")
	}
	return nil, nil
}
