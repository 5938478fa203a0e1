package main

import (
	"cmp"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"
)

// sample returns a repository in which one page has the given text.
func sample(page, text, tag string) tree {
	docs := fstest.MapFS{
		"index.md":        {Data: []byte("## Environment variables\n")},
		"guides/tls.md":   {Data: []byte("## A node's `ca_file`\n```sh\n# Comment\n```\n")},
		"resources/vm.md": {Data: []byte(`<a id="nestedatt--cpu"></a>`)},
		"images/flow.svg": {},
	}
	docs[page] = &fstest.MapFile{Data: []byte(text)}
	return tree{docs: docs, tag: tag, linked: map[place]bool{}, root: fstest.MapFS{"examples/talos/main.tf": {}, "scripts/setup.sh": {}, "README.md": {Data: []byte("## Limits\n")}}}
}

func TestLinksOfARelease(t *testing.T) {
	t.Parallel()

	const guide, index = "guides/a.md", "index.md"
	for _, each := range []struct{ page, text, want string }{
		{guide, "[a](tls.md#a-nodes-ca_file)", "[a](tls.md#a-nodes-ca_file)"},
		{guide, "[a](../guides/tls.md)", "[a](tls.md)"},
		{guide, "# Top\n[a](#top) [b](https://example.com/x.md)", "# Top\n[a](#top) [b](https://example.com/x.md)"},
		{guide, "[`a[0]`](../resources/vm.md#nestedatt--cpu)", "[`a[0]`](" + registry + "/1.2.3/docs/resources/vm#nestedatt--cpu)"},
		{guide, "[a](../index.md#environment-variables)", "[a](" + registry + "/1.2.3/docs#environment-variables)"},
		{guide, "![a](../images/flow.svg)", "![a](" + rawFiles + "/v1.2.3/docs/images/flow.svg)"},
		{guide, "[a](../../README.md#limits)", "[a](" + repository + "/blob/v1.2.3/README.md#limits)"},
		{guide, "[`examples/talos`](../../examples/talos/)", "[`examples/talos`](" + repository + "/tree/v1.2.3/examples/talos)"},
		{guide, "`scripts/setup.sh all`", "[`scripts/setup.sh all`](" + repository + "/blob/v1.2.3/scripts/setup.sh)"},
		{guide, "`f[a](b)` `<img x>`\n```\n[a](b) `examples/x`\n```", "`f[a](b)` `<img x>`\n```\n[a](b) `examples/x`\n```"},
		{index, "[a](guides/tls.md), `examples/talos`", "[a](" + registry + "/1.2.3/docs/guides/tls), [`examples/talos`](" + repository + "/tree/v1.2.3/examples/talos)"},
	} {
		relative, err := sample(each.page, each.text, "").rewrite("docs/" + each.page)
		if err != nil {
			t.Error(err)
		}
		for _, text := range []string{each.text, relative, each.want} { // An earlier pass makes no difference.
			if got, err := sample(each.page, text, "v1.2.3").rewrite("docs/" + each.page); err != nil || got != each.want {
				t.Errorf("%s: %s\ngot  %s (%v)\nwant %s", each.page, text, got, err, each.want)
			}
		}
	}
}

func TestLinksStayRelativeWithoutATag(t *testing.T) {
	t.Parallel()

	const links = "[a](../index.md#environment-variables) ![b](../images/flow.svg) [c](../../README.md#limits) "
	got, err := sample("guides/a.md", links+"`examples/talos`", "").rewrite("docs/guides/a.md")
	if want := links + "[`examples/talos`](../../examples/talos)"; err != nil || got != want {
		t.Errorf("got  %s (%v)\nwant %s", got, err, want)
	}
}

func TestPagesOutsideTheDocsAreChecked(t *testing.T) {
	t.Parallel()

	root := t.TempDir()
	err := os.CopyFS(root, fstest.MapFS{
		"docs/index.md":      {Data: []byte("## Guides\n")},
		"README.md":          {Data: []byte("[a](docs/index.md#guides)")},
		"examples/README.md": {Data: []byte("[a](../docs/index.md#gone)")},
	})
	if err != nil {
		t.Fatal(err)
	}
	const want = "examples/README.md: the link to ../docs/index.md#gone is broken: docs/index.md has no such heading"
	if err := run(root, filepath.Join(root, "docs"), ""); err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}

func TestHeadingsThatAreLinkedGetAnAnchor(t *testing.T) {
	t.Parallel()

	const (
		written  = "## A node's key\n\n## Unused\n\n```\n## A node's key\n```\n\n## A node's key\n"
		anchored = `<a id="a-nodes-key"></a>` + "\n" + written
	)
	for _, text := range []string{written, anchored} { // A second pass changes nothing.
		docs := t.TempDir()
		if err := os.CopyFS(docs, fstest.MapFS{"guides/a.md": {Data: []byte(text)}, "index.md": {Data: []byte("[a](guides/a.md#a-nodes-key)")}}); err != nil {
			t.Fatal(err)
		}
		if err := run(t.TempDir(), docs, "v1.2.3"); err != nil {
			t.Fatal(err)
		}
		if got, err := os.ReadFile(filepath.Join(docs, "guides", "a.md")); string(got) != anchored {
			t.Errorf("got (%v)\n%s\nwant\n%s", err, got, anchored)
		}
	}
}

