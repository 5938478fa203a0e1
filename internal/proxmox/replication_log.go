package proxmox

import (
	"context"
	"net/url"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// log returns the lines of a job's last run on its node, without their time and ID. It needs only VM.Audit.
func (s *ReplicationService) log(ctx context.Context, job ReplicationJob, query url.Values) ([]string, error) {
	var lines []struct {
		Text string `json:"t"`
	}
	err := s.c.get(ctx, at("nodes", job.Source, "replication", job.ID, "log"), query, &lines)
	var texts []string
	for _, line := range lines {
		if _, text, found := strings.Cut(line.Text, job.ID+": "); found {
			texts = append(texts, text)
		}
	}
	return texts, err
}

// LoggedVolumes returns the volumes that the log of a job's last run lists.
func (s *ReplicationService) LoggedVolumes(ctx context.Context, job ReplicationJob) ([]string, error) {
	lines, err := s.log(ctx, job, nil)
	for _, line := range lines {
		if list, found := strings.CutPrefix(line, "volumes => "); found {
			return codec.SplitList(list), nil
		}
	}
	return nil, err
}

// routineLine matches the lines of a job's log that tell nothing of a failure: its steps, the progress of zfs send,
// and the commands that have failed.
var routineLine = lazyregexp.New(`^(\(\w+\) )?(start replication|(guest|volumes) =>|(freeze|thaw) guest|(create|delete) .*snapshot|using |` +
	`(full|incremental) sync|(full )?send (of|from) |total estimated|TIME |\d\d:\d\d:\d\d |successfully imported|command ')`)

// maxCauseLines is how many lines of a log describe a failure.
const maxCauseLines = 3

// Cause returns why a job has failed. If that happened on the target, the job's error is only a command line,
// so the cause is read from its log. If the log does not show one, Cause returns the job's error.
func (s *ReplicationService) Cause(ctx context.Context, job ReplicationJob) string {
	if !strings.HasPrefix(job.Error, "command '") {
		return job.Error
	}
	lines, _ := s.log(ctx, job, url.Values{"limit": {"0"}})
	end := slices.IndexFunc(lines, func(line string) bool { return strings.HasPrefix(line, "end replication job with error") })
	causes := slices.DeleteFunc(lines[:max(0, end)], routineLine.MatchString)
	if len(causes) == 0 {
		return job.Error
	}
	return strings.Join(causes[max(0, len(causes)-maxCauseLines):], "; ")
}
