package pvelab

import (
	"maps"
	"strings"
	"time"

	"terraform-provider-proxmox/pvelab/internal/guestconf"
	"terraform-provider-proxmox/pvelab/internal/remote"
)

// pullTime is how long pulling an OCI image takes.
const pullTime = 3 * time.Second

// ociPull starts a task that pulls an OCI image. The lab contacts no registry: it invents the image.
func ociPull(c *call) (any, error) {
	l, reference := c.lab, c.params.str("reference")
	s, err := l.storage(c.node, c.params.str("storage"))
	if err != nil {
		return nil, err
	}
	if s.path == "" {
		return nil, fail("can't upload to storage type '%s', not a file based storage!", s.kind)
	}
	if !s.allows("vztmpl") {
		return nil, fail("storage '%s' is not configured for content-type 'vztmpl'", s.id)
	}
	file, err := l.uploadName("vztmpl", orDefault(c.params.str("filename"), reference)+".tar")
	if err != nil {
		return nil, err
	}
	name, err := s.parse("vztmpl/" + file)
	if err != nil {
		return nil, err
	}
	if s.at(c.node)[s.id+":"+name.name] != nil {
		return nil, fail("refusing to override existing file '%s'", file)
	}
	return l.startTask(c, c.node, "ociregistrypull", file, func(t *task) error {
		t.logf("Getting image source signatures")
		if err := t.sleep(pullTime); err != nil {
			return err
		}
		t.logf("Writing manifest to image destination")
		l.locked(func() { s.put(c.node, name, remote.SyntheticSize).reference = reference })
		return nil
	}), nil
}

// applyOCI maps the configuration of an OCI image to the container's, over the request's values. The
// lab's images run a program with the name of their repository.
func (cr *ctCreation) applyOCI(reference string, log logger) {
	program, version, _ := strings.Cut(reference[strings.LastIndex(reference, "/")+1:], ":")
	maps.Copy(cr.set, guestConfig{
		"entrypoint": "/usr/bin/" + program, "cmode": "console", "env": "PATH=/usr/local/bin:/usr/bin:/bin\x00VERSION=" + version,
	})
	if program == "elasticsearch" { // The API's pattern for env does not allow this name.
		cr.set["env"] += "\x00discovery.type=single-node"
	}
	for _, key := range sortedKeys(cr.set) {
		if guestconf.IsNet(key) && guestconf.ParseProps(cr.set[key], "")["host-managed"] == "" {
			log("Auto-Enabling host-managed network for network device %s.", key)
			cr.set[key] += ",host-managed=1"
		}
	}
}

// runsApplication reports whether a container starts the program of an OCI image, which configures no interface.
func (g *guest) runsApplication() bool {
	return g.conf["entrypoint"] != "" && strings.Contains(g.conf[rawLines], "lxc.signal.halt")
}
