package pvelab

import (
	"bytes"
	"encoding/json"
	"slices"
	"strconv"
)

// encode returns a response's body.
func encode(body any) []byte {
	w := jsonWriter{text: make([]byte, 0, 1024)}
	if w.value(body); w.err != nil {
		return []byte(`{"data":null,"message":"` + w.err.Error() + `"}`)
	}
	return w.text
}

// jsonWriter writes what encoding/json would, without escaping HTML. It knows the types of most responses, for which
// the library's reflection would be a third of the lab's work.
type jsonWriter struct {
	text []byte
	err  error
}

func (w *jsonWriter) value(value any) {
	switch value := value.(type) {
	case string:
		w.string(value)
	case int:
		w.int(value)
	case int64:
		w.text = strconv.AppendInt(w.text, value, 10)
	case map[string]any:
		writeObject(w, value, w.value)
	case map[string]map[string]int:
		writeObject(w, value, func(inner map[string]int) { writeObject(w, inner, w.int) })
	case []map[string]any:
		w.list(value)
	default:
		w.other(value)
	}
}

func (w *jsonWriter) int(number int) { w.text = strconv.AppendInt(w.text, int64(number), 10) }

func (w *jsonWriter) string(text string) {
	for i := range len(text) {
		if c := text[i]; c < ' ' || c > '~' || c == '"' || c == '\\' {
			w.other(text)
			return
		}
	}
	w.text = append(append(append(w.text, '"'), text...), '"')
}

func (w *jsonWriter) list(objects []map[string]any) {
	if objects == nil {
		w.other(nil)
		return
	}
	w.text = append(w.text, '[')
	for i, object := range objects {
		if i > 0 {
			w.text = append(w.text, ',')
		}
		w.value(object)
	}
	w.text = append(w.text, ']')
}

func writeObject[V any](w *jsonWriter, object map[string]V, write func(V)) {
	if object == nil {
		w.other(nil)
		return
	}
	keys := make([]string, 0, 64)
	for key := range object {
		keys = append(keys, key)
	}
	slices.Sort(keys)
	w.text = append(w.text, '{')
	for i, key := range keys {
		if i > 0 {
			w.text = append(w.text, ',')
		}
		w.string(key)
		w.text = append(w.text, ':')
		write(object[key])
	}
	w.text = append(w.text, '}')
}

func (w *jsonWriter) other(value any) {
	written := bytes.NewBuffer(w.text)
	encoder := json.NewEncoder(written)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(value); err != nil {
		w.err = err
	}
	w.text = bytes.TrimSuffix(written.Bytes(), []byte("\n"))
}
