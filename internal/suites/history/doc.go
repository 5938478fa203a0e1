// Package history tests that an apply does what is configured, and nothing irreversible without the
// consent of the configuration and the plan's word.
//
// A history is a few runs of `terraform apply` on one lab. Between them the configuration is edited.
// Operators change guests before a plan, between a plan and its apply, and during the apply, and faults
// hit the apply. A seeded generator draws each step from general operations, and knows no sequence of
// them. For every second seed it draws from a theme, which has the few operations that lead to a guard.
//
// The test sees the provider only as a user does: planned values, warnings and errors. It compares
// them with the configuration and with the lab's truth:
//
//   - No sequence of edits, failed tasks and kills loses the contents of a volume. The exceptions are a destroy, a removed
//     resource, -replace, a taint, and what a written option asks for: replace, reinstall, restore_trigger or on_removal.
//     Even then, the plan has to say so.
//   - No guest stops, starts or moves, and no device changes, unless the plan said so. A stop and a
//     replacement also need a reason in the configuration.
//   - With create_before_destroy, a guest goes only for a successor that works. In a rolling update group,
//     a disconnected network device counts as a stop.
//   - A guest that could start still can. One that was running and is meant to run does so after a failed update too,
//     unless it does not start with its earlier settings either.
//   - A setup script runs once on each new root volume, and a container is finished only after its success.
//   - After a successful apply without drift the lab has what is configured, and nothing that an update
//     has added and that is no longer configured. The plan is empty, and no volume is unreferenced.
//   - After a failed update, the earlier configuration takes back what it has changed, and nothing else. The
//     update owns only the slots that it has filled, and tells if it leaves the guest stopped.
//   - An error has a cause: a fault, drift, or something that the lab or the configuration shows.
//   - A forecast is true: with ignore_checks, its apply fails or does harm. Even then no data is lost without the
//     plan's word, and no unmanaged guest is touched.
//   - No unmanaged guest is touched, no guest is lost or doubled, and no secret is printed.
//   - In the end a user who follows the advice in the errors converges, and a destroy leaves nothing.
//
// Beside that, the lab judges what the plans predict of each guest: see package predictions. That applies to each
// successful apply without drift or faults, and the fixed seeds fail if too many parts are left unknown. Some
// seeds clone or restore their guests from a source with unusual values. The last ones let updates fail, and
// then revert them or destroy the guest.
//
// A provider that refuses everything loses no data. So a regression test says how each of its runs ends,
// and the fixed seeds must reach each guard and a minimum of successful updates: see guards_test.go.
//
// The fixed seeds and the saved histories fail for each broken rule. A search of new seeds fails only for a grave one:
// see severity_test.go. excuses_test.go has the accepted limits, for which a judge lets a broken rule pass.
//
// A failure is shrunk to a short history, which is printed as a regression test. Correct its Want and
// Obstacles to what should happen.
//
// Lab and provider run on the fake clock of testing/synctest, so a timeout costs no time and does
// not depend on the machine's load. That clock stands still while a goroutine waits for a mutex: if
// the test hangs, the stack trace shows which one is held during a wait.
package history
