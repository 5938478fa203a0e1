// Package lazyregexp has regular expressions that are compiled on first use. The CLI starts the provider several
// times for each command, and a process uses only a few of the provider's hundreds of patterns.
package lazyregexp

import (
	"errors"
	"regexp"
	"sync"
)

// Regexp has the methods of [regexp.Regexp] that the provider uses. They panic if the pattern is invalid, which a test
// rules out with [CompileAll].
type Regexp struct {
	pattern  string
	once     sync.Once
	compiled *regexp.Regexp
}

var declared = struct {
	sync.Mutex
	byPattern map[string]*Regexp
}{byPattern: map[string]*Regexp{}}

// New declares a pattern. The pattern is kept until the process ends, so it must not contain input.
func New(pattern string) *Regexp {
	declared.Lock()
	defer declared.Unlock()
	if declared.byPattern[pattern] == nil {
		declared.byPattern[pattern] = &Regexp{pattern: pattern}
	}
	return declared.byPattern[pattern]
}

// CompileAll returns how many patterns have been declared, and the errors of the invalid ones.
func CompileAll() (count int, err error) {
	declared.Lock()
	defer declared.Unlock()
	for pattern := range declared.byPattern {
		_, invalid := regexp.Compile(pattern)
		err = errors.Join(err, invalid)
	}
	return len(declared.byPattern), err
}

// Compiled returns the compiled expression.
func (r *Regexp) Compiled() *regexp.Regexp {
	r.once.Do(func() { r.compiled = regexp.MustCompile(r.pattern) })
	return r.compiled
}

// String returns the pattern, without compiling it.
func (r *Regexp) String() string { return r.pattern }
