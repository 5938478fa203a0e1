package apierrors

import (
	"bufio"
	"encoding/json"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// recorded is a real node's response to a call that was meant to fail, with its expected
// classification.
type recorded struct {
	Asked      string            `json:"asked"`
	Call       string            `json:"call"`
	Status     int               `json:"status"`
	Reason     string            `json:"reason"`
	Message    string            `json:"message"`
	Params     map[string]string `json:"errors"`
	ExitStatus string            `json:"exitstatus"`
	Means      string            `json:"means"`
}

func (r recorded) err() error {
	method, path, _ := strings.Cut(r.Call, " ")
	if r.ExitStatus != "" {
		return &TaskError{UPID: codec.UPID{ID: strings.Split(path, "/")[4]}, ExitStatus: r.ExitStatus}
	}
	return &Error{Method: method, Path: path, Status: r.Status, Reason: r.Reason, Message: strings.TrimSpace(r.Message), Params: r.Params}
}

func recordings(t *testing.T) []recorded {
	t.Helper()
	file, err := os.Open("testdata/refusals-9.2.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	var all []recorded
	for lines := bufio.NewScanner(file); lines.Scan(); {
		var one recorded
		if err := json.Unmarshal(lines.Bytes(), &one); err != nil {
			t.Fatal(err)
		}
		all = append(all, one)
	}
	return all
}

// TestRecordedErrorsAreClassified checks the classification of errors recorded from real nodes.
func TestRecordedErrorsAreClassified(t *testing.T) {
	t.Parallel()
	for _, one := range recordings(t) {
		var got []string
		for name, is := range predicates {
			if is(one.err()) {
				got = append(got, name)
			}
		}
		slices.Sort(got)
		if means := strings.Join(got, " "); means != one.Means {
			t.Errorf("%s: %q, want %q: %v", one.Asked, means, one.Means, one.err())
		}
	}
}

func TestOvercommittedThinPoolIsNotFull(t *testing.T) {
	t.Parallel()
	err := &TaskError{ExitStatus: "unable to create CT 519 - command 'tar' failed: exit code 2", LogTail: []string{
		"  WARNING: You have not turned on protection against thin pools running out of space.",
		"  WARNING: Sum of all thin volume sizes (<200.02 GiB) exceeds the size of thin pool w1vg/w1pool and the size of whole volume group (<40.00 GiB).",
	}}
	if IsNoSpace(err) {
		t.Error("the warnings of an overcommitted thin pool are taken for a full storage")
	}
}

// unrecorded lists the texts that have no recording from a real node. They come from PVE's source,
// or from other people's nodes.
var unrecorded = []string{
	`unrecognized pool '[^']*'`,
	`fabric '[^']*' does not exist in configuration`,
	`node '[^']*' does not exist in fabric`,
	`could not find (zone|vnet|subnet) '[^']*'`,
	`\bFile exists\b`,
	`got (no|strange) worker upid`,
	`starting worker failed`,
	`: Interrupted system call`,
	`command socket: (Connection reset by peer|Broken pipe)`,
	`short read on command socket`,
	`(^|: )partial read$`,
	// A real node of 9.3 ends a shutdown task with this text.
	`container did not stop`,
	`VM is paused - cannot shutdown`,
	`disk is already at specified size`,
	`error on hot-unplugging device`,
	`error unplug memory module`,
	`error unplugging cpu`,
	`can't unplug bootdisk`,
	`can't add more vcpus than maxcpus`,
	`can't hotplug bridge`,
	`(?i)VM \d+ (qmp|qga) command 'guest-[^']*' failed - `,
	`(?i)unable to connect to VM \d+ qga socket`,
	`Agent error: failed to open file '.*': The system cannot find the (file|path) specified`,
	`^invalid vnet specified`,
	// A real node of 9.3 responds with this text.
	`^could not find vnet '`,
	`no sdn vnet ID specified`,
	`(?i)not enough (free )?space`,
	`(?i)free space in thin pool \S+ reached threshold`,
	`^Agent error: (?:The command|Command) (guest-[a-z-]+) has been disabled`,
	`command 'guest-exec' failed - `,
	`^Agent error: can't execute command`,
	`^Agent error: (PID \S+ does not exist|Invalid parameter 'pid')`,
	`service '([^']*)' in error state`,
	// Real nodes of 8.4 and 9.2 end a snapshot task with this text.
	`snapshot feature is not available`,
	`Custom cputype '[^']*' not found`,
	`custom CPU model '[^']*' does not exist`,
	`storage '[^']*' is not online`,
	`unable to activate storage '`,
}

// TestTextsAreRecorded requires a recording for each text that this package matches.
func TestTextsAreRecorded(t *testing.T) {
	t.Parallel()
	var said []string
	for _, one := range recordings(t) {
		said = append(said, texts(one.err())...)
		if response, ok := errors.AsType[*Error](one.err()); ok {
			said = append(said, response.Reason)
		}
	}
	var missing []string
	for _, pattern := range []*lazyregexp.Regexp{
		textNotFound, textNoConfig, textNoVolume, textLocked, textLockTimeout, textExists, textDigest, textRootOnly, textPermission, textNoPool, textNoNode, textNoQuorum,
		textNoWorker, textInterrupted, textRunning, textStillRunning, textPaused, textSameSize, textNeedsRestart, textStopped, textAgent, textAgentRefused, textNoTicket, textCSRF, textNoAgentFile, textUnknownParam,
		textNoStorage, textContentRefused, textVNetNotApplied, textNoBridge, textNoSpace, textStorageDead, textNoLogicalVolume, textShrinking, textReplicated,
		textFileTaken, textDirectoryMissing, textChecksum, textAgentDisabled, textAgentSilent, textNoProcess, textVMStopped, textHAError, textNoSnapshots,
		textNoCPUModel, textUnseenVolume, textStorageDisabled, textStorageOffline,
	} {
		for _, alternative := range alternatives(pattern.String()) {
			if !matchesAny(said, lazyregexp.New(alternative)) {
				missing = append(missing, alternative)
			}
		}
	}
	if !slices.Equal(missing, unrecorded) {
		t.Errorf("patterns without a recording:\n%s\nwant those listed in unrecorded:\n%s", strings.Join(missing, "\n"), strings.Join(unrecorded, "\n"))
	}
}

// alternatives splits a pattern at its top-level bars. Leading flags apply to every alternative.
func alternatives(pattern string) []string {
	flags := ""
	if strings.HasPrefix(pattern, "(?i)") {
		flags, pattern = "(?i)", pattern[4:]
	}
	var parts []string
	depth, from := 0, 0
	for i, r := range pattern + "|" {
		switch r {
		case '(':
			depth++
		case ')':
			depth--
		case '|':
			if depth == 0 || i == len(pattern) {
				parts = append(parts, flags+pattern[from:i])
				from = i + 1
			}
		}
	}
	return parts
}

// TestNotFoundNamesMissingObject checks that the missing object is named in PVE's words, unless it is a guest.
func TestNotFoundNamesMissingObject(t *testing.T) {
	t.Parallel()
	named := map[string]string{}
	for _, one := range recordings(t) {
		named[one.Asked] = NotFound(one.err())
	}
	for asked, want := range map[string]string{
		"no such pool, create":         "pool 'ends-none' does not exist",
		"no such disk to grow":         "disk 'scsi3' does not exist",
		"no such VM":                   "",
		"lacks a privilege on a guest": "",
	} {
		if got, recorded := named[asked]; !recorded || got != want {
			t.Errorf("%s: %q, want %q (recorded: %t)", asked, got, want, recorded)
		}
	}
}

func TestVMWithAMissingCPUModelIsNotGone(t *testing.T) {
	t.Parallel()
	for path, want := range map[string]bool{"/cluster/qemu/custom-cpu-models/fleet": true, "/nodes/pve1/qemu/100/config": false} {
		if got := IsNotFound(&Error{Status: 500, Message: "Custom cputype 'fleet' not found", Path: path}); got != want {
			t.Errorf("%s: IsNotFound is %t, want %t", path, got, want)
		}
	}
}
