package seed

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"

	"terraform-provider-proxmox/internal/textfile"
)

// InputError is what is wrong with a file of a seed. It never repeats values of
// the file, which may be secret.
type InputError struct {
	// Part says where in a compressed or multipart file it is, such as "part 2"; may be empty.
	Part string
	// Line is the line that is wrong, from 1 on; 0 stands for the whole file.
	Line int
	// Problem says what is wrong, Remedy what to do about it; a remedy may be
	// empty.
	Problem, Remedy string
}

func (e *InputError) Error() string {
	text := e.Problem
	if e.Line > 0 {
		text = fmt.Sprintf("line %d: %s", e.Line, text)
	}
	if e.Part != "" {
		text = e.Part + ": " + text
	}
	if e.Remedy != "" {
		text += ". " + e.Remedy
	}
	return text
}

const cloudConfig = "#cloud-config"

// CheckUserData checks user data: of a cloud-config its header and its YAML. What is
// another system's, such as Talos', Ignition's or cloudbase-init's, is fine as it is, and
// so are empty user data.
func CheckUserData(content string) error {
	trimmed := strings.TrimSpace(content)
	lower := strings.ToLower(trimmed)
	switch {
	case strings.HasPrefix(lower, cloudConfig+"-archive"):
		_, err := document(content)
		return err
	case isCloudConfig(content):
		return checkMapping(content)
	case isForCloudInit(content):
		return nil
	case strings.HasPrefix(lower, cloudConfig+"\r"):
		return &InputError{Line: 1, Problem: "the lines end with a carriage return alone", Remedy: "Save the file with LF or CRLF line endings"}
	case strings.HasPrefix(lower, cloudConfig) || strings.HasPrefix(lower, "# cloud-config"):
		return &InputError{
			Line: lineOf(content, trimmed), Problem: "the header is not exactly " + cloudConfig,
			Remedy: "cloud-init reads the first line literally, without blanks or further words",
		}
	}
	return nil
}

// CheckVendorData checks vendor data, which nobody but cloud-init reads.
func CheckVendorData(content string) error {
	trimmed := strings.TrimSpace(content)
	if err := CheckUserData(content); err != nil || trimmed == "" || isForCloudInit(content) {
		return err
	}
	if isForCloudInit(textfile.Decode(content)) {
		return whyIgnored(content)
	}
	return &InputError{
		Line: lineOf(content, trimmed), Problem: "there is no header that cloud-init knows, so that it would ignore the vendor data",
		Remedy: "Begin with " + cloudConfig + ", or with #! for a script, #include, #cloud-boothook, #part-handler, #cloud-config-archive, " +
			"## template: jinja, or the MIME headers of a multipart message",
	}
}

// isCloudConfig reports whether a content is a cloud-config by its first line.
func isCloudConfig(content string) bool {
	first, _, _ := strings.Cut(strings.TrimSpace(content), "\n")
	return strings.EqualFold(strings.TrimSpace(first), cloudConfig)
}

// isMessage reports whether a content is a MIME message, which has several parts.
func isMessage(content string) bool {
	lower := strings.ToLower(strings.TrimSpace(content))
	return strings.HasPrefix(lower, "content-type: multipart/") || strings.HasPrefix(lower, "mime-version:")
}

// isForCloudInit reports whether a content begins as cloud-init wants it.
func isForCloudInit(content string) bool {
	if typeOf(content) == typeConfig {
		return isCloudConfig(content)
	}
	// cloud-init ran upstart jobs until version 22.
	return typeOf(content) != "" || isMessage(content) || strings.HasPrefix(strings.ToLower(strings.TrimSpace(content)), "#upstart-job")
}

// cloudConfigKey is a line that begins with a key of a cloud-config.
var cloudConfigKey = regexp.MustCompile(`(?m)^"?(` + strings.Join(configKeys, "|") + `)"?:`)

// LacksHeader reports whether user data look like a cloud-config whose first line was
// forgotten: cloud-init would ignore them.
func LacksHeader(content string) bool {
	return !isForCloudInit(content) && cloudConfigKey.MatchString(content)
}

// lineOf is the line on which the first text of a content is.
func lineOf(content, trimmed string) int {
	before, _, _ := strings.Cut(content, trimmed)
	return 1 + strings.Count(before, "\n")
}

// CheckMetaData checks meta data: YAML that names an instance.
func CheckMetaData(content string) error {
	root, err := mapping(content)
	if err != nil {
		return err
	}
	id := valueOf(root, "instance-id")
	if id == nil || id.Kind != yaml.ScalarNode || id.Value == "" {
		return &InputError{Problem: "there is no instance-id", Remedy: "cloud-init accepts a seed only with one"}
	}
	return nil
}

// CheckNetworkConfig checks a network configuration: YAML of version 1 or 2, at
// the top or below "network".
func CheckNetworkConfig(content string) error {
	root, err := mapping(content)
	if err != nil {
		return err
	}
	if below := valueOf(root, "network"); below != nil {
		root = below
	}
	version := valueOf(root, "version")
	if version == nil {
		return &InputError{Problem: "there is no version", Remedy: "Begin with version: 2, as netplan does"}
	}
	if version.Value != "1" && version.Value != "2" {
		return &InputError{Line: version.Line, Problem: "the version is neither 1 nor 2"}
	}
	return nil
}

func checkMapping(content string) error {
	_, err := mapping(content)
	return err
}

// document parses one YAML document; nil is an empty one.
func document(content string) (*yaml.Node, error) {
	var document yaml.Node
	if err := yaml.Unmarshal([]byte(content), &document); err != nil {
		return nil, syntaxError(err)
	}
	if len(document.Content) == 0 {
		return nil, nil
	}
	return document.Content[0], nil
}

// mapping parses a document that is a mapping, and returns it; an empty document
// is an empty mapping.
func mapping(content string) (*yaml.Node, error) {
	root, err := document(content)
	if err != nil {
		return nil, err
	}
	if root == nil || root.Kind == yaml.ScalarNode && root.Tag == "!!null" {
		return &yaml.Node{Kind: yaml.MappingNode}, nil
	}
	if root.Kind != yaml.MappingNode {
		return nil, &InputError{Line: root.Line, Problem: "it is not a mapping: keys with values are expected"}
	}
	return root, nil
}

func valueOf(node *yaml.Node, key string) *yaml.Node {
	for i := 0; i+1 < len(node.Content); i += 2 {
		if node.Content[i].Value == key {
			return node.Content[i+1]
		}
	}
	return nil
}

var (
	yamlLine = regexp.MustCompile(`^yaml: (?:line (\d+): )?`)
	// yamlAnchor is the one word of the file that the parser repeats.
	yamlAnchor = regexp.MustCompile(`anchor '[^']*'`)
)

func syntaxError(err error) *InputError {
	text := err.Error()
	problem := &InputError{}
	if match := yamlLine.FindStringSubmatch(text); match != nil {
		text = strings.TrimPrefix(text, match[0])
		if line, convErr := strconv.Atoi(match[1]); convErr == nil {
			problem.Line = line
		}
	}
	problem.Problem = "it is not YAML: " + yamlAnchor.ReplaceAllString(text, "anchor")
	return problem
}
