package seed

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"mime"
	"mime/multipart"
	"mime/quotedprintable"
	"net/mail"
	"net/textproto"
	"slices"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"

	"terraform-provider-proxmox/internal/lazyregexp"
)

// maxNesting limits the depth of nested messages, since each level is read again.
const maxNesting = 8

var gzipType = lazyregexp.New(`^application/(x-)?(gzip|gzipped|gunzip|gzip-compressed|compress|compressed)$`)

// message inspects a MIME message.
func (in *inspection) message(content string) {
	if strings.HasPrefix(content, "From ") { // The envelope line that Python writes.
		_, content, _ = strings.Cut(content, "\n")
	}
	message, err := mail.ReadMessage(strings.NewReader(content))
	if err != nil {
		in.warn(0, "the MIME headers cannot be read", "End them with a blank line")
		return
	}
	if _, parameters, _ := mime.ParseMediaType(message.Header.Get("Content-Type")); parameters["boundary"] != "" {
		if before, after, _ := strings.Cut(content, "\n--"+parameters["boundary"]+"--"); strings.TrimSpace(after) != "" {
			in.warn(2+strings.Count(before, "\n"), "text follows the closing boundary of the MIME message, and is ignored", "Make it a part of the message")
		}
	}
	in.entity(textproto.MIMEHeader(message.Header), message.Body, 0)
}

// entity inspects a message or one of its parts.
func (in *inspection) entity(header textproto.MIMEHeader, body io.Reader, depth int) {
	contentType, parameters, _ := mime.ParseMediaType(header.Get("Content-Type"))
	switch {
	case depth > maxNesting:
		in.warn(0, fmt.Sprintf("MIME messages are nested more than %d deep and are not checked", maxNesting), "")
		return
	case strings.HasPrefix(contentType, "multipart/"):
		in.multipart(multipart.NewReader(body, parameters["boundary"]), depth)
		return
	}
	in.nextPart()
	content, ok := in.decode(header, body)
	if ok && gzipType.MatchString(contentType) {
		contentType = ""
		content, ok = in.gunzip(content)
	}
	if !ok {
		return
	}
	switch contentType {
	case "", "text/plain", "text/x-not-multipart":
		contentType = typeOf(content)
	case typeScript:
		contentType = cmp.Or(typeOf(content), typeScript)
	}
	_, disposition, _ := mime.ParseMediaType(header.Get("Content-Disposition"))
	in.typed(contentType, content, disposition["filename"], cmp.Or(header.Get("Merge-Type"), header.Get("X-Merge-Type")))
}

func (in *inspection) multipart(reader *multipart.Reader, depth int) {
	for found := false; ; found = true {
		part, err := reader.NextRawPart()
		switch {
		case err == nil:
			in.entity(part.Header, part, depth+1)
			continue
		case !errors.Is(err, io.EOF) && found:
			in.warn(0, "the headers of the next MIME part cannot be read", "End each part's headers with a blank line")
		case !found:
			in.warn(0, "no part of the MIME message can be read, so all of it is ignored",
				"Begin each part with -- and the boundary of the Content-Type header, without indentation, and end its headers with a blank line")
		}
		return
	}
}

func (in *inspection) nextPart() {
	in.parts++
	in.part = fmt.Sprintf("part %d", in.parts)
}

// decode reverses a part's transfer encoding.
func (in *inspection) decode(header textproto.MIMEHeader, body io.Reader) (string, bool) {
	raw, _ := io.ReadAll(body) // cloud-init accepts a last part without its closing boundary.
	content := string(raw)
	switch strings.ToLower(header.Get("Content-Transfer-Encoding")) {
	case "base64":
		decoded, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(strings.Join(strings.Fields(content), ""), "="))
		if err != nil {
			in.warn(0, "it is declared as base64 but is not", "Encode it, or remove its Content-Transfer-Encoding header")
		}
		return string(decoded), err == nil
	case "quoted-printable":
		decoded, err := io.ReadAll(quotedprintable.NewReader(strings.NewReader(content)))
		return string(decoded), err == nil
	}
	if i := strings.IndexFunc(content, func(r rune) bool { return r >= utf8.RuneSelf }); i >= 0 {
		in.warn(1+strings.Count(content[:i], "\n"), "it has a character that is not ASCII, so cloud-init 22 garbles or drops the MIME part",
			"Use only ASCII, or encode the part in base64 with Content-Transfer-Encoding: base64")
	}
	return content, true
}

// typed inspects a part of a message or an archive.
func (in *inspection) typed(contentType, content, name, mergeType string) {
	known := contentType == "" || slices.ContainsFunc(typesByHeader, func(each [2]string) bool { return each[1] == contentType }) ||
		slices.Contains([]string{typeScript + "-per-boot", typeScript + "-per-instance", typeScript + "-per-once"}, contentType)
	switch {
	case otherSystem.MatchString(content) && contentType != typeConfig:
		return
	case !known && !in.handler:
		in.warn(0, "cloud-init has no handler for its content type, so the part is ignored", "Use "+typeConfig+" or "+typeScript)
		return
	case contentType == typeScript && name != "":
		if earlier, taken := in.scripts[name]; taken {
			in.warn(0, "it has the same file name as "+earlier+", whose script it overwrites", "Give each part its own filename")
		}
		in.scripts[name] = in.part
	}
	in.content(contentType, content, mergeType)
}

// archive inspects a cloud-config archive, whose entries are strings or mappings.
func (in *inspection) archive(content string) {
	root := in.yaml(content)
	if root == nil {
		return
	}
	if root.Kind != yaml.SequenceNode {
		in.warn(root.Line, "the archive is not a list, so all of it is ignored", "")
		return
	}
	for _, entry := range root.Content {
		in.nextPart()
		text := entry.Value
		if entry.Kind == yaml.MappingNode {
			text = textOf(entry, "content")
		}
		contentType := cmp.Or(textOf(entry, "type"), typeOf(text), typeConfig)
		if binary := valueOf(entry, "content"); contentType != typeArchive && (binary == nil || binary.Tag != "!!binary") {
			in.typed(contentType, text, textOf(entry, "filename"), cmp.Or(textOf(entry, "Merge-Type"), textOf(entry, "X-Merge-Type")))
		}
	}
}

func textOf(node *yaml.Node, key string) string {
	if value := valueOf(node, key); value != nil {
		return value.Value
	}
	return ""
}
