package codec

import (
	"encoding/json"
	"maps"
	"slices"
)

// DiskFormats are the disk formats that a storage supports, sorted. It is empty if the storage does
// not report them.
type DiskFormats []string

// UnmarshalJSON reads the pair of supported formats and default format that versions 8 and 9
// both send: [{"raw": 1}, "raw"].
func (f *DiskFormats) UnmarshalJSON(data []byte) error {
	var pair []json.RawMessage
	if err := json.Unmarshal(data, &pair); err != nil || len(pair) == 0 {
		return err
	}
	var supported map[string]Bool
	if err := json.Unmarshal(pair[0], &supported); err != nil {
		return err
	}
	maps.DeleteFunc(supported, func(_ string, is Bool) bool { return !bool(is) })
	*f = slices.Sorted(maps.Keys(supported))
	return nil
}

// Supported returns the formats of an active storage. Version 8 reports none for a storage that
// supports only raw.
func (f DiskFormats) Supported() []string {
	if len(f) == 0 {
		return []string{"raw"}
	}
	return f
}
