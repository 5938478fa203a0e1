package proxmox

import (
	"context"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/limiter"
)

// wholeLogPage is the number of lines read at once for a whole log.
const wholeLogPage = 10000

// The texts of task logs, from PVE 9.2 and 8.4.
var (
	// textProgress matches a report of progress. Ceph prints a hundred for one volume.
	textProgress = lazyregexp.New(`^(?:[A-Z][a-z ]+: \d+% complete\.\.\.(?:done\.)?)+` +
		`|^(?:[\w-]+: )?transferred [\d.]+ \w+ of .*|^progress \d+% .*|^ *\d+K[ .]+\d+% .*` +
		`|^trying to acquire (?:cfs )?lock(?: '[^']*' )?\.\.\.|^ OK$`)
	// textStorageLock captures the storage whose lock timed out: a local lock, or the cluster's.
	textStorageLock = lazyregexp.New(`can't lock file '[^']*/pve-storage-([^'/]+)' - got timeout|cfs-lock 'storage-([^']+)' error: got lock request timeout`)
	// textNotDeleted captures a volume that a task failed to delete.
	textNotDeleted = lazyregexp.New(`^(?:WARN: )?(?:Could not remove disk|unable to cleanup) '([^']+)'`)
	// textCreated captures the ID of a volume that a task created.
	textCreated = lazyregexp.New(`^(?:\w+: successfully created disk|allocated target volume|new volume ID is) '([^',]+)`)
	// textCreatedName captures only the name of such a volume, as the storage's own tool prints it.
	textCreatedName = lazyregexp.New(`^ *Logical volume "([^"]+)" created|^Formatting '[^']*/([^'/]+)'`)
	textProblem     = lazyregexp.New(`(?i)\b(error|failed|timeout|timed out|unable to|could not|cannot)\b`)
)

// TaskLog is the whole log of a task that has ended, without its reports of progress.
type TaskLog []string

// ReadLog reads the log of a task that has ended. If the log shows that a storage's lock timed out,
// the heavy task that ctx belongs to counts as overloaded, whatever its result.
func (s *TaskService) ReadLog(ctx context.Context, upid codec.UPID) (TaskLog, error) {
	log := TaskLog{}
	for start := 0; ; {
		lines, total, err := s.Log(ctx, upid, start, wholeLogPage)
		if err != nil {
			return nil, err
		}
		for _, line := range lines {
			line = textProgress.ReplaceAllString(line, "")
			if strings.TrimSpace(line) != "" {
				log = append(log, line)
			}
		}
		start += len(lines)
		if start >= total || len(lines) == 0 {
			break
		}
	}
	if slices.ContainsFunc(log, textStorageLock.MatchString) {
		limiter.ReportOverload(ctx)
	}
	return log, nil
}

// body returns the log without the last line, which repeats the exit status.
func (l TaskLog) body() TaskLog {
	if len(l) > 0 && strings.HasPrefix(l[len(l)-1], "TASK ") {
		return l[:len(l)-1]
	}
	return l
}

// Tail returns the last lines, for a message.
func (l TaskLog) Tail() []string { return l[max(0, len(l)-logTail):] }

// Warnings returns the lines that are marked as warnings, and those about a volume that was not
// deleted, which PVE 8 does not mark. A warning includes the lines between two rules of dashes after it.
func (l TaskLog) Warnings() (warnings []string) {
	for i, line := range l {
		if !strings.HasPrefix(line, "WARN") && !textNotDeleted.MatchString(line) {
			continue
		}
		parts := []string{line}
		if rest := l[i+1:]; len(rest) > 0 && strings.HasPrefix(rest[0], "----") {
			parts = append(parts, rest[1:1+max(0, slices.Index(rest[1:], rest[0]))]...)
		}
		warnings = append(warnings, strings.Join(parts, "\n"))
	}
	return warnings
}

// IsAboutLeftover reports whether a line of a log says that a volume was not deleted.
func IsAboutLeftover(line string) bool {
	return textNotDeleted.MatchString(line) || textStorageLock.MatchString(line)
}

// VolumeReport is what a task's log says about volumes. If PVE fails to delete a volume, whether a
// guest's disk or what a failed task had created, it logs the error and goes on.
type VolumeReport struct {
	// Created are the IDs of volumes that the task created. CreatedNames are those of which the log
	// has only the name, without the storage.
	Created, CreatedNames []string
	// NotDeleted are the IDs of volumes that the task failed to delete.
	NotDeleted []string
	// TimedOut has a storage for each further deletion that timed out on its lock. The log does not
	// name these volumes.
	TimedOut []string
	// Troubled is set if the task went on after an error of any kind.
	Troubled bool
}

// Volumes returns what the log says about volumes.
func (l TaskLog) Volumes() VolumeReport {
	var r VolumeReport
	for _, line := range l.body() {
		if found := textCreated.FindStringSubmatch(line); found != nil {
			r.Created = append(r.Created, found[1])
		} else if found := textCreatedName.FindStringSubmatch(line); found != nil {
			r.CreatedNames = append(r.CreatedNames, found[1]+found[2])
		} else if found := textNotDeleted.FindStringSubmatch(line); found != nil {
			r.NotDeleted, r.Troubled = append(r.NotDeleted, found[1]), true
		} else if found := textStorageLock.FindStringSubmatch(line); found != nil && found[0] == strings.TrimPrefix(line, "WARN: ") {
			r.TimedOut, r.Troubled = append(r.TimedOut, found[1]+found[2]), true
		} else if textProblem.MatchString(line) {
			r.Troubled = true
		}
	}
	return r
}

var failedQEMUCommand = lazyregexp.New(`(start failed: command '\S+) .*(' failed: )`)

// withoutQEMUArguments shortens the error of a start that has timed out, which has the whole command line before the cause.
func withoutQEMUArguments(text string) string {
	return failedQEMUCommand.ReplaceAllString(text, "$1 ...$2")
}
