package lazyregexp

import (
	"strings"
	"testing"
)

func TestPatternIsCompiledOnFirstUse(t *testing.T) {
	t.Parallel()
	digits := &Regexp{pattern: `^\d+$`}
	if digits.String() != `^\d+$` || digits.compiled != nil {
		t.Errorf("the pattern is %s, and was compiled before its use: %t", digits, digits.compiled != nil)
	}
	if !digits.MatchString("12") || digits.MatchString("a") {
		t.Errorf("%s does not tell digits from letters", digits)
	}
}

func TestCompileAllReportsInvalidPattern(t *testing.T) {
	t.Parallel()
	New(`a+`)
	New(`a+`)
	New(`(b`)
	if count, err := CompileAll(); count != 2 || err == nil || !strings.Contains(err.Error(), "(b") {
		t.Errorf("got %d patterns and %v, want 2 and an error that names (b", count, err)
	}
}
