// Command links is the last pass over the generated documentation. It checks each link and anchor
// there and in the repository's other pages. Links stay relative, which works in a clone and on GitHub.
//
// The Terraform Registry and OpenTofu's registry show the docs/ of a release's tag. Given that tag,
// the command makes each link absolute unless GitHub and both registries can follow it.
//
// Only a link to a page in the same directory works everywhere. Both registries serve the index at
// another depth than GitHub, and serve no file but the pages. OpenTofu's removes ".md" only from a
// link without a slash.
//
// In a release, a linked heading gets an element with its id. OpenTofu's registry puts "user-content-"
// before the anchors of links and the ids of elements, but not before those that it gives to headings.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

func main() {
	tag := flag.String("tag", "", "write the links for the registries, for the release with this tag")
	flag.Parse()
	if flag.NArg() != 1 {
		fmt.Fprintln(os.Stderr, "usage, at the root of the repository: links [-tag v1.2.3] <directory of the documentation>")
		os.Exit(2)
	}
	if err := run(".", flag.Arg(0), *tag); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// run rewrites the pages in the directory docs, and reports all broken links of the repository.
func run(root, docs, tag string) error {
	files := tree{root: os.DirFS(root), docs: os.DirFS(docs), tag: tag, linked: map[place]bool{}}
	generated, errGenerated := pagesIn(files.docs, "docs")
	others, errOthers := pagesIn(files.root, ".")
	problems := []error{errGenerated, errOthers}
	rewritten := map[string]string{}
	for _, page := range slices.Concat(generated, others) {
		if text, err := files.rewrite(page); err != nil {
			problems = append(problems, err)
		} else if isInDocs(page) {
			rewritten[page] = text
		}
	}
	for page, text := range rewritten {
		_, name := files.locate(page)
		problems = append(problems, os.WriteFile(filepath.Join(docs, name), []byte(files.addAnchors(page, text)), 0o600))
	}
	return errors.Join(problems...)
}

// pagesIn returns the paths of the pages that people read, with a prefix. It omits docs/ and
// templates/, for which the generated pages stand.
func pagesIn(files fs.FS, prefix string) (pages []string, err error) {
	err = fs.WalkDir(files, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || name == "." {
			return err
		}
		isHidden := strings.HasPrefix(entry.Name(), ".")
		isOmitted := isHidden || entry.Name() == "testdata" || slices.Contains([]string{"docs", "templates", "bin", "dist"}, name)
		if entry.IsDir() && isOmitted {
			return fs.SkipDir
		}
		if path.Ext(name) == ".md" {
			pages = append(pages, path.Join(prefix, name))
		}
		return nil
	})
	return pages, err
}
