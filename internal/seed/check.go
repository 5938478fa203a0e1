package seed

import (
	"fmt"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"

	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/textfile"
)

// InputError describes a problem in a seed file. It never quotes the file's values, which may be
// secret.
type InputError struct {
	// Part locates the problem in a compressed or multipart file, such as "part 2". It may be
	// empty.
	Part string
	// Line is the 1-based line number, or 0 for the whole file.
	Line int
	// Problem describes the error, and Remedy how to fix it. Remedy may be empty.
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

// CheckUserData checks the header and the YAML of a cloud-config. It accepts empty user data, and
// data for other systems such as Talos, Ignition or cloudbase-init.
func CheckUserData(content string) error {
	trimmed := strings.TrimSpace(content)
	lower := strings.ToLower(trimmed)
	switch {
	case strings.HasPrefix(lower, cloudConfig+"-archive"):
		_, err := document(content)
		return err
	case isCloudConfig(content):
		return checkCloudConfig(content)
	case isForCloudInit(content):
		return nil
	case strings.HasPrefix(lower, cloudConfig+"\r"):
		return &InputError{Line: 1, Problem: "the lines end with a carriage return alone", Remedy: "Save the file with LF or CRLF line endings"}
	case strings.HasPrefix(lower, cloudConfig+`\n`), strings.HasPrefix(lower, cloudConfig+`\r\n`):
		return &InputError{Line: 1, Problem: `there are the two characters \n in place of a line break`, Remedy: "Use real line breaks, or decode a JSON string with jsondecode()"}
	case strings.HasPrefix(lower, "# cloud-config"):
		return &InputError{
			Line: lineOf(content, trimmed), Problem: "the header is not exactly " + cloudConfig,
			Remedy: "cloud-init reads the first line literally: remove the space after #",
		}
	}
	return nil
}

// CheckVendorData checks vendor data, which only cloud-init reads.
func CheckVendorData(content string) error {
	trimmed := strings.TrimSpace(content)
	if err := CheckUserData(content); err != nil || trimmed == "" || isForCloudInit(content) {
		return err
	}
	if isForCloudInit(textfile.Decode(content)) {
		return whyIgnored(content)
	}
	return &InputError{
		Line: lineOf(content, trimmed), Problem: "there is no header that cloud-init knows, so it would ignore the vendor data",
		Remedy: "Begin with " + cloudConfig + ", or with #! for a script, #include, #cloud-boothook, #part-handler, #cloud-config-archive, " +
			"## template: jinja, or the MIME headers of a multipart message",
	}
}

// isCloudConfig reports whether the first line marks the content as a cloud-config. cloud-init
// compares only its start. A line that has swallowed the whole file does not count.
func isCloudConfig(content string) bool {
	first, _, _ := strings.Cut(strings.TrimSpace(content), "\n")
	return typeOf(first) == typeConfig && !hasAnyPrefix(strings.TrimSpace(first)[len(cloudConfig):], []string{"\r", `\n`, `\r\n`})
}

// isMIME reports whether the content is a multipart MIME message.
func isMIME(content string) bool {
	lower := strings.ToLower(strings.TrimSpace(content))
	return strings.HasPrefix(lower, "content-type: multipart/") || strings.HasPrefix(lower, "mime-version:")
}

// isForCloudInit reports whether the content starts with a header that cloud-init recognizes.
func isForCloudInit(content string) bool {
	if typeOf(content) == typeConfig {
		return isCloudConfig(content)
	}
	// cloud-init ran upstart jobs until version 22.
	return typeOf(content) != "" || isMIME(content) || strings.HasPrefix(strings.ToLower(strings.TrimSpace(content)), "#upstart-job")
}

// cloudConfigKey matches a line that starts with a cloud-config key.
var cloudConfigKey = lazyregexp.New(`(?m)^"?(` + strings.Join(configKeys, "|") + `)"?:`)

// LacksHeader reports whether user data looks like a cloud-config without its header line, which
// cloud-init would ignore.
func LacksHeader(content string) bool {
	return !isForCloudInit(content) && cloudConfigKey.MatchString(content)
}

// lineOf returns the number of the first non-blank line.
func lineOf(content, trimmed string) int {
	before, _, _ := strings.Cut(content, trimmed)
	return 1 + strings.Count(before, "\n")
}

// CheckMetaData checks that meta data is YAML with an instance-id.
func CheckMetaData(content string) error {
	root, err := mapping(content)
	if err != nil {
		return err
	}
	id := valueOf(root, "instance-id")
	if id == nil || id.Kind != yaml.ScalarNode || id.Value == "" {
		return &InputError{Problem: "there is no instance-id", Remedy: "Add one: cloud-init ignores a seed without it"}
	}
	return nil
}

// CheckNetworkConfig checks that a network configuration is YAML of version 1 or 2, or is disabled,
// at the top level or under "network".
func CheckNetworkConfig(content string) error {
	root, err := mapping(content)
	if err != nil {
		return err
	}
	if below := valueOf(root, "network"); below != nil {
		root = below
	}
	if isDisabled(root) {
		return nil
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

// isDisabled reports whether a network configuration tells cloud-init to leave the network alone.
func isDisabled(network *yaml.Node) bool { return textOf(network, "config") == "disabled" }

// checkCloudConfig checks the YAML of a cloud-config, and names a joined file as the cause of an error.
func checkCloudConfig(content string) error {
	_, err := mapping(content)
	if err == nil {
		return nil
	}
	if cause := joined(content); cause != nil {
		return cause
	}
	return err
}

// document parses one YAML document. It returns nil for an empty one.
func document(content string) (*yaml.Node, error) {
	var document yaml.Node
	if err := yaml.Unmarshal([]byte(content), &document); err != nil {
		return nil, withCause(syntaxError(err), content)
	}
	if len(document.Content) == 0 {
		return nil, nil
	}
	return document.Content[0], nil
}

// mapping parses a document that must be a mapping. An empty document is an empty mapping.
func mapping(content string) (*yaml.Node, error) {
	root, err := document(content)
	if err != nil {
		return nil, err
	}
	isEmpty := root == nil || (root.Kind == yaml.ScalarNode && root.Tag == "!!null")
	if isEmpty {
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
	yamlLine = lazyregexp.New(`^yaml: (?:line (\d+): )?`)
	// yamlAnchor matches the only text from the file that the parser's errors quote.
	yamlAnchor = lazyregexp.New(`anchor '[^']*'`)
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

// pastingFaults are what copying does to YAML, and the parser's errors do not name.
var pastingFaults = []struct {
	pattern *lazyregexp.Regexp
	remedy  string
}{
	{lazyregexp.New("(?m)^```"), "Line %d is a Markdown code fence: remove it"},
	{lazyregexp.New(`(?m)^[ -]*([\w-]+:)?[\x{a0}\x{200b}]`), "Line %d has a no-break space or an invisible character: use plain spaces"},
	{lazyregexp.New(`(?m)^\t`), "Line %d is indented with a tab: use spaces"},
	{lazyregexp.New(`(?m)^ *[–—•] `), "Line %d has a typographic dash or a bullet: use -"},
	{lazyregexp.New(`(?m)^[ -]*([\w-]+: )?[“‘]`), "Line %d has typographic quotes: use straight ones"},
}

// withCause adds the likely cause to a syntax error.
func withCause(problem *InputError, content string) *InputError {
	for _, fault := range pastingFaults {
		if at := fault.pattern.FindStringIndex(content); at != nil {
			problem.Remedy = fmt.Sprintf(fault.remedy, 1+strings.Count(content[:at[0]], "\n"))
			break
		}
	}
	return problem
}
