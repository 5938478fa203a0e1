package provider

import (
	"os"
	"strings"
	"testing"
)

func TestEachSpellingOfADestroy(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		line, forAll, forPlan string
		destroys, isKnown     bool
	}{
		{},
		{line: "test"},
		{line: "plan -out destroy", isKnown: true},
		{line: "plan -destroy=false", forAll: "-destroy", isKnown: true},
		{line: "plan", forPlan: `-var "flags=-a -destroy "`, isKnown: true},
		{line: "apply", forPlan: "-destroy", isKnown: true},
		{line: "-chdir=a destroy", destroys: true, isKnown: true},
		{line: "plan -destroy", destroys: true, isKnown: true},
		{line: "apply --destroy", destroys: true, isKnown: true},
		{line: "apply -destroy=1", destroys: true, isKnown: true},
		{line: "apply", forAll: "-no-color '-destroy'", destroys: true, isKnown: true},
		{line: "plan", forPlan: "--destroy=true", destroys: true, isKnown: true},
	} {
		env := map[string]string{"TF_CLI_ARGS": c.forAll, "TF_CLI_ARGS_plan": c.forPlan}
		if destroys, isKnown := isDestroy(strings.Fields(c.line), func(name string) string { return env[name] }); destroys != c.destroys || isKnown != c.isKnown {
			t.Errorf("%+v: got %t and %t", c, destroys, isKnown)
		}
	}
}

func TestMinimalRefreshIsFoundInTheArguments(t *testing.T) {
	t.Parallel()
	getenv := func(name string) string { return map[string]string{"TF_CLI_ARGS_apply": "-minimal-refresh"}[name] }
	for line, want := range map[string]bool{"plan": false, "plan --minimal-refresh": true, "apply": true, "apply -minimal-refresh=false": false} {
		if got := refreshesMinimally(strings.Fields(line), getenv); got != want {
			t.Errorf("%q: got %t", line, got)
		}
	}
}

func TestAnotherProgramIsNoCommand(t *testing.T) {
	t.Parallel()
	for _, pid := range []int{os.Getpid(), -1} {
		if got := inspect(t.Context(), pid); got.Destroys || got.ID != "" {
			t.Errorf("process %d: got %+v", pid, got)
		}
	}
}

func TestStateFileIsFoundInTheArguments(t *testing.T) {
	t.Parallel()
	getenv := func(name string) string { return map[string]string{"TF_CLI_ARGS_apply": `-state="Ann's state"`}[name] }
	for line, want := range map[string]string{
		"plan -state=a": "a", "-chdir=x plan --state b -out=p": "b", "plan -state-out=a": "", "plan -state": "", "apply p": "Ann's state", "apply -state=c p": "c", "": "",
	} {
		if got := stateFileIn(strings.Fields(line), getenv); got != want {
			t.Errorf("%q: got %q, want %q", line, got, want)
		}
	}
}

func TestPlanFileIsFoundInTheArguments(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"plan -out p": "p", "apply p": "p", "apply -auto-approve p": "p", "apply -var a=1 p": "p", "apply -var=a=1 p": "p",
		"apply p -no-color": "p", "apply -input=false p -parallelism 2": "p", "apply -policies dir p -json-into log": "p",
		"apply -policies dir": "", "apply -json-into log": "", "apply -var": "",
		"plan": "", "apply": "", "apply -var a=1": "", "apply --var-file p": "",
	} {
		if got, _ := planFileIn(strings.Fields(line), func(string) string { return "" }); (got == "") != (want == "") || !strings.HasSuffix(got, want) {
			t.Errorf("%q: got %q, want %q", line, got, want)
		}
	}
}

func TestOnlyAPlanOfTheConfigurationPlansChanges(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]bool{
		"plan": true, "apply": true, "-chdir=a apply -auto-approve -target a.b": true, "plan -out saved": true, "plan -destroy=false": true,
		"destroy": false, "plan -destroy": false, "apply saved": false, "apply -refresh-only": false, "refresh": false,
		"apply -invoke=action.a.b": false, "import a.b 1": false, "test": false, "query": false,
	} {
		if got := plansChanges(strings.Fields(line), func(string) string { return "" }); got != want {
			t.Errorf("%s: got %t", line, got)
		}
	}
}
