package pvelab

// roundTripTexts converts a guest's values to what PVE reads back from its file: a single character
// above U+00FF turns all of them into their UTF-8 bytes. Descriptions are exempt because they are
// percent-encoded.
func (g *guest) roundTripTexts() {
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

// setSnapshotDescription sets a snapshot's description as it reads back. Perl treats "0" as no
// description.
func (g *guest) setSnapshotDescription(snap guestConfig, text string) {
	switch {
	case text == "0" || ctDescription(text) == "":
		delete(snap, "description")
	case g.kind == kindLXC:
		snap["description"] = ctDescription(text)
	default:
		snap.set("description", text)
	}
}
