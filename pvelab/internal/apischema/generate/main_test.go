package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// viewer is a miniature apidoc.js: descriptions everywhere, a parameter named like a documentation
// key, and the viewer's own code after the schema.
const viewer = `const apiSchema = [{"children": [
  {"path": "/b", "leaf": 1, "info": {
    "POST": {"method": "POST", "name": "add", "allowtoken": 0, "protected": 1, "description": "Adds.", "returns": {"type": "null"},
      "permissions": {"check": ["perm", "/b", ["Sys.Modify"]], "description": "Who may."},
      "parameters": {"additionalProperties": 0, "properties": {
        "title": {"type": "string", "typetext": "<string>", "description": "Its title."},
        "net": {"type": "string", "format": {"description": {"type": "string", "title": "What it is"}}}}}},
    "GET": {"method": "GET", "name": "list", "allowtoken": 1, "proxyto": "node", "parameters": {}}}}],
  "path": "/a", "info": {"GET": {"method": "GET", "name": "index"}}}]
;
let viewer = "[not JSON";`

const extracted = `{"method":"GET","name":"index","path":"/a"}
{"method":"GET","name":"list","parameters":{},"path":"/b","proxyto":"node"}
{"allowtoken":0,"method":"POST","name":"add","parameters":{"additionalProperties":0,"properties":{"net":{"format":{"description":{"type":"string"}},"type":"string"},"title":{"type":"string"}}},"path":"/b","permissions":{"check":["perm","/b",["Sys.Modify"]]},"protected":1}
`

func TestGenerate(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "9.jsonl")
	if err := generate(strings.NewReader(viewer), file); err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(file); err != nil || string(got) != extracted {
		t.Errorf("%v\n%s", err, got)
	}
	for _, source := range []string{"", "<html>no such file</html>", "const apiSchema = [", "const apiSchema = []"} {
		if err := generate(strings.NewReader(source), file); err == nil {
			t.Errorf("%q is accepted as a schema", source)
		}
	}
	if got, err := os.ReadFile(file); err != nil || string(got) != extracted {
		t.Errorf("invalid input changed the file: %v\n%s", err, got)
	}
}
