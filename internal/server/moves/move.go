package moves

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-go/tftypes"

	"terraform-provider-proxmox/internal/tfbase"
)

// move is the record of a resource between its move and its refresh.
type move struct {
	// From and To are the resource type names.
	From string `json:"from"`
	To   string `json:"to"`
	// ID is the import ID.
	ID string `json:"id"`
	// VMID, Name and MACs identify a guest, if the old state has them.
	VMID string   `json:"vmid,omitempty"`
	Name string   `json:"name,omitempty"`
	MACs []string `json:"macs,omitempty"`

	stub stubState
}

// privateMove contains a move that the next refresh completes. MoveResourceState writes it, in the plugin
// framework's format.
const privateMove tfbase.PrivateKey[move] = "pending_move"

func (m move) private() ([]byte, error) {
	encoded, err := json.Marshal(m)
	if err != nil {
		return nil, err
	}
	return json.Marshal(map[string][]byte{string(privateMove): encoded})
}

func pendingMove(private []byte) (move, bool) {
	if !bytes.Contains(private, []byte(privateMove)) {
		return move{}, false
	}
	var m move
	var keys map[string][]byte
	ok := json.Unmarshal(private, &keys) == nil && json.Unmarshal(keys[string(privateMove)], &m) == nil
	return m, ok
}

// planMove returns the move for an old state, or an error that explains what to write instead.
func planMove(from, to string, old oldState) (move, *tfprotov6.Diagnostic) {
	src, known := sourceOf(from)
	if src.to == "proxmox_vm" && old.isTrue("template") {
		src.to = "proxmox_template"
	}
	if strings.HasSuffix(from, "_pool_membership") && old.text("storage_id") != "" {
		src = poolStorage
	}
	m := move{From: from, To: src.to}
	if !known {
		m.To, m.ID = to, unknownID
		return m, m.refusal("this provider cannot read the state of that type", "If "+to+" manages the same object, import it.")
	}
	if src.id != nil {
		m.ID = src.id(old)
	}
	if src.except != nil {
		if why := src.except(old); why != "" {
			m.ID = ""
			return m, m.refusal("no resource of this provider can manage it", why)
		}
	}
	if src.guest != nil && m.ID != "" {
		m.VMID, m.ID = m.ID, "adopt:"+m.ID
		m.Name, m.MACs = src.guest(old)
	}
	switch {
	case src.instead != "":
		return m, m.refusal("no resource of this provider matches it one to one", src.instead)
	case m.ID == "":
		m.ID = unknownID
		return m, m.refusal("its state does not identify it", "The state lacks the id that "+from+" has in bpg/proxmox or Telmate/proxmox.")
	case to != src.to:
		return m, m.failure("it cannot become a "+to, "Change the moved block and the resource to the type "+src.to+".")
	case src.guest != nil && m.Name == "" && len(m.MACs) == 0:
		return m, m.refusal("its state has neither a name nor a MAC address", "The provider cannot verify that guest "+m.VMID+" is still the same one. If it is, import it.")
	}
	if src.carried != nil {
		m.stub = src.carried(old)
	}
	m.stub.VMID = json.Number(m.VMID)
	return m, nil
}

// check returns an error unless the imported state belongs to the object that was moved. Proxmox VE
// reuses the VMIDs of destroyed guests.
func (m move) check(state tftypes.Value) *tfprotov6.Diagnostic {
	if state.IsNull() {
		return m.failure("it does not exist in Proxmox VE", "Check the provider's endpoint and the token's privileges. "+ifGone)
	}
	if m.VMID == "" {
		return nil
	}
	values := members(state)
	if values["provisioned"].IsNull() {
		return m.failure("the guest cannot be read", "The move must first compare the guest's name and MAC addresses with the old state. Plan again once its node responds and has quorum.")
	}
	name := text(values["name"])
	var macs []string
	for _, device := range members(values["addresses"]) {
		macs = append(macs, strings.ToUpper(text(members(device)["mac"])))
	}
	if values["addresses"].IsNull() { // A template has none.
		for _, device := range members(values["network"]) {
			macs = append(macs, strings.ToUpper(text(members(device)["mac_address"])))
		}
	}
	slices.Sort(macs)
	// Network devices can be added and removed, and an old state may also list interfaces inside
	// the guest, so one common address is enough.
	sameMAC := len(m.MACs) == 0 || slices.ContainsFunc(macs, func(mac string) bool { return slices.Contains(m.MACs, mac) })
	if sameMAC && (m.Name == "" || strings.EqualFold(m.Name, name)) {
		return nil
	}
	return m.refusal("the VMID belongs to another guest", fmt.Sprintf(
		"The old state has the name %q and the MAC addresses %v. Guest %s has the name %q and the MAC addresses %v. It was not "+
			"changed.\n\n%s If it is the same guest and was changed manually, import it.", m.Name, m.MACs, m.VMID, name, macs, ifGone))
}

// members returns the attributes of an object or the elements of a map, and nil for any other
// value.
func members(value tftypes.Value) map[string]tftypes.Value {
	var all map[string]tftypes.Value
	if value.IsNull() || value.As(&all) != nil {
		return nil
	}
	return all
}

// text returns the value of a string, and "" for any other value.
func text(value tftypes.Value) string {
	var s string
	if value.IsNull() || value.As(&s) != nil {
		return ""
	}
	return s
}
