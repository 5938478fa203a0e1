package convert

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"terraform-provider-proxmox/internal/keycheck/hclinput"
)

const byteOrderMark = "\xef\xbb\xbf"

// file is a configuration file. Its text has neither a byte order mark nor, if all lines had one, a
// carriage return.
type file struct {
	// path is for the file system, and name for the report.
	path, name string
	text       string
	bom, crlf  bool
	body       *hclsyntax.Body
	comments   []hclsyntax.Token
	edits      []edit
}

// edit replaces the bytes from start to end.
type edit struct {
	start, end int
	text       string
}

func replace(at hcl.Range, text string) edit { return edit{at.Start.Byte, at.End.Byte, text} }

func readFile(path, name string) (*file, error) {
	content, err := hclinput.Read(path)
	if err != nil {
		return nil, err
	}
	f := &file{path: path, name: name}
	f.text, f.bom = strings.CutPrefix(string(content), byteOrderMark)
	if lines := strings.Count(f.text, "\n"); lines > 0 && strings.Count(f.text, "\r\n") == lines {
		f.text, f.crlf = strings.ReplaceAll(f.text, "\r\n", "\n"), true
	}
	if f.body, err = hclinput.Parse(name, []byte(f.text)); err != nil {
		return nil, err
	}
	f.comments = commentsIn(name, f.text)
	return f, nil
}

// parse returns the body of a converted text. Its error quotes nothing of the text, which may contain secrets.
func parse(name, text string) (*hclsyntax.Body, error) {
	return hclinput.ParseGenerated(name, []byte(text))
}

func commentsIn(name, text string) []hclsyntax.Token {
	tokens, _ := hclsyntax.LexConfig([]byte(text), name, hcl.InitialPos)
	return slices.DeleteFunc(tokens, func(token hclsyntax.Token) bool { return token.Type != hclsyntax.TokenComment })
}

// firstComment returns the index of the first comment from an offset on.
func (f *file) firstComment(start int) int {
	first, _ := slices.BinarySearchFunc(f.comments, start, func(token hclsyntax.Token, at int) int { return token.Range.Start.Byte - at })
	return first
}

// commentsBetween returns the comments that start within a range of bytes.
func (f *file) commentsBetween(start, end int) []string {
	var all []string
	for _, token := range f.comments[f.firstComment(start):] {
		if token.Range.Start.Byte >= end {
			break
		}
		all = append(all, strings.TrimSpace(string(token.Bytes)))
	}
	return all
}

func (f *file) source(at hcl.Range) string { return f.text[at.Start.Byte:at.End.Byte] }

// lineEnd returns the offset of the end of the line that contains an offset.
func (f *file) lineEnd(at int) int {
	if length := strings.IndexByte(f.text[at:], '\n'); length >= 0 {
		return at + length
	}
	return len(f.text)
}

func sortEdits(edits []edit) {
	slices.SortStableFunc(edits, func(a, b edit) int {
		if a.start != b.start {
			return a.start - b.start
		}
		return a.end - b.end
	})
}

// apply returns the bytes from start to end with the edits, which must not overlap.
func (f *file) apply(start, end int, edits []edit) string {
	sortEdits(edits)
	var out strings.Builder
	for _, e := range edits {
		out.WriteString(f.text[start:e.start] + e.text)
		start = e.end
	}
	return out.String() + f.text[start:end]
}

func (f *file) edited() string { return f.apply(0, len(f.text), f.edits) }

// content returns the edited file in its original encoding.
func (f *file) content() []byte {
	text := f.edited()
	if f.crlf {
		text = strings.ReplaceAll(text, "\n", "\r\n")
	}
	if f.bom {
		text = byteOrderMark + text
	}
	return []byte(text)
}

// Files returns the names of the files that the conversion changes or creates.
func (r *Result) Files() []string {
	names := make([]string, len(r.changed))
	for i, f := range r.changed {
		names[i] = f.name
	}
	return names
}

// Write changes the files. It writes all of them under temporary names before it renames the first.
func (r *Result) Write() error {
	staged := map[string]string{}
	defer func() {
		for _, temporary := range staged {
			_ = os.Remove(temporary) // It is gone once it was renamed.
		}
	}()
	for _, f := range r.changed {
		path, mode := f.path, fs.FileMode(0o644)
		if info, err := os.Stat(path); err == nil {
			mode = info.Mode().Perm()
			if path, err = filepath.EvalSymlinks(path); err != nil {
				return err
			}
		}
		if _, twice := staged[path]; twice {
			return fmt.Errorf("%s is linked into several modules, so nothing was changed: replace the links with copies", f.name)
		}
		temporary, err := os.CreateTemp(filepath.Dir(path), ".pveconvert-*")
		if err != nil {
			return fmt.Errorf("nothing was changed: %w", err)
		}
		staged[path] = temporary.Name()
		_, err = temporary.Write(f.content())
		if err = errors.Join(err, temporary.Close(), os.Chmod(temporary.Name(), mode)); err != nil {
			return fmt.Errorf("nothing was changed: %w", err)
		}
	}
	for path, temporary := range staged {
		if err := os.Rename(temporary, path); err != nil {
			return fmt.Errorf("some files may have been changed, so restore them before you try again: %w", err)
		}
	}
	return nil
}
