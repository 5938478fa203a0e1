package pvelab

import (
	"regexp"
	"slices"
)

// deviation is a group of recorded exchanges to which the lab deliberately responds differently.
type deviation struct {
	// version is "" for all versions that have the topic.
	version, topic string
	numbers        []int
	why            string
}

const noMakers = "the response lists CPU vendors"

// Every deviation must still apply: the test fails if the lab's response matches the recording.
var deviations = []deviation{
	{"", "03", []int{11}, noMakers},
	{"", "03", []int{12}, "the response describes each revision of a machine type, and the recorded 9.2 had an older QEMU than Proxmox VE's own"},
	{"", "05", []int{33}, "the ACME stub of the recorded node had no plugins"},
}

func whyDifferent(version, topicID string, n int) string {
	for _, d := range deviations {
		if (d.version == "" || d.version == version) && d.topic == topicID && slices.Contains(d.numbers, n) {
			return d.why
		}
	}
	return ""
}

// omission is a group of endpoints that the lab does not serve.
type omission struct {
	endpoint *regexp.Regexp
	why      string
}

func omit(endpoint, why string) omission {
	return omission{regexp.MustCompile(`^\w+ ` + endpoint), why}
}

// The first matching omission applies.
var omissions = []omission{
	omit(`/cluster/backup`, "backup previews, which the provider does not use"),
	omit(`.*/import-metadata$`, "the lab does not parse appliances"),
	omit(`.*/(vncproxy|monitor|sendkey|vncwebsocket|spiceproxy|termproxy)$`, "the lab's guests have no console"),
	omit(`.*/rrddata$`, "the lab keeps no performance history"),
	omit(`.*/agent/set-user-password$`, "the lab's guests have no accounts"),
	omit(`/cluster/`, "administration of the cluster beyond guests, storages and access"),
	omit(`/nodes/{node}/`, "administration of the node itself"),
}

func whyUnserved(endpoint string) string {
	for _, o := range omissions {
		if o.endpoint.MatchString(endpoint) {
			return o.why
		}
	}
	return ""
}
