// Package quiet tests that a user who follows an example or a guide sees only warnings that they
// need. Each configuration is created, edited, planned and destroyed with the real CLI. What a guide creates is
// also replaced, reinstalled, renamed and removed, with and without create_before_destroy.
//
// A new example or guide is in the test by itself. It may need prerequisites in
// internal/acctest/samples, an edit in edits_test.go, and its warnings in warnings_test.go. later_test.go lists the
// resources that cannot take one of the later steps.
package quiet
