package seed

// A guest without an agent or a network has one channel to Proxmox VE's API: the statistics of its
// drives. So it tells the outcome of a customization by reading its seed over and over, each time
// the same odd number of sectors. Nothing else does that: firmware reads single sectors, and the
// kernel whole pages. Powering off could not be the sign, since a failed script, a crash and an
// operator do that too. The signal lasts until the seed is ejected, so a later run sees it as well.

// Outcome is how a customization ended. Its value is the number of sectors in each read.
type Outcome int

// The outcomes. A seed has more sectors than the largest.
const (
	FailedPackages   Outcome = 5
	FailedScript     Outcome = 7
	FailedModule     Outcome = 9
	SkippedUserData  Outcome = 11
	Rebooted         Outcome = 13
	FailedGeneralize Outcome = 15
	Success          Outcome = 17
)

// outcomes has each outcome's name in finish.py, and its description.
var outcomes = map[Outcome]struct{ name, text string }{
	Success:          {"success", "cloud-init finished without error"},
	FailedPackages:   {"packages", "cloud-init could not install or upgrade packages"},
	FailedScript:     {"script", "runcmd or a script in the user data exited with an error"},
	FailedModule:     {"module", "cloud-init reported an error"},
	SkippedUserData:  {"skipped", "cloud-init could not read all of the user data"},
	Rebooted:         {"rebooted", "the guest rebooted, which hides cloud-init's errors"},
	FailedGeneralize: {"generalize", "cloud-init's state, the machine id or the SSH host keys could not be removed"},
}

func (o Outcome) String() string { return outcomes[o].text }

// Reads are the totals of a drive since the VM was started.
type Reads struct{ Operations, Bytes int64 }

// BySystem reports whether anything but firmware has read the drive. Firmware looks for a boot
// record in every CD-ROM, one sector at a time.
func (r Reads) BySystem() bool { return r.Bytes > r.Operations*sector }

// A signal is this many spans in a row, each with at least this many reads. The average of other
// reads may match in one span by chance.
const (
	signalSpans  = 3
	readsPerSpan = 5
)

// Listener recognizes a guest's signal in successive totals of the seed's drive.
type Listener struct {
	last    Reads
	outcome Outcome
	spans   int
}

// Observe takes the next totals, and returns the outcome once it is certain, or else 0.
func (l *Listener) Observe(now Reads) Outcome {
	operations, bytes := now.Operations-l.last.Operations, now.Bytes-l.last.Bytes
	if operations >= 0 && operations < readsPerSpan {
		return 0
	}
	l.last = now
	outcome := Outcome(bytes / operations / sector)
	if _, known := outcomes[outcome]; !known || operations < 0 || bytes != int64(outcome)*sector*operations {
		l.outcome, l.spans = 0, 0
		return 0
	}
	if outcome != l.outcome {
		l.outcome, l.spans = outcome, 0
	}
	l.spans++
	if l.spans < signalSpans {
		return 0
	}
	return outcome
}
