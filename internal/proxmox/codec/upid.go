package codec

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"terraform-provider-proxmox/internal/lazyregexp"
)

// UPID identifies a task: "UPID:node:pid:pstart:starttime:type:id:user:". Its
// numbers are in hexadecimal.
type UPID struct {
	Node string
	// PID, PStart and Start identify the worker process.
	PID    int64
	PStart int64
	Start  time.Time
	// Type is the kind of task ("qmclone"). ID is its object and may be empty; for a clone it is
	// the VMID of the source.
	Type string
	ID   string
	// User is the "user@realm" or "user@realm!tokenid" that started it.
	User string

	raw string
}

var upidPattern = lazyregexp.New(`^UPID:([A-Za-z0-9](?:[A-Za-z0-9-]*[A-Za-z0-9])?):([0-9A-Fa-f]{8}):([0-9A-Fa-f]{8,9}):([0-9A-Fa-f]{8}):([^:\s/]+):([^:\s/]*):([^:\s/]+):$`)

// ParseUPID parses a task ID.
func ParseUPID(s string) (UPID, error) {
	parts := upidPattern.FindStringSubmatch(s)
	if parts == nil {
		return UPID{}, fmt.Errorf("%.200q is not a task id", s)
	}
	var numbers [3]int64
	for i, hex := range parts[2:5] {
		n, err := strconv.ParseInt(hex, 16, 64)
		if err != nil {
			return UPID{}, fmt.Errorf("%.200q is not a task id: %w", s, err)
		}
		numbers[i] = n
	}
	return UPID{
		Node: parts[1], PID: numbers[0], PStart: numbers[1], Start: time.Unix(numbers[2], 0),
		Type: parts[5], ID: parts[6], User: parts[7], raw: s,
	}, nil
}

func (u UPID) String() string { return u.raw }

// Involves reports whether the task is one of a guest. The ID of a task that reassigns a volume names two, as in
// "101-mp0>102-mp0", and PVE's filter by VMID finds it for neither.
func (u UPID) Involves(vmid int) bool {
	id := strconv.Itoa(vmid)
	source, target, _ := strings.Cut(u.ID, ">")
	return u.ID == id || strings.HasPrefix(source, id+"-") || strings.HasPrefix(target, id+"-")
}

// IsZero reports whether there is no task.
func (u UPID) IsZero() bool { return u.raw == "" }

// UnmarshalText parses the UPID with [ParseUPID].
func (u *UPID) UnmarshalText(text []byte) error {
	upid, err := ParseUPID(string(text))
	if err != nil {
		return err
	}
	*u = upid
	return nil
}

// MarshalText writes the UPID as PVE does.
func (u UPID) MarshalText() ([]byte, error) { return []byte(u.raw), nil }
