package manual_test

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/checkout"
	"terraform-provider-proxmox/internal/acctest/samples"
)

func TestMain(m *testing.M) { acctest.Main(m) }

// needsActions matches the examples that need a CLI with actions, queries and import by identity.
// internal/docgen checks them too.
var needsActions = regexp.MustCompile(`/actions/|/import-by-identity\.tf$|\.tfquery\.hcl$`)

// TestAccExamplesAreValid checks the formatting of every example, and validates against the schema
// those that internal/suites/quiet does not apply as they are written.
func TestAccExamplesAreValid(t *testing.T) {
	t.Parallel()

	target := acctest.New(t)
	examples, err := filepath.Abs(filepath.Join(checkout.Root, "examples"))
	acctest.Must(t, err)
	first := target.Workspace(t)
	acctest.MustRun(t, first, "-chdir="+examples, "fmt", "-check", "-diff", "-recursive")
	hasActions := first.HasActions(t.Context())

	var batches []*batch
	applied := samples.AppliedAsWritten(t)
	for _, file := range checkout.FilesMatching(t, regexp.MustCompile(`\.(tf|tfquery\.hcl)$`)) {
		if !applied[file] && (hasActions || !needsActions.MatchString(file)) {
			batches = addToBatch(t, batches, file)
		}
	}
	for _, b := range batches {
		t.Run(b.files[0], func(t *testing.T) {
			t.Parallel()

			workspace, validate := target.Workspace(t), []string{"validate"}
			for _, file := range b.files {
				write(t, workspace.Dir(), strings.ReplaceAll(file, "/", "--"), checkout.Read(t, file))
			}
			if !strings.Contains(b.text, "required_providers") {
				acctest.Must(t, workspace.Write(target.Provider()))
			}
			if b.kind == ".hcl" {
				validate = append(validate, "-query")
			}
			acctest.MustRun(t, workspace, validate...)
		})
	}
}

// batch holds examples that one run of the CLI validates. None declares a name that another declares
// or mentions, so each is valid together with the others only if it is valid alone.
type batch struct {
	// kind is the files' extension, or the directory of a whole module.
	kind         string
	files, names []string
	text         string
}

// addToBatch adds a file to the first batch that can take it, or to a new one.
func addToBatch(t *testing.T, batches []*batch, file string) []*batch {
	t.Helper()

	text, kind := string(checkout.Read(t, file)), filepath.Ext(file)
	if dir := filepath.Dir(file); filepath.Dir(dir) == "examples" {
		kind = dir
	} else if strings.Contains(text, "required_providers") {
		kind = file
	}
	names := declaredIn(t, file, text)
	text += "\n" + strings.Join(names, "\n") + "\n"
	mentions := func(text string, names []string) bool {
		return slices.ContainsFunc(names, func(name string) bool { return strings.Contains(text, name) })
	}
	i := slices.IndexFunc(batches, func(b *batch) bool {
		return b.kind == kind && (kind == filepath.Dir(file) || !mentions(b.text, names) && !mentions(text, b.names))
	})
	if i < 0 {
		i, batches = len(batches), append(batches, &batch{kind: kind})
	}
	b := batches[i]
	b.files, b.names, b.text = append(b.files, file), append(b.names, names...), b.text+text
	return batches
}

// declaredIn returns the names that a configuration declares or imports to, as references write them.
func declaredIn(t *testing.T, file, text string) (names []string) {
	t.Helper()

	for _, block := range samples.Blocks(t, file, text) {
		switch block.Type {
		case "variable":
			names = append(names, "var."+block.Labels[0])
		case "output", "provider":
			names = append(names, block.Type+" "+block.Labels[0])
		case "locals":
			names = append(names, "local.")
		case "import":
			names = append(names, string(block.Body.Attributes["to"].Expr.Range().SliceBytes([]byte(text))))
		default:
			names = append(names, strings.Join(block.Labels, "."))
		}
	}
	return names
}

// TestAccGuidesAreValid validates each guide's configurations, taken together, against the schema,
// unless internal/suites/quiet applies them as they are written. internal/docgen checks the blocks
// that this CLI does not support.
func TestAccGuidesAreValid(t *testing.T) {
	t.Parallel()

	target := acctest.New(t)
	hasActions := target.Workspace(t).HasActions(t.Context())
	applied := samples.AppliedAsWritten(t)
	for _, file := range checkout.FilesMatching(t, regexp.MustCompile(`\.md$`)) {
		if !strings.HasPrefix(file, "templates/") || applied[file] || filepath.Base(file) == filepath.Base(firstVMGuide) {
			continue // TestAccFirstVM applies the configurations of the first guide.
		}
		t.Run(file, func(t *testing.T) {
			t.Parallel()

			configuration := samples.ShownIn(t, file, hasActions)
			switch {
			case configuration == "":
				return
			case strings.Contains(configuration, "required_providers"):
			case strings.Contains(configuration, "provider \"proxmox\""):
				configuration = samples.RequiresProvider + configuration
			default:
				configuration = target.Provider() + configuration
			}
			workspace := target.Workspace(t)
			acctest.Must(t, workspace.Write(configuration))
			acctest.MustRun(t, workspace, "validate", "-no-color")
		})
	}
}
