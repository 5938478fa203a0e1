// Package notes passes facts between processes of the provider on one machine, as files, most of them empty. A
// saved plan may be applied on another machine, and a discarded one leaves its notes behind. So a
// missing note never causes harm, and a plan must not fail because of one. An error that a missing note may have caused
// ends with [Store.Trouble]. A note serves only the command or the state that wrote it.
//
// No planned value depends on a note, except to stop an apply that would repeat a command.
//
// # Files
//
// Notes are in a directory of the user's own below the temporary directory, and never contain a secret.
// They are unrelated to a guest's notes in PVE. kinds.go declares each kind, with its purpose and
// lifetime.
package notes
