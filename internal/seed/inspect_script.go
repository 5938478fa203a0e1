package seed

import (
	"encoding/base64"
	"strings"

	"go.yaml.in/yaml/v4"

	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/textfile"
)

const useParts = "Give each its own part of a MIME message, as the cloudinit_config data source does"

var (
	shell = lazyregexp.New(`^#! ?\S*/(env +)?(ba|da|a|k|z)?sh\b`)
	// gluedHeader matches the header of a file that was appended to a line without a line break.
	gluedHeader  = lazyregexp.New(`[^\s#'"{\x{feff}]\x{feff}?(#!/\S+( \S+)?|#cloud-config)\s*$`)
	hereDocument = lazyregexp.New(`^<<(-?)[ \t]*\\?['"]?([A-Za-z_][\w-]*)`)
	// typographic matches what word processors and web pages put in place of a shell's syntax.
	typographic = lazyregexp.New(`[“”‘’\x{a0}\x{200b}\x{feff}]|\s[–—]\w`)
	endsScript  = lazyregexp.New(`^(exit\b|exec [^<>0-9])`)
)

// script inspects a script that begins with #!.
func (in *inspection) script(content string) {
	first, _, _ := strings.Cut(content, "\n")
	// cloud-init converts the line endings only if the first one is CRLF.
	if before, ok := strings.CutSuffix(first, "\r"); ok {
		content, first = strings.ReplaceAll(content, "\r\n", "\n"), before
	}
	switch {
	case strings.Contains(first, "\r"):
		in.warn(1, "the lines end with a carriage return alone, so the script cannot be executed", "Save it with LF line endings")
	case strings.Contains(first, `\n`):
		in.warn(1, `there are the two characters \n in place of a line break, so the script cannot be executed`, "Use real line breaks")
	case typographic.MatchString(first):
		in.warn(1, "there is a no-break space or an invisible character after #!, so the script cannot be executed", "Type the line again")
	case shell.MatchString(first):
		in.shellScript(content)
	}
}

// shellScript finds what joining or pasting has done to a shell script.
func (in *inspection) shellScript(content string) {
	in.shellScripts = append(in.shellScripts, partText{in.part, content})
	var reader shellReader
	exits := false
	for i, line := range strings.Split(content, "\n") {
		if reader.terminator != "" {
			if reader.missesTerminator(line) {
				in.warn(i+1, "the word that ends a here-document is indented or followed by other text, so the rest of the script is not run", "Put the word alone at the start of its line")
				return
			}
			continue
		}
		header := ""
		if reader.quote == 0 && i > 0 {
			header = strings.TrimPrefix(line, textfile.BOM)
		}
		switch code := reader.code(line); {
		case isCloudConfig(header):
			in.warn(i+1, "a cloud-config follows the script, so it is run as commands and not applied", useParts)
		case strings.HasPrefix(header, "#!/") && !shell.MatchString(header):
			in.warn(i+1, "a script for another interpreter follows, which the shell would run as its own commands", useParts)
		case strings.HasPrefix(header, "#!/") && exits:
			in.warn(i+1, "a second script follows the exit of the first, so it is not run", useParts)
		case gluedHeader.MatchString(code):
			in.warn(i+1, "another file is appended without a line break, so its header becomes part of this command", useParts)
		case strings.HasSuffix(code, "\r"):
			in.warn(i+1, "this line ends with CRLF but the first does not, so the carriage return becomes part of the command", `Use LF throughout: replace(…, "\r\n", "\n")`)
		case typographic.MatchString(code) && !strings.HasPrefix(header, "#!/"):
			in.warn(i+1, typographicProblem, typographicRemedy)
		default:
			if !exits && reader.depth == 0 {
				exits = endsScript.MatchString(code)
			}
			continue
		}
		return
	}
}

const (
	typographicProblem = "a command has a typographic quote or dash, a no-break space or an invisible character, which the shell reads as part of a word"
	typographicRemedy  = "Type it again in ASCII"
)

// shellReader follows the quotes and here-documents of a shell script from line to line.
type shellReader struct {
	// quote is the character that opened the current string, or 0.
	quote byte
	// terminator ends the current here-document, and may be indented by tabs if tabs is set.
	terminator string
	tabs       bool
	// depth counts the compound commands that are open.
	depth int
}

