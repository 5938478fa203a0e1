// Package releases tests that whatever a released version has stored
// opens whole, and plans empty. It needs no git history: testdata has a directory for each release, which
// `make add-release REV=…` records with a build of that commit.
//
//   - examples.json.gz has, for each of its examples and each file in testdata/configurations,
//     the configuration, the state after an apply, and the API requests that the apply sent.
//     Replaying them gives a lab that contains what the state describes.
//   - scenarios.json.gz has the same for states that take several runs to reach, such as that of a
//     half-done replacement. A new private key that outlives a run gets a scenario in scenarios_test.go.
//   - deleted-lines.json.gz has a scenario with guests that were reinstalled, recovered or copied.
package releases
