package main

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"strings"
)

// Where the pages and the repository are published.
const (
	registry   = "https://registry.terraform.io/providers/holdfast/proxmox"
	repository = "https://github.com/holdfast/terraform-provider-proxmox"
	rawFiles   = "https://raw.githubusercontent.com/holdfast/terraform-provider-proxmox"
)

var (
	// spanOrLink matches a code span, or a link or picture with its text and its target.
	spanOrLink = regexp.MustCompile("`[^`]*`" + `|(!?\[(?:[^\[\]]|\[[^\[\]]*\])*\])\(([^)]*)\)`)
	// citation matches a code span that begins with the path of an example or a script.
	citation = regexp.MustCompile("^`((?:examples|scripts)/[\\w./-]*)[ `]")
	// unsupported matches the links and pictures that this pass would miss.
	unsupported = regexp.MustCompile(`^\[[^\]^]+\]: |<img |<svg|<a href=|\]\(`)
	notInAnchor = regexp.MustCompile(`[^\p{L}\p{N} _-]`)
)

// tree is the repository, with a directory that stands for its docs/.
type tree struct {
	root, docs fs.FS
	// tag names the release for which docs/ is written. Without one, links stay relative.
	tag string
	// linked has the targets of the links that were published so far.
	linked map[place]bool
}

// place is an anchor in a file of the repository.
type place struct{ file, anchor string }

// locate returns the file system and the name of a file, given its path in the repository.
func (t tree) locate(file string) (fs.FS, string) {
	if name, inDocs := strings.CutPrefix(file, "docs/"); inDocs {
		return t.docs, name
	}
	return t.root, file
}

// rewrite checks the links of a page, given its path in the repository, and returns its new text.
func (t tree) rewrite(page string) (string, error) {
	content, err := fs.ReadFile(t.locate(page))
	if err != nil {
		return "", err
	}
	var problems []error
	text := mapProse(string(content), func(line string) string {
		if unsupported.MatchString(spanOrLink.ReplaceAllString(line, "…")) {
			problems = append(problems, fmt.Errorf("%s: write links and pictures as [text](target), on one line: %s", page, line))
		}
		linksCitations := isInDocs(page) && !strings.HasPrefix(line, "#")
		return spanOrLink.ReplaceAllStringFunc(line, func(found string) string {
			link := spanOrLink.FindStringSubmatch(found)
			label, target := link[1], link[2]
			if cited := citation.FindStringSubmatch(found); cited != nil && linksCitations {
				label, target = "["+found+"]", strings.Repeat("../", strings.Count(page, "/"))+cited[1]
			}
			if label == "" {
				return found
			}
			resolved, err := t.resolve(page, target, strings.HasPrefix(label, "!"))
			if err != nil {
				problems = append(problems, fmt.Errorf("%s: the link to %s is broken: %w", page, target, err))
			}
			return label + "(" + resolved + ")"
		})
	})
	return text, errors.Join(problems...)
}

func isInDocs(file string) bool { return strings.HasPrefix(file, "docs/") }

// resolve checks a page's link, and returns its target: as written, or for a release in the form
// that works on every site.
func (t tree) resolve(page, target string, picture bool) (string, error) {
	if strings.Contains(target, ":") {
		return target, t.checkAbsolute(target)
	}
	relative, anchor, hasAnchor := strings.Cut(target, "#")
	file := path.Join(path.Dir(page), relative)
	if relative == "" {
		file = page
	}
	info, err := fs.Stat(t.locate(file))
	if err != nil {
		return "", err
	}
	isPage := path.Ext(file) == ".md"
	if hasAnchor && isPage {
		if err := t.checkAnchor(file, anchor); err != nil {
			return "", err
		}
	}
	if t.tag == "" || !isInDocs(page) {
		return target, nil
	}

	t.linked[place{file, anchor}] = true
	fragment := strings.TrimPrefix(target, relative)
	switch {
	case relative == "":
		return target, nil
	case picture:
		return rawFiles + "/" + t.tag + "/" + file, nil
	case info.IsDir():
		return repository + "/tree/" + t.tag + "/" + file + fragment, nil
	case !isInDocs(file) || !isPage:
		return repository + "/blob/" + t.tag + "/" + file + fragment, nil
	case file == "docs/index.md":
		return registry + "/" + t.version() + "/docs" + fragment, nil
	case path.Dir(file) == path.Dir(page):
		return path.Base(file) + fragment, nil
	default:
		return registry + "/" + t.version() + "/" + strings.TrimSuffix(file, ".md") + fragment, nil
	}
}

func (t tree) version() string { return strings.TrimPrefix(t.tag, "v") }

// checkAbsolute rejects an address of this project, unless an earlier pass wrote it for the same release.
func (t tree) checkAbsolute(target string) error {
	isOurs := strings.HasPrefix(target, registry) || strings.HasPrefix(target, repository) || strings.HasPrefix(target, rawFiles)
	namesRelease := t.tag != "" && (strings.Contains(target, "/"+t.tag+"/") || strings.Contains(target, "/"+t.version()+"/"))
	if isOurs && !namesRelease {
		return errors.New("it must be relative, so that it works in a clone")
	}
	return nil
}

// checkAnchor looks for a heading with the anchor, or for an element with that id.
func (t tree) checkAnchor(file, anchor string) error {
	content, err := fs.ReadFile(t.locate(file))
	if err != nil {
		return err
	}
	found := strings.Contains(string(content), element(anchor))
	mapProse(string(content), func(line string) string {
		own, isHeading := anchorOf(line)
		found = found || isHeading && own == anchor
		return line
	})
	if !found {
		return fmt.Errorf("%s has no such heading", file)
	}
	return nil
}

// addAnchors puts an element with an id before each heading of a page that a link leads to.
func (t tree) addAnchors(page, text string) string {
	added := map[string]bool{}
	return mapProse(text, func(line string) string {
		anchor, isHeading := anchorOf(line)
		if !isHeading || !t.linked[place{page, anchor}] || added[anchor] || strings.Contains(text, element(anchor)) {
			return line
		}
		added[anchor] = true
		return element(anchor) + "\n" + line
	})
}

// anchorOf returns the anchor that GitHub gives a heading.
func anchorOf(line string) (anchor string, isHeading bool) {
	marks, title, _ := strings.Cut(line, " ")
	if marks == "" || strings.Trim(marks, "#") != "" {
		return "", false
	}
	return strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(title), ""), " ", "-"), true
}

func element(anchor string) string { return `<a id="` + anchor + `"></a>` }

// mapProse changes each line that is outside the code blocks.
func mapProse(text string, change func(line string) string) string {
	lines, fenced := strings.Split(text, "\n"), false
	for i, line := range lines {
		if strings.HasPrefix(strings.TrimSpace(line), "```") {
			fenced = !fenced
		} else if !fenced {
			lines[i] = change(line)
		}
	}
	return strings.Join(lines, "\n")
}