// code returns a line without its comment and without the text in its quotes.
func (r *shellReader) code(line string) string {
	var code strings.Builder
	arithmetic := strings.Contains(line, "((")
scan:
	for i := 0; i < len(line); i++ {
		switch c := line[i]; {
		case c == '\\' && r.quote != '\'' && !strings.HasPrefix(line[i+1:], "\r"):
			i++
		case r.quote != 0:
			if c == r.quote {
				r.quote = 0
				code.WriteByte('_')
			}
		case c == '"' || c == '\'':
			r.quote = c
		case c == '#' && (i == 0 || strings.IndexByte(" \t;", line[i-1]) >= 0):
			break scan
		default:
			beginsRedirection := c == '<' && (i == 0 || line[i-1] != '<')
			if beginsRedirection && !arithmetic {
				if match := hereDocument.FindStringSubmatch(line[i:]); match != nil {
					r.tabs, r.terminator = match[1] != "", match[2]
				}
			}
			code.WriteByte(c)
		}
	}
	for word := range strings.FieldsSeq(strings.ReplaceAll(code.String(), ";", " ")) {
		switch word {
		case "then", "do", "case", "{":
			r.depth++
		case "fi", "elif", "done", "esac", "}":
			r.depth = max(r.depth-1, 0)
		}
	}
	return code.String()
}

// missesTerminator reads a line of a here-document, and reports whether it was meant to end it
// but does not.
func (r *shellReader) missesTerminator(line string) bool {
	isIndentedTerminator := r.tabs && strings.TrimLeft(line, "\t") == r.terminator
	if line == r.terminator || isIndentedTerminator {
		r.terminator = ""
		return false
	}
	word, _, _ := strings.Cut(line, "#")
	return strings.TrimSpace(word) == r.terminator
}

// joined finds a script or another cloud-config that was appended to a cloud-config. It explains a
// YAML error, or a loss that valid YAML hides.
func joined(content string) *InputError {
	for i, line := range strings.Split(content, "\n") {
		switch {
		case strings.HasPrefix(strings.TrimPrefix(line, textfile.BOM), "#!/"):
			return &InputError{
				Line: i + 1, Problem: "a script begins inside the cloud-config, where it is read as YAML and not run",
				Remedy: useParts + ", or indent it below write_files with indent()",
			}
		case i > 0 && strings.HasPrefix(line, textfile.BOM+"#"):
			return &InputError{Line: i + 1, Problem: "another file is appended with its byte order mark (BOM)", Remedy: "Save it as UTF-8 without a BOM"}
		case strings.Contains(line, "#") && gluedHeader.MatchString(new(shellReader).code(line)): // YAML has the same quotes and comments.
			return &InputError{Line: i + 1, Problem: "another file is appended without a line break, so its header becomes part of this line", Remedy: useParts}
		}
	}
	return nil
}

// command inspects an entry of runcmd or bootcmd, which a shell runs if it is a string.
func (in *inspection) command(entry *yaml.Node) {
	var reader shellReader
	for line := range strings.SplitSeq(entry.Value, "\n") {
		if reader.terminator != "" {
			reader.missesTerminator(line)
			continue
		}
		switch code := reader.code(line); {
		case strings.HasSuffix(code, "\r"):
			in.warn(entry.Line, "a command has CRLF line endings, so the carriage return becomes part of it", `Convert them: replace(…, "\r\n", "\n")`)
			return
		case typographic.MatchString(code):
			in.warn(entry.Line, typographicProblem, typographicRemedy)
			return
		}
	}
}

// writtenScript inspects an entry of write_files, whose content cloud-init writes unchanged.
func (in *inspection) writtenScript(entry *yaml.Node) {
	content := textOf(entry, "content")
	if encoding := textOf(entry, "encoding"); encoding == "b64" || encoding == "base64" {
		decoded, _ := base64.StdEncoding.DecodeString(content)
		content = string(decoded)
	}
	switch first, _, _ := strings.Cut(content, "\n"); {
	case !strings.HasPrefix(textfile.Decode(content), "#!/"):
	case !strings.HasPrefix(content, "#!"):
		in.warn(entry.Line, "a script in write_files has a byte order mark (BOM) or is in UTF-16, so it cannot be executed", "Save it as UTF-8 without a BOM")
	case strings.Contains(first, "\r"):
		in.warn(entry.Line, "a script in write_files has CRLF line endings, so it cannot be executed", `Convert them: replace(…, "\r\n", "\n")`)
	}
}
