// Package history tests that nothing irreversible happens without the plan's word.
//
// A history is a few runs of `terraform apply` on one lab. Between them the configuration is edited,
// operators change guests, also between a plan and its apply, and faults hit the apply. A seeded
// generator draws each step from general operations, and knows no sequence of them.
//
// The test sees the provider only as a user does: planned values, warnings and errors. It compares
// them with the lab's truth:
//
//   - Contents vanish or are overwritten only where the plan said so.
//   - No guest stops, starts or moves, and no device changes, unless the plan said so.
//   - After a successful apply without drift the plan is empty, and no volume is unreferenced.
//   - No unmanaged guest is touched, no guest is lost or doubled, and no secret is printed.
//   - In the end undisturbed applies converge, and a destroy leaves nothing.
//
// A failure is shrunk to a short history, which is printed as a test for regressions_test.go.
//
// Lab and provider run on the fake clock of testing/synctest, so a timeout costs no time and does
// not depend on the machine's load. That clock stands still while a goroutine waits for a mutex: if
// the test hangs, the stack trace shows which one is held during a wait.
package history
