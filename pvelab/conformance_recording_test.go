package pvelab

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// exchange is one request to a real PVE and its response.
type exchange struct {
	N              int               `json:"n"`
	Note           string            `json:"note"`
	Auth           string            `json:"auth"`
	Method         string            `json:"method"`
	Path           string            `json:"path"`
	Params         map[string]any    `json:"params"`
	RequestHeaders []string          `json:"request_headers"`
	RequestBody    *string           `json:"request_body_raw"`
	Multipart      formFields        `json:"multipart"`
	Status         int               `json:"status"`
	Reason         string            `json:"reason"`
	Headers        map[string]string `json:"headers"`
	Body           any               `json:"body"`
	BodyRaw        *string           `json:"body_raw"`
}

// formFields are a multipart body's fields in the recorded order.
type formFields []formField

// formField is a value, or the name and size in bytes of a file.
type formField struct {
	name, value string
	size        int
}

// UnmarshalJSON preserves the order, which matters to PVE's parser.
func (f *formFields) UnmarshalJSON(raw []byte) error {
	dec := json.NewDecoder(bytes.NewReader(raw))
	if _, err := dec.Token(); err != nil {
		return err
	}
	for dec.More() {
		name, err := dec.Token()
		if err != nil {
			return err
		}
		var value any
		if err := dec.Decode(&value); err != nil {
			return err
		}
		field := formField{name: fmt.Sprint(name)}
		switch v := value.(type) {
		case string:
			field.value = v
		case map[string]any:
			size, _ := v["size"].(float64)
			field.size = int(size)
			field.value, _ = v["file"].(string)
		}
		*f = append(*f, field)
	}
	return nil
}

// apiPath returns the path below /api2/json.
func (e *exchange) apiPath() string { return strings.TrimPrefix(e.Path, "/api2/json") }

// topic is one file of recordings, in the order they were made.
type topic struct {
	id, name  string
	exchanges []*exchange
}

// loadTopics reads the recordings of a version.
func loadTopics(t *testing.T, version string) []*topic {
	t.Helper()
	files, err := filepath.Glob(filepath.Join("testdata", "recordings", version, "*"+recordingSuffix))
	if err != nil || len(files) == 0 {
		t.Fatalf("no recordings of %s: %v", version, err)
	}
	topics := make([]*topic, 0, len(files))
	for _, f := range files {
		topics = append(topics, loadTopic(t, f))
	}
	return topics
}

const recordingSuffix = ".jsonl.gz"

func loadTopic(t *testing.T, file string) *topic {
	t.Helper()
	compressed, err := os.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = compressed.Close() }()
	lines, err := gzip.NewReader(compressed)
	if err != nil {
		t.Fatalf("%s: %v", file, err)
	}
	name := strings.TrimSuffix(filepath.Base(file), recordingSuffix)
	tp := &topic{id: name[:2], name: name}
	dec := json.NewDecoder(lines)
	dec.UseNumber()
	for dec.More() {
		e := &exchange{}
		if err := dec.Decode(e); err != nil {
			t.Fatalf("%s: %v", file, err)
		}
		tp.exchanges = append(tp.exchanges, e)
	}
	return tp
}
