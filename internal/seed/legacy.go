package seed

// Builds up to 2d28bcfb wrote seeds in the legacy format: without path tables and Joliet, without
// [Defaults], and with the network in version 2. A guest keeps such a seed until its inputs change, so
// the provider must recognize it and be able to write it again, byte for byte.

// NewLegacyImage lays out the four files of cloud-init in the legacy format.
func NewLegacyImage(f Files) *Image {
	files := f.list()
	only := volume{label: Label, application: "github.com/kdomanski/iso9660", root: primarySector + 2, rootSize: sector}
	return &Image{head: writeHead([]volume{only}, files, only.root+1), files: files}
}

// LegacyConfig renders the network configuration in the legacy format.
func (n Network) LegacyConfig() (string, error) { return YAML(n.version2(false)) }
