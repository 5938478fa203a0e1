// Package contract tests that the apply does what the plan showed, all of it and nothing else, for
// each attribute of each resource. The cases are generated from the schemas.
package contract
