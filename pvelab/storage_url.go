package pvelab

import (
	"cmp"
	"path"
	"strings"
)

// urlMetadata describes the file at a URL. Like a download, it asks only loopback servers.
func urlMetadata(c *call) (any, error) {
	url := c.params.str("url")
	c.lab.mu.Unlock()
	file, err := c.lab.remote(c.ctx, url)
	c.lab.mu.Lock()
	switch {
	case file == nil:
		host, _ := hostOf(url)
		return nil, fail("invalid server response: '500 Can't connect to %s (Connection refused)'", host)
	case err != nil:
		return nil, fail("invalid server response: '%s'", err)
	}
	found := map[string]any{}
	if location, _, _ := strings.Cut(url, "?"); file.name != "" || !strings.HasSuffix(location, "/") {
		found["filename"] = cmp.Or(file.name, path.Base(location))
	}
	if file.size > 0 {
		found["size"] = file.size
	}
	if kind, _, _ := strings.Cut(file.kind, ";"); kind != "" {
		found["mimetype"] = kind
	}
	return found, nil
}
