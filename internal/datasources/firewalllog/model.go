package firewalllog

import (
	"strconv"
	"strings"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
)

// model contains the arguments and the results.
type model struct {
	VMID     *int64  `tfsdk:"vmid"`
	Node     *string `tfsdk:"node"`
	Since    *string `tfsdk:"since"`
	Until    *string `tfsdk:"until"`
	Last     *int64  `tfsdk:"last"`
	Contains *string `tfsdk:"contains"`

	Lines []lineModel `tfsdk:"lines"`
}

// lineModel is one log line. Fields that the line lacks are nil.
type lineModel struct {
	Number int64   `tfsdk:"number"`
	VMID   *int64  `tfsdk:"vmid"`
	Time   *string `tfsdk:"time"`
	Chain  *string `tfsdk:"chain"`
	Text   string  `tfsdk:"text"`
}

// lineFields is the number of fields in a line: VMID or 0, level, chain, date, time zone, and
// message.
const lineFields = 6

// fromLine parses a line. A line in another format keeps only its number and text.
func fromLine(line proxmox.FirewallLogLine) lineModel {
	m := lineModel{Number: int64(line.Number), Text: line.Text}
	fields := strings.SplitN(line.Text, " ", lineFields)
	if len(fields) < lineFields {
		return m
	}
	vmid, err := strconv.ParseInt(fields[0], 10, 64)
	at, err2 := time.Parse(proxmox.FirewallLogTimeLayout, fields[3]+" "+fields[4])
	if err != nil || err2 != nil {
		return m
	}
	stamp := at.UTC().Format(time.RFC3339)
	m.Time, m.Chain, m.Text = &stamp, &fields[2], fields[5]
	if vmid != 0 {
		m.VMID = &vmid
	}
	return m
}