func TestBrokenLinksAreReported(t *testing.T) {
	t.Parallel()

	for _, text := range []string{
		"[a](gone.md)", "[a](tls.md#comment)", "[a](#gone)", "![a](../images/gone.svg)", "[a](../../../outside)", "`examples/gone`",
		"[a]: tls.md", `<img src="../images/flow.svg">`, "[a\nb](tls.md)", "[a](" + registry + "/latest/docs)", "[a](" + repository + "/blob/main/README.md)",
	} {
		for _, tag := range []string{"", "v1.2.3"} {
			if _, err := sample("guides/a.md", text, tag).rewrite("docs/guides/a.md"); err == nil || !strings.Contains(err.Error(), "docs/guides/a.md") {
				t.Errorf("%s, with the tag %q: got %v, want an error that names the page", text, tag, err)
			}
		}
	}
}

// TestLinksOfTheDocsWorkOnEachSite follows each link of a release's pages as a browser does on each
// site, and looks for the file that is served there.
func TestLinksOfTheDocsWorkOnEachSite(t *testing.T) {
	t.Parallel()
	const root, openTofu = "../../..", "https://search.opentofu.org/provider/holdfast/proxmox/latest"

	docs := t.TempDir()
	if err := os.CopyFS(docs, os.DirFS(root+"/docs")); err != nil {
		t.Fatal(err)
	}
	index, err := os.ReadFile(filepath.Join(docs, "index.md"))
	if err != nil {
		t.Fatal(err)
	}
	version := "1.2.3"
	if released := regexp.MustCompile(regexp.QuoteMeta(registry) + `/(\d[^/]*)/docs`).FindSubmatch(index); released != nil {
		version = string(released[1]) // This is the checkout of a tag.
	}
	tag, terraform := "v"+version, registry+"/"+version+"/docs"
	if err := run(root, docs, tag); err != nil {
		t.Fatal(err)
	}
	served := strings.NewReplacer(repository+"/blob/"+tag+"/", "", repository+"/tree/"+tag+"/", "", rawFiles+"/"+tag+"/", "")
	exists := func(address string) bool {
		address, _, _ = strings.Cut(address, "#")
		file := served.Replace(address)
		if name, found := strings.CutPrefix(address, openTofu+"/docs/"); found {
			file = "docs/" + name + ".md"
		} else if name, found := strings.CutPrefix(address, terraform+"/"); found {
			file = "docs/" + strings.TrimSuffix(name, ".md") + ".md"
		}
		_, err := os.Stat(filepath.Join(root, file))
		return err == nil || address == terraform
	}

	pages, _ := fs.Glob(os.DirFS(docs), "*/*.md")
	links, followed := regexp.MustCompile(`\]\(([^)#][^)]*)\)`), 0
	toAnchor, anchors := regexp.MustCompile(`\]\(([^)#/]*)#([^)]*)\)`), 0
	for _, page := range append(pages, "index.md") {
		text, err := os.ReadFile(filepath.Join(docs, page))
		if err != nil {
			t.Fatal(err)
		}
		for _, link := range toAnchor.FindAllStringSubmatch(string(text), -1) {
			anchors++
			target, _ := os.ReadFile(filepath.Join(docs, filepath.Dir(page), cmp.Or(link[1], filepath.Base(page))))
			if !strings.Contains(string(target), `<a id="`+link[2]+`">`) {
				t.Errorf("on OpenTofu's site, the link of %s to %s#%s finds no element with that id", page, link[1], link[2])
			}
		}
		name := strings.TrimSuffix(page, ".md")
		sites := []string{repository + "/blob/" + tag + "/docs/" + page, terraform + "/" + name, openTofu + "/docs/" + name}
		if page == "index.md" {
			sites[1], sites[2] = terraform, openTofu
		}
		for _, link := range links.FindAllStringSubmatch(string(text), -1) {
			if strings.Contains(link[1], ":") && served.Replace(link[1]) == link[1] && !strings.HasPrefix(link[1], terraform) {
				continue // Another project's site.
			}
			followed++
			for _, site := range sites {
				target := link[1]
				if strings.HasPrefix(site, openTofu) && !strings.Contains(target, "/") {
					target = strings.Replace(target, ".md", "", 1)
				}
				base, _ := url.Parse(site)
				if reached, err := base.Parse(target); err != nil || !exists(reached.String()) {
					t.Errorf("on %s, the link %s leads to %s, where there is nothing (%v)", site, link[1], reached, err)
				}
			}
		}
	}
	if followed < 100 || anchors < 100 {
		t.Errorf("followed only %d links and %d anchors: this test looks in the wrong place", followed, anchors)
	}
}

// OpenTofu's registry shows the source of a Mermaid diagram.
func TestTemplatesHaveNoMermaid(t *testing.T) {
	t.Parallel()

	templates := os.DirFS("../../../templates")
	err := fs.WalkDir(templates, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		text, err := fs.ReadFile(templates, name)
		if strings.Contains(string(text), "```mermaid") {
			t.Errorf("templates/%s has a Mermaid diagram: use a picture in templates/images", name)
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
}
