// Command generate writes the API schema that the lab embeds, from the schema in a node's API
// viewer:
//
//	curl -k https://NODE:8006/pve-docs/api-viewer/apidoc.js | go run ./pvelab/internal/apischema/generate pvelab/internal/apischema/9.3.jsonl
//
// It keeps each method's parameters, permissions and the node that runs it, and omits all
// descriptions.
package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"slices"
	"strings"
)

func main() {
	log.SetFlags(0)
	if len(os.Args) != 2 {
		log.Fatal("generate FILE: writes the schema in the apidoc.js of standard input to FILE")
	}
	if err := generate(os.Stdin, os.Args[1]); err != nil {
		log.Fatal(err)
	}
}

func generate(source io.Reader, file string) error {
	raw, err := io.ReadAll(source)
	if err != nil {
		return err
	}
	out, err := extract(raw)
	if err != nil {
		return err
	}
	return os.WriteFile(file, out, 0o644) //nolint:gosec // a source file.
}

// apiNode is an API path with its methods by verb and its child paths.
type apiNode struct {
	Path     string                    `json:"path"`
	Info     map[string]map[string]any `json:"info"`
	Children []apiNode                 `json:"children"`
}

// extract returns the methods in an apidoc.js, one per line, sorted by path and verb.
func extract(raw []byte) ([]byte, error) {
	_, after, found := bytes.Cut(raw, []byte("apiSchema = "))
	if !found {
		return nil, errors.New("no apiSchema: this is no apidoc.js of an API viewer")
	}
	// The viewer's own code follows the schema.
	var root []apiNode
	decoder := json.NewDecoder(bytes.NewReader(after))
	decoder.UseNumber()
	if err := decoder.Decode(&root); err != nil {
		return nil, fmt.Errorf("apiSchema: %w", err)
	}
	methods := methodsOf(root)
	if len(methods) == 0 {
		return nil, errors.New("apiSchema has no methods")
	}
	slices.SortFunc(methods, func(a, b map[string]any) int { return strings.Compare(place(a), place(b)) })

	var out bytes.Buffer
	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false)
	for _, method := range methods {
		if err := encoder.Encode(method); err != nil {
			return nil, err
		}
	}
	return out.Bytes(), nil
}

func place(method map[string]any) string {
	return fmt.Sprint(method["path"], " ", method["method"])
}

func methodsOf(dirs []apiNode) []map[string]any {
	var methods []map[string]any
	for _, f := range dirs {
		for _, info := range f.Info {
			methods = append(methods, methodOf(f.Path, info))
		}
		methods = append(methods, methodsOf(f.Children)...)
	}
	return methods
}

func methodOf(path string, info map[string]any) map[string]any {
	method := map[string]any{"path": path}
	for _, key := range []string{"method", "name", "parameters", "permissions", "protected", "proxyto"} {
		if value, has := info[key]; has {
			method[key] = withoutProse(value)
		}
	}
	// Tokens are allowed by default.
	if info["allowtoken"] == json.Number("0") {
		method["allowtoken"] = info["allowtoken"]
	}
	return method
}

// prose lists the schema keys that are only documentation.
var prose = []string{"description", "verbose_description", "format_description", "typetext", "title"}

// withoutProse returns a schema without its documentation keys.
func withoutProse(schema any) any {
	switch schema := schema.(type) {
	case []any:
		for i := range schema {
			schema[i] = withoutProse(schema[i])
		}
	case map[string]any:
		for _, key := range prose {
			delete(schema, key)
		}
		for key, value := range schema {
			if named, ok := value.(map[string]any); ok && (key == "properties" || key == "format") {
				// These keys are parameter names, and one may be called "title".
				for name := range named {
					named[name] = withoutProse(named[name])
				}
				continue
			}
			schema[key] = withoutProse(value)
		}
	}
	return schema
}
