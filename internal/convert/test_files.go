package convert

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/convert/mapping"
	"terraform-provider-proxmox/internal/keycheck/hclinput"
)

// testFile is a file of `terraform test`, which is reported but not converted.
type testFile struct{ name, text string }

var (
	testFileName = regexp.MustCompile(`^[^.].*\.(tftest|tofutest|tfmock)\.(hcl|json)$`)
	// typeInTest matches a type with its name in a reference, or alone in a mock.
	typeInTest     = regexp.MustCompile(`(?:^|[^\w.]|\bmodule\.[\w-]+(?:\[[^\]]*\])?\.)(data\.)?(proxmox_\w+)(?:(\.[\w-]+)|")`)
	providerInTest = regexp.MustCompile(`^\s*provider\s+"([\w-]+)"`)
)

// readTestFiles reads the tests beside a module's files, and those at any depth below its
// directories tests and test.
func (m *module) readTestFiles(dir, relative string) error {
	entries, err := os.ReadDir(filepath.Join(dir, relative))
	if err != nil {
		return err
	}
	for _, entry := range entries {
		name := filepath.Join(relative, entry.Name())
		switch {
		case entry.IsDir() && !strings.HasPrefix(entry.Name(), ".") && (relative != "" || name == "tests" || name == "test"):
			err = m.readTestFiles(dir, name)
		case !entry.IsDir() && testFileName.MatchString(entry.Name()):
			var content []byte
			content, err = hclinput.Read(filepath.Join(dir, name))
			m.tests = append(m.tests, testFile{filepath.ToSlash(filepath.Join(m.dir, name)), strings.TrimPrefix(string(content), byteOrderMark)})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// reportTests reports the lines of test files that the conversion breaks.
func (r *run) reportTests(m *module) {
	for _, file := range m.tests {
		before := len(r.findings)
		for i, line := range strings.Split(file.text, "\n") {
			for _, problem := range r.problemsInTest(m, line) {
				r.findings = append(r.findings, Finding{File: file.name, Line: i + 1, Level: ToDo, Message: "test files are not converted: " + problem})
			}
		}
		if len(r.findings) == before && len(m.resources) > 0 {
			r.findings = append(r.findings, Finding{File: file.name, Line: 1, Message: "test files are not converted: run the tests, since outputs may have other attributes"})
		}
	}
}

func (r *run) problemsInTest(m *module, line string) []string {
	if text := strings.TrimSpace(line); strings.HasPrefix(text, "#") || strings.HasPrefix(text, "//") {
		return nil
	}
	var problems []string
	if match := providerInTest.FindStringSubmatch(line); match != nil && m.providers.old[match[1]] != nil && !m.providers.hasOurs {
		problems = append(problems, "rewrite the arguments of this provider block")
	}
	for _, match := range typeInTest.FindAllStringSubmatch(line, -1) {
		address, typ := match[1]+match[2]+match[3], match[2]
		switch res := m.byAddress[address]; {
		case res != nil && res.converts():
			problems = append(problems, address+" is now "+res.newAddress()+", and its attributes may have other names")
		case res == nil && r.isGone(typ):
			problems = append(problems, typ+" is a type of the old provider")
		}
	}
	return problems
}

// isGone reports whether a name is a type that only an old provider has, and no resource keeps it.
func (r *run) isGone(typ string) bool {
	known := slices.ContainsFunc(mapping.Providers, func(p *mapping.Provider) bool { return p.Find(typ, false) != nil || p.Find(typ, true) != nil })
	if !known || r.Schema["resource."+typ] != nil || r.Schema["data."+typ] != nil {
		return false
	}
	return !slices.ContainsFunc(r.modules, func(m *module) bool {
		return slices.ContainsFunc(m.resources, func(res *resource) bool { return res.block.Labels[0] == typ && !res.converts() })
	})
}
