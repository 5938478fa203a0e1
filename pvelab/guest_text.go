package pvelab

// settleTexts has a guest's texts be what PVE reads back from its file: one character above
// U+00FF turns all of them into their UTF-8 bytes. Descriptions are percent-encoded there.
func (g *guest) settleTexts() {
	sections := append(mapValues(g.snapshots), g.conf, g.pending)
	wide := false
	for _, conf := range sections {
		for key, value := range conf {
			wide = wide || key != "description" && isWide(value)
		}
	}
	if !wide {
		return
	}
	for _, conf := range sections {
		for key, value := range conf {
			if key != "description" {
				conf[key] = asBytes(value)
			}
		}
	}
}

// describeSnapshot sets a snapshot's description as it reads back. Perl takes "0" for none.
func (g *guest) describeSnapshot(snap guestConfig, text string) {
	switch {
	case text == "0" || ctDescription(text) == "":
		delete(snap, "description")
	case g.kind == kindLXC:
		snap["description"] = ctDescription(text)
	default:
		snap.set("description", text)
	}
}
