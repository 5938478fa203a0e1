package seed

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"

	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/textfile"
)

// maxFindings limits the number of warnings for one file.
const maxFindings = 10

// Report lists the parts of a valid file that cloud-init would ignore or drop.
type Report struct {
	Warnings []*InputError
	// PrivateKey locates a private key that is given as a public SSH key, or is nil.
	PrivateKey *InputError
}

// inspection mirrors how cloud-init reads one file.
type inspection struct {
	Report
	// part names the current part of the file, or is "" for the file itself.
	part string
	// unpacked counts the bytes decompressed so far, and parts the parts seen.
	unpacked, parts int
	// configs are the cloud-configs in the order in which cloud-init merges them.
	configs []*yaml.Node
	// shellScripts and templates are the shell scripts and the Jinja templates.
	shellScripts, templates []partText
	// keys maps their top-level keys, and scripts the file names of scripts, to the part that
	// defines them.
	keys, scripts map[string]string
	// handler is set once a part handler has been seen, since it may accept any content type.
	handler bool
	// texts are all parts, decoded. includes is set if one of them includes data from a URL.
	texts    []string
	includes bool
	// sshKeys are the entries of all lists of public SSH keys.
	sshKeys []string
}

// partText is the text of a named part.
type partText struct{ part, text string }

func newInspection() *inspection {
	return &inspection{keys: map[string]string{}, scripts: map[string]string{}}
}

func (in *inspection) warn(line int, problem, remedy string) {
	if len(in.Warnings) < maxFindings {
		in.Warnings = append(in.Warnings, &InputError{Part: in.part, Line: line, Problem: problem, Remedy: remedy})
	}
}

// InspectUserData reports the parts of user data or vendor data that cloud-init would ignore or
// drop, including inside gzip and MIME. Data for Talos, Ignition and cloudbase-init gets no
// warning.
func InspectUserData(content string) Report { return inspectUserData(content).Report }

func inspectUserData(content string) *inspection {
	in := newInspection()
	if isGzip(content) {
		var ok bool
		content, ok = in.gunzip(content)
		if !ok {
			return in
		}
		in.part = "inside the gzip"
	}
	// This is how cloud-init detects a MIME message.
	const headerWindow = 4096
	hasVersion := strings.Contains(strings.ToLower(content[:min(len(content), headerWindow)]), "mime-version:")
	switch {
	case hasVersion && typeOf(content) == "" && mimeStart.MatchString(content):
		in.message(content)
	case isMIME(content) && hasVersion:
		in.warn(1, "there is whitespace before the MIME headers, so all of it is ignored", "Remove the whitespace; an indented heredoc must begin with <<-")
	case isMIME(content):
		in.warn(1, "the MIME message has no MIME-Version header, so all of it is ignored", "Add the line MIME-Version: 1.0")
	default:
		in.content(typeOf(content), content, "")
	}
	return in
}

// The content types that cloud-init handles.
const (
	typeConfig   = "text/cloud-config"
	typeArchive  = "text/cloud-config-archive"
	typePatch    = "text/cloud-config-jsonp"
	typeScript   = "text/x-shellscript"
	typeJinja    = "text/jinja2"
	typeHandler  = "text/part-handler"
	typeBoothook = "text/cloud-boothook"
)

// typesByHeader maps headers to content types. Longer headers come before their prefixes.
var typesByHeader = [][2]string{
	{"#cloud-config-archive", typeArchive},
	{"#cloud-config-jsonp", typePatch},
	{cloudConfig, typeConfig},
	{"#!", typeScript},
	{"## template: jinja", typeJinja},
	{"#part-handler", typeHandler},
	{"#cloud-boothook", typeBoothook},
	{"#include-once", "text/x-include-once-url"},
	{"#include", "text/x-include-url"},
}

// typeOf returns the content type that cloud-init derives from the first line, or "".
func typeOf(content string) string {
	content = strings.TrimSpace(content)
	for _, each := range typesByHeader {
		if header := each[0]; len(content) >= len(header) && strings.EqualFold(content[:len(header)], header) {
			return each[1]
		}
	}
	return ""
}

