// Package predict works out what a guest will be after an apply: its current and pending values, its
// volumes, and what happens to it on the way. It makes no API call, and knows nothing of Terraform.
//
// Any input may be unknown, which makes unknown only what depends on it. The lab judges the results in
// the histories and in the contract test, and so must not share code with this package.
//
// # Unknown steps
//
// [Apply] takes a guest, or the source of a new one, and the steps of the apply. If a step may or may
// not happen, it follows both scenarios, and only what they agree on is known. A statement about the
// result is therefore a [Fact]: no, maybe or yes. The tests require a share of known results, so that a
// prediction cannot pass by knowing nothing.
package predict
