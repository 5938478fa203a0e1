package notes

import (
	"os"
	"path/filepath"
	"testing"
)

// enter changes to a new working directory, with one file in its data directory.
func enter(t *testing.T, name, content string) {
	t.Helper()
	t.Chdir(t.TempDir())
	t.Setenv("TF_DATA_DIR", "")
	t.Setenv("TF_WORKSPACE", "")
	if err := os.Mkdir(".terraform", 0o700); err != nil {
		t.Fatal(err)
	}
	record(t, name, content)
}

func record(t *testing.T, name, content string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(".terraform", name), []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}

func bucket(key, token string) string {
	return `{"backend": {"type": "s3", "config": {"bucket": "b", "key": "` + key + `", "token": "` + token + `"}}}`
}

func database(connection string) string {
	return `{"backend": {"type": "pg", "config": {"schema_name": "s", "conn_str": "` + connection + `"}}}`
}

func storeIn(temporary string) Store { return Store{TempDir: temporary, State: Store{}.FindState("")} }

func TestANoteServesOnlyItsState(t *testing.T) {
	const backend = "terraform.tfstate"
	for name, test := range map[string]struct {
		backend string
		change  func(*testing.T)
		isSame  bool
	}{
		"another workspace":       {"", func(t *testing.T) { record(t, "environment", "other") }, false},
		"TF_WORKSPACE":            {"", func(t *testing.T) { t.Setenv("TF_WORKSPACE", "other") }, false},
		"another directory":       {"", func(t *testing.T) { enter(t, backend, "") }, false},
		"another key":             {bucket("a", "1"), func(t *testing.T) { record(t, backend, bucket("b", "1")) }, false},
		"another database":        {database("postgres://u:1@db/a"), func(t *testing.T) { enter(t, backend, database("postgres://u:1@db/b")) }, false},
		"another login":           {database("postgres://u:1@db/a"), func(t *testing.T) { enter(t, backend, database("postgres://v:2@db/a")) }, true},
		"another password":        {database("password=1 dbname=a"), func(t *testing.T) { enter(t, backend, database("password=2 dbname=a")) }, true},
		"TF_HTTP_ADDRESS":         {`{"backend": {"type": "http"}}`, func(t *testing.T) { t.Setenv("TF_HTTP_ADDRESS", "https://git.example/b") }, false},
		"the default is selected": {"", func(t *testing.T) { record(t, "environment", "default\n") }, true},
		"another job's checkout":  {bucket("a", "1"), func(t *testing.T) { enter(t, backend, bucket("a", "2")) }, true},
	} {
		t.Run(name, func(t *testing.T) {
			enter(t, backend, test.backend)
			writer := storeIn(t.TempDir())
			for _, kind := range Kinds {
				if err := writer.Add(kind, "fact"); err != nil {
					t.Fatal(err)
				}
			}
			test.change(t)
			for _, kind := range Kinds {
				if got, want := storeIn(writer.TempDir).Take(kind, "fact"), test.isSame || kind.OfCommand; got != want {
					t.Errorf("%s: taken is %t, want %t", kind.Name, got, want)
				}
			}
		})
	}
}

func TestANoteTravelsWithTheDataDirectory(t *testing.T) {
	enter(t, "environment", "prod")
	elsewhere := t.TempDir()
	if err := storeIn(t.TempDir()).Add(VMID, "fact"); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(".terraform", filepath.Join(elsewhere, ".terraform")); err != nil {
		t.Fatal(err)
	}
	t.Chdir(elsewhere)
	if !storeIn(t.TempDir()).Has(VMID, "fact") {
		t.Error("the note is not found under another path")
	}
}