// content inspects a text of the given content type. mergeType is its Merge-Type header, if any.
func (in *inspection) content(contentType, content, mergeType string) {
	in.texts, in.includes = append(in.texts, content), in.includes || strings.HasPrefix(contentType, "text/x-include")
	switch contentType {
	case "":
		if cause := whyIgnored(content); cause != nil {
			in.warn(cause.Line, cause.Problem, cause.Remedy)
		}
	case typeConfig:
		if header, _, _ := strings.Cut(strings.TrimSpace(content), "\n"); keyInHeader.MatchString(header) {
			in.warn(lineOf(content, header), "a key follows "+cloudConfig+" on the same line, where it is a comment", "Put a line break after the header")
		}
		in.cloudConfig(content, mergeType)
	case typeArchive:
		in.archive(content)
	case typeHandler:
		in.handler = true
	case typePatch:
		if _, patch, _ := strings.Cut(content, "["); !json.Valid([]byte("[" + patch)) {
			in.warn(0, "the JSON patch is not a valid JSON list, so it is dropped", "")
		}
	case typeJinja:
		in.template(content)
	default:
		switch {
		case !strings.HasPrefix(contentType, typeScript):
		case strings.HasPrefix(content, "#!"):
			in.script(content)
		default:
			in.warn(1, "the script does not begin with #!, so it cannot be executed",
				"Put #!/bin/sh first, without a blank line, indentation or byte order mark before it; an indented heredoc must begin with <<-")
		}
	}
}

// template inspects a Jinja template as far as possible without rendering it.
func (in *inspection) template(content string) {
	in.templates = append(in.templates, partText{in.part, content})
	_, body, _ := strings.Cut(content, "\n")
	switch contentType := typeOf(body); {
	case strings.HasPrefix(strings.TrimSpace(body), "{"):
	case contentType == "" || contentType == typeJinja:
		in.warn(2, "no header follows ## template: jinja, so the template is ignored", "Make #cloud-config or #!/bin/sh its second line")
	case contentType == typeConfig && !jinjaSyntax.MatchString(body):
		in.cloudConfig(content, "")
	}
}

func isGzip(content string) bool { return strings.HasPrefix(content, "\x1f\x8b") }

var errTooLarge = errors.New("too large")

// gunzip unpacks at most limit bytes.
func gunzip(content string, limit int) (string, error) {
	reader, err := gzip.NewReader(strings.NewReader(content))
	if err != nil {
		return "", err
	}
	var unpacked bytes.Buffer
	_, err = io.Copy(&unpacked, io.LimitReader(reader, int64(limit)+1))
	if unpacked.Len() > limit {
		err = errTooLarge
	}
	return unpacked.String(), err
}

func (in *inspection) gunzip(content string) (string, bool) {
	unpacked, err := gunzip(content, MaxContent-in.unpacked)
	in.unpacked = min(in.unpacked+len(unpacked), MaxContent)
	switch {
	case errors.Is(err, errTooLarge):
		in.warn(0, fmt.Sprintf("it unpacks to more than %d bytes and is not checked", MaxContent), "")
	case err != nil:
		in.warn(0, "the gzip data is truncated or damaged, so all of it is ignored", "Compress with base64gzip(), or read a .gz file with filebase64()")
	}
	return unpacked, err == nil
}

