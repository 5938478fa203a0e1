package objects

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
)

// This file handles changes of several steps that fail after the first step. A value that a refresh reads needs no
// handling, because the next plan shows it. Any other change has to be undone, or recorded in the state.

// UnfinishedError is an error that occurred after the main step had succeeded. From [Calls.Write], it means that the
// new object exists. The object is then saved in the state, so that the CLI taints it. From [Calls.Delete], it means
// that the object is gone.
type UnfinishedError struct{ Err error }

func (e UnfinishedError) Error() string { return e.Err.Error() }

func (e UnfinishedError) Unwrap() error { return e.Err }

// undoTimeout limits the time for undoing a failed change.
const undoTimeout = 30 * time.Second

// Undoing returns a context for undoing a failed change. The context stays usable after ctx has timed out or was
// interrupted.
func Undoing(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), undoTimeout)
}

// NotRestored returns cause, the error of a failed change. If restoring the previous values has failed too, it
// appends that failure and the remedy.
func NotRestored(cause error, what, remedy string, failure error) error {
	if failure == nil {
		return cause
	}
	return fmt.Errorf("%w\n\nThe previous %s could not be restored. %s Restoring failed with: %s", cause, what, remedy, failure.Error())
}

// sendsSecrets reports whether an update has a write-only value to send.
func (k *Kind) sendsSecrets(e edit) bool {
	params := url.Values{}
	addSecrets(params, &k.Settings, e.managed.Values, e.plan.Values, e.state.Values, proxmox.Object{})
	return len(params) > 0
}

// withSentSecrets returns the state to save after a failed update: the prior state, but with the new version numbers of
// the secrets that were already sent ([Request.Sent]). No refresh can read a secret. So only these numbers make the
// next apply send the previous secret again if the user reverts the Terraform configuration.
func (k *Kind) withSentSecrets(e edit) settings.Document {
	state := e.state.Clone()
	for i := range k.Settings.Settings {
		if s := &k.Settings.Settings[i]; e.sent[s.Key] {
			state.Values[s.Name+"_version"] = e.plan.Values[s.Name+"_version"]
		}
	}
	return state
}

// overwrites holds the old and new value of each key in [Kind.Sections] that an apply has written, or may have
// written.
type overwrites map[string]struct{ before, after string }

// add records the keys of one section that an update changes. After a retry, a key keeps its old value from before
// the first attempt.
func (o overwrites) add(section *Section, w *settings.Writer) {
	update := w.Update()
	for _, key := range slices.AppendSeq(update.Delete, maps.Keys(update.Set)) {
		if !section.has(key) {
			continue
		}
		values, isRecorded := o[key]
		if !isRecorded {
			values.before = w.Actual[key]
		}
		values.after = update.Set[key]
		o[key] = values
	}
}

// restoreSections undoes what a failed change has written, and returns the change's error. This is needed because a
// refresh reads only the settings in the state, so no plan would show other settings that were written. A key that
// somebody has changed since the write is left alone.
func (a applier) restoreSections(ctx context.Context, names map[string]string, written overwrites, cause error) error {
	if cause == nil || len(written) == 0 || len(a.Sections) == 1 {
		return cause
	}
	ctx, cancel := Undoing(ctx)
	defer cancel()

	found, _, err := a.readSections(ctx, a.client, names, slices.Collect(maps.Keys(written)), false)
	if err == nil {
		w := &settings.Writer{Actual: found, Desired: map[string]string{}}
		maps.Copy(w.Desired, found)
		for key, values := range written {
			if strings.TrimSpace(found[key]) == strings.TrimSpace(values.after) {
				w.Desired[key] = values.before
			}
		}
		for i := range a.Sections {
			err = errors.Join(err, a.writeSection(ctx, &a.Sections[i], names, w))
		}
	}
	return NotRestored(cause, a.shortNoun(), "Apply the same configuration again before you revert it.", err)
}
