package byhand

import "regexp"

var recordOfChanges = regexp.MustCompile(`terraform-proxmox-update=\d+( (added|names|was|removed|withdrawn|detached|undone|unread|since|seed|rebuilt)\S*)*\n|terraform-proxmox-restores=.*\n`)

// WithoutRecord returns a guest's notes without the lines that a finished update leaves there, so that a test can
// compare the rest. A line that still owes something stays.
func WithoutRecord(notes string) string { return recordOfChanges.ReplaceAllString(notes, "") }