var (
	jinjaSyntax = lazyregexp.New(`\{[{%#]`)
	mimeStart   = lazyregexp.New(`^(From |[!-9;-~]+:)`)
	keyInHeader = lazyregexp.New(`^` + cloudConfig + `\s*"?\w+"?:`)
	// lateHeader matches a header that is preceded by comments or YAML markers.
	lateHeader = lazyregexp.New(`(?i)\A(?:[ \t]*(?:#.*|---.*|%.*)?\r?\n)+?[ \t]*(?:#cloud-config|#!/)`)
	fileName   = lazyregexp.New(`(?i)^([^\s{<#]*[/\\][^\s]*|[^\n{<#]+\.(ya?ml|cfg|conf|txt|sh|tpl|tftpl|tmpl|gz|ign|json|ps1))$`)
	// otherSystem matches data for Talos, Ignition, cloudbase-init, Kairos or Bottlerocket.
	otherSystem = lazyregexp.New(`(?im)\A\s*(#ps1|rem\s+cmd|<powershell|<script|<\?xml|<unattend|-----BEGIN CERTIFICATE|#(kairos|node)-config)|` +
		`^"?(machine|cluster|apiVersion)"?:|^"?version"?:\s*"?v1alpha|^\[settings|"(ignition|machine)"\s*:`)
	otherCompression = []string{"\xfd7zXZ", "BZh", "\x28\xb5\x2f\xfd", "PK\x03\x04"}
)

// whyIgnored explains why cloud-init ignores content that has no known header. It returns nil if
// the content is empty or meant for another system.
func whyIgnored(content string) *InputError {
	cause := func(line int, problem, remedy string) *InputError {
		return &InputError{Line: line, Problem: problem + ", so cloud-init ignores all of it", Remedy: remedy}
	}
	text := textfile.Decode(content)
	trimmed := strings.TrimSpace(text)
	hasHeader := typeOf(text) != "" || isMIME(text)
	switch {
	case trimmed == "", !hasHeader && otherSystem.MatchString(text):
		return nil
	case textfile.IsUTF16(content):
		return cause(0, "it is encoded in UTF-16", "Save it as UTF-8 without a byte order mark (BOM)")
	case strings.HasPrefix(content, textfile.BOM):
		return cause(1, "it begins with a byte order mark (BOM)", "Save it as UTF-8 without a BOM, or use trimprefix(file(…), \"\\ufeff\")")
	case isGzip(content):
		return cause(0, "it is compressed twice, or is a gzip part without the type application/gzip", "Compress it once")
	case hasAnyPrefix(content, otherCompression):
		return cause(0, "it is compressed with something other than gzip", "Compress it with base64gzip()")
	case !utf8.ValidString(content) || strings.ContainsRune(content, 0):
		return nil
	case lateHeader.MatchString(text):
		return cause(1+strings.Count(lateHeader.FindString(text), "\n"), "the header is not the first line", "Remove the --- or the comments before it")
	case strings.HasPrefix(trimmed, "```"):
		return cause(1, "it is in a Markdown code fence", "Remove the lines with ```")
	case typeOf(textfile.Bare(text)) != "":
		return cause(1, "there is a quote or an invisible character before the header", "Remove it")
	case isEncoded(trimmed):
		return cause(0, "it is still in base64", "Use user_data_base64 for base64 data, such as the default output of cloudinit_config, "+
			"and encode the data only once")
	case strings.HasPrefix(trimmed, "http://") || strings.HasPrefix(trimmed, "https://"):
		return cause(1, "it is a URL", "Put the line #include before it")
	case fileName.MatchString(trimmed):
		return cause(0, "it is the name of a file, not its content", "Read the file with file() or templatefile()")
	case LacksHeader(text):
		return cause(1, "it looks like a cloud-config, but may lack its first line", "Begin with "+cloudConfig)
	}
	return cause(1, "it begins with no header that cloud-init knows",
		"Begin with "+cloudConfig+", or with #!/bin/sh for a script. If the data is for another system, that system receives it unchanged")
}

func hasAnyPrefix(content string, prefixes []string) bool {
	for _, prefix := range prefixes {
		if strings.HasPrefix(content, prefix) {
			return true
		}
	}
	return false
}

// isEncoded reports whether a text is base64-encoded gzip or cloud-init data.
func isEncoded(text string) bool {
	decoded, err := base64.StdEncoding.DecodeString(text)
	return err == nil && (isGzip(string(decoded)) || isForCloudInit(textfile.Decode(string(decoded))))
}
