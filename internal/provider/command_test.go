package provider

import (
	"strings"
	"testing"
)

func TestParseCommand(t *testing.T) {
	t.Parallel()
	ordinary, saved := command{isOrdinary: true}, command{isOrdinary: true, appliesSavedPlan: true}
	for line, want := range map[string]command{
		"":                               {},
		"test":                           {},
		"apply --destroy=true":           {},
		"-chdir=a destroy":               {destroys: true},
		"plan -destroy":                  {destroys: true},
		"plan -out saved":                ordinary,
		"apply":                          ordinary,
		"apply -no-color -var-file prod": ordinary,
		"-chdir=a apply saved":           saved,
		"apply -lock=false saved":        saved,
		"apply -auto-approve saved":      saved,
		"apply -parallelism 3 saved":     saved,
	} {
		if got := parseCommand(strings.Fields(line), func(string) string { return "" }); got != want {
			t.Errorf("%q: got %+v, want %+v", line, got, want)
		}
	}
	for _, variable := range []string{"TF_CLI_ARGS", "TF_CLI_ARGS_plan"} {
		env := map[string]string{variable: "-no-color -destroy"}
		if parseCommand([]string{"plan"}, func(name string) string { return env[name] }).isOrdinary {
			t.Errorf("a plan with -destroy in %s counts as an ordinary one", variable)
		}
	}
}
