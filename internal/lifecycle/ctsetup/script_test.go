package ctsetup

import (
	"strings"
	"testing"
)

func TestScriptsAsPeopleSaveThem(t *testing.T) {
	t.Parallel()
	const clean = "#!/bin/bash -e\ncat <<END\n  text\n\nEND\n"
	for name, test := range map[string]struct{ script, want string }{
		"clean":                   {clean, clean},
		"blank lines":             {"\n \t\n" + clean, clean},
		"Windows":                 {"\ufeff\r\n" + strings.ReplaceAll(clean, "\n", "\r\n"), clean},
		"a file in a heredoc":     {"\n\ufeff" + clean, clean},
		"a no-break space":        {"\u00a0" + clean, clean},
		"an indented first line":  {"  " + clean, clean},
		"an indented script":      {"\n\t#!/bin/bash -e\n\tcat <<END\n\t  text\n\n\tEND\n", clean},
		"no interpreter":          {"\n  echo '#!'\n", "\n  echo '#!'\n"},
		"a later #!":              {"cat <<END\n  #!/bin/sh\nEND\n", "cat <<END\n  #!/bin/sh\nEND\n"},
		"a quoted CR":             {"tr -d '\r' <a | sed \"s/\r//\"", "tr -d '\r' <a | sed \"s/\r//\""},
		"a CR in a here-document": {"cat >a <<END\nsend yes\r \nEND\n", "cat >a <<END\nsend yes\r \nEND\n"},
		"a NUL in its data":       {"tail -n 1 $0 >a; exit\na\x00b", "tail -n 1 $0 >a; exit\na\x00b"},
		"a comment":               {"#cloud-config is not here\ntrue\n", "#cloud-config is not here\ntrue\n"},
		"a script for cloud-init": {"cat >a <<END\n#cloud-config\nEND\n", "cat >a <<END\n#cloud-config\nEND\n"},
	} {
		if got := Normalize(test.script); got != test.want || Problem(got) != "" {
			t.Errorf("%s: got %q with the problem %q, want %q", name, got, Problem(got), test.want)
		}
	}
}

func TestScriptsThatCannotRun(t *testing.T) {
	t.Parallel()
	for script, want := range map[string]string{
		"#!/bin/sh\r# it's\rtrue # it's\r":         "carriage return",
		"echo 'a'\recho 'b'\n":                     "carriage return",
		"#!/bin/sh\r\r\ntrue\r\r\n":                "carriage return",
		"#!/bin/sh\ncd /\rls\r":                    "carriage return",
		"l\x00s\x00\r\x00\n\x00":                   "UTF-16",
		"\x00l\x00s":                               "UTF-16",
		"\ufeff\r\n  #cloud-config\r\nruncmd: []":  "#cloud-config",
		"## template: jinja\n#cloud-config\n":      "#cloud-config",
		"Content-Type: multipart/mixed; boundary=": "cloud-init",
	} {
		if got := Problem(Normalize(script)); !strings.Contains(got, want) {
			t.Errorf("the problem of %q is %q, want one with %q", script, got, want)
		}
	}
}
