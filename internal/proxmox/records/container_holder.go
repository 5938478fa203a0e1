package records

import (
	"iter"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
)

// valuesOf yields what follows key in the lines of a description that start with it.
func valuesOf(description, key string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for line := range descriptionLines(description) {
			if value, found := strings.CutPrefix(line, key); found && !yield(value) {
				return
			}
		}
	}
}

// Keeps is the line in a holder's notes that identifies the container whose volumes it holds during
// a reinstall:
//
//	terraform-proxmox-keeps=<uuid>/<vmid>[ running]
type Keeps struct {
	UID  string
	VMID int
	// Running is set if the container was running before the reinstall stopped it.
	Running bool
}

const keepsRunning = " running"

func (k Keeps) String() string {
	line := keepsKey + k.UID + "/" + strconv.Itoa(k.VMID)
	if k.Running {
		line += keepsRunning
	}
	return line
}

// KeepsIn returns the valid Keeps lines of a description.
func KeepsIn(description string) (all []Keeps) {
	for value := range valuesOf(description, keepsKey) {
		value, running := strings.CutSuffix(value, keepsRunning)
		uid, id, _ := strings.Cut(value, "/")
		if vmid, err := strconv.Atoi(id); err == nil {
			all = append(all, Keeps{UID: uid, VMID: vmid, Running: running})
		}
	}
	return all
}

// OldConfigLine returns the line that records a container's configuration before its reinstall, as
// a URL query. The container's description is omitted if it does not fit; used is the length of the
// holder's other lines.
func OldConfigLine(had map[string]string, used int) string {
	values := url.Values{}
	for key, value := range had {
		values.Set(key, value)
	}
	const markerRoom = 256
	if len(values.Encode()) > MaxDescription-markerRoom-used {
		values.Del("description")
	}
	return oldConfigKey + values.Encode()
}

// OldConfigIn parses an [OldConfigLine]. It returns nil if there is none.
func OldConfigIn(description string) map[string]string {
	for text := range valuesOf(description, oldConfigKey) {
		if values, err := url.ParseQuery(text); err == nil {
			had := make(map[string]string, len(values))
			for key := range values {
				had[key] = values.Get(key)
			}
			return had
		}
	}
	return nil
}

// OldSourceLine returns the line that records a container's [ContainerSource] before its reinstall.
func OldSourceLine(source string) string { return oldSourceKey + source }

// OldSourceIn parses an [OldSourceLine]. It returns "" if there is none.
func OldSourceIn(description string) string {
	for source := range valuesOf(description, oldSourceKey) {
		return source
	}
	return ""
}

// Replica is the line for a replication job of a container that is being reinstalled. Its fields are
// a URL query.
type Replica struct {
	Number   int
	Target   string
	Settings map[string]string
}

func (r Replica) String() string {
	values := url.Values{"number": {strconv.Itoa(r.Number)}, "target": {r.Target}}
	for key, value := range r.Settings {
		values.Set(key, value)
	}
	return replicaKey + values.Encode()
}

// ReplicasIn parses the jobs in a holder's notes.
func ReplicasIn(description string) (jobs []Replica) {
	for text := range valuesOf(description, replicaKey) {
		values, err := url.ParseQuery(text)
		if err != nil {
			continue
		}
		job := Replica{Target: values.Get("target"), Settings: map[string]string{}}
		job.Number, _ = strconv.Atoi(values.Get("number"))
		for _, key := range []string{"schedule", "rate", "comment", "disable", "skip-freeze-fs"} {
			if values.Has(key) {
				job.Settings[key] = values.Get(key)
			}
		}
		jobs = append(jobs, job)
	}
	return jobs
}

// Address is the line for an address that a container has in the SDN's IPAM before its reinstall:
//
//	terraform-proxmox-address=<slot> <zone> <vnet> <ip>
type Address struct {
	Slot, Zone, VNet string
	IP               netip.Addr
}

func (a Address) String() string {
	return addressKey + strings.Join([]string{a.Slot, a.Zone, a.VNet, a.IP.String()}, " ")
}

// AddressesIn returns the valid Address lines of a holder's notes.
func AddressesIn(description string) (all []Address) {
	for text := range valuesOf(description, addressKey) {
		fields := strings.Fields(text)
		if len(fields) != 4 {
			continue
		}
		if ip, err := netip.ParseAddr(fields[3]); err == nil {
			all = append(all, Address{Slot: fields[0], Zone: fields[1], VNet: fields[2], IP: ip})
		}
	}
	return all
}
