package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	tfjson "github.com/hashicorp/terraform-json"

	"terraform-provider-proxmox/internal/engine/fenceconfig"
	"terraform-provider-proxmox/internal/engine/settings"
)

// Placeholders for the generated sections in a page's template.
const (
	subcategoryHere = "<!-- subcategory -->"
	summaryHere     = "<!-- summary -->"
	openingHere     = "<!-- opening -->"
	exampleHere     = "<!-- example -->"
	moreHere        = "<!-- more examples -->\n\n"
	howItWorksHere  = "<!-- how it works -->\n\n"
	detailsHere     = "<!-- details -->\n\n"
	sharedHere      = "<!-- shared attributes -->"
	privilegesHere  = "<!-- privileges -->\n"
	timeoutsHere    = "\n<!-- timeouts -->\n"
)

// exampleFiles maps a page's directory to the file name of its first example.
var exampleFiles = map[string]string{
	"resources": "resource.tf", "data-sources": "data-source.tf", "actions": "action.tf", "list-resources": "list-resource.tfquery.hcl",
	"ephemeral-resources": "ephemeral-resource.tf",
}

// writeTemplates copies the templates and fills in the template of each page, which is either its
// own or a copy of the generic one for its kind.
func writeTemplates(from, examples, to string, schemas *tfjson.ProviderSchema) error {
	if err := os.CopyFS(to, os.DirFS(from)); err != nil {
		return err
	}
	for dir, names := range pagesOf(schemas) {
		for _, name := range names {
			sections, err := sectionsOf(schemas, dir, name, examples)
			if err == nil {
				err = addDetails(sections, filepath.Join(to, dir, strings.TrimPrefix(name, "proxmox_")+detailsSuffix))
			}
			if err == nil {
				err = writePage(to, dir, name, sections)
			}
			if err != nil {
				return fmt.Errorf("%s/%s: %w", dir, name, err)
			}
		}
	}
	return writeCapabilities(filepath.Join(to, "guides", "privileges.md"))
}

func blockOf(s *tfjson.ProviderSchema, dir, name string) *tfjson.SchemaBlock {
	if dir == "actions" {
		return s.ActionSchemas[name].Block
	}
	return map[string]map[string]*tfjson.Schema{
		"resources": s.ResourceSchemas, "data-sources": s.DataSourceSchemas, "list-resources": s.ListResourceSchemas, "ephemeral-resources": s.EphemeralResourceSchemas,
	}[dir][name].Block
}

// sectionsOf returns a page's generated sections by placeholder.
func sectionsOf(schemas *tfjson.ProviderSchema, dir, name, examples string) (map[string]string, error) {
	about, known := pageOf(dir + "/" + name)
	if !known {
		return nil, errors.New("its privileges are not listed in internal/docgen/privileges.go")
	}
	privileges, errPrivileges := about.privileges(dir)
	subcategory, errSubcategory := subcategoryOf(name)
	shown, errExamples := examplesIn(filepath.Join(examples, dir, name), exampleFiles[dir])
	if err := errors.Join(errPrivileges, errSubcategory, errExamples); err != nil {
		return nil, err
	}
	more := ""
	if len(shown) > 1 {
		more = "## More examples\n\n" + verbatim(strings.Join(shown[1:], "\n\n")) + "\n\n"
	}
	opening, details := settings.SplitDescription(blockOf(schemas, dir, name).Description)
	if details != "" {
		details = "## How it works\n\n" + verbatim(details) + "\n\n"
	}
	return map[string]string{
		subcategoryHere: subcategory,
		summaryHere:     fmt.Sprintf(`{{ %q | plainmarkdown | trimspace | prefixlines "  " }}`, opening),
		openingHere:     verbatim(opening),
		exampleHere:     verbatim(shown[0] + simulatedNote(dir+"/"+name)),
		moreHere:        more,
		howItWorksHere:  details,
		detailsHere:     "",
		sharedHere:      verbatim(refer(schemas, dir, name)),
		privilegesHere:  privileges,
		timeoutsHere:    about.timeoutsSection(dir),
	}, nil
}

// detailsSuffix ends the name of a file with the longer sections of a page, which would not fit in a
// description of the schema.
const detailsSuffix = ".details.md"

// comment matches a line that marks a generated part of such a file.
var comment = regexp.MustCompile(`(?m)^<!-- .* -->\n\n?`)

// addDetails moves a page's file of details, if it has one, into its sections.
func addDetails(sections map[string]string, file string) error {
	details, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	sections[detailsHere] = verbatim(comment.ReplaceAllString(string(details), "")) + "\n"
	return os.Remove(file)
}

func writePage(to, dir, name string, sections map[string]string) error {
	file := filepath.Join(to, dir, strings.TrimPrefix(name, "proxmox_")+".md.tmpl")
	template, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		template, err = os.ReadFile(filepath.Join(to, dir+".md.tmpl"))
	}
	if err != nil {
		return err
	}
	complete := string(template)
	for placeholder, section := range sections {
		if strings.Count(complete, placeholder) != 1 {
			return fmt.Errorf("its template must contain %q once", strings.TrimSpace(placeholder))
		}
		complete = strings.Replace(complete, placeholder, section, 1)
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return err
	}
	return os.WriteFile(file, []byte(complete), 0o600)
}

// timeoutsSection renders the Timeouts section of a page in the given directory. A page to which the
// provider's timeouts apply as usual has none.
func (p page) timeoutsSection(dir string) string {
	const head = "\n## Timeouts\n\n"
	switch {
	case p.timeouts != "":
		return head + p.timeouts + "\n"
	case dir == "actions":
		return head + fmt.Sprintf("Set with `timeout`, which defaults to `%s`. The provider's `timeouts` do not apply.\n", fenceconfig.DefaultTimeout)
	default:
		return ""
	}
}
