package pvelab

import (
	"crypto/sha256"
	"encoding/base64"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"terraform-provider-proxmox/pvelab/internal/guestconf"
)

const (
	// agentOutputLimit is the most that PVE reads of a file, and that the agent captures of a
	// command's output, in bytes.
	agentOutputLimit = 16 << 20
	// agentChunk is how many bytes of a file PVE asks the agent for at a time.
	agentChunk = 1 << 20
)

// guestSystem is an installed operating system. It lasts as long as its disk.
type guestSystem struct {
	files     map[string][]byte
	cloudInit cloudInitState
}

// systemOf returns the system on a VM's boot disk, which gets its identity at the first boot.
func (l *Lab) systemOf(g *guest) *guestSystem {
	for _, slot := range slices.Concat(g.bootDisks(), g.conf.drives()) {
		if !guestconf.IsDriveSlot(slot) || g.conf[slot] == "" {
			continue
		}
		drive := guestconf.ParseDrive(g.conf[slot])
		if v, err := l.volume(g.node, drive.File()); err == nil && !drive.IsCDROM() {
			if v.system == nil {
				v.system = newSystem()
			}
			return v.system
		}
	}
	return newSystem()
}

const hostKeyFile = "/etc/ssh/ssh_host_ed25519_key.pub"

func newHostKey() []byte {
	key := sha256.Sum256([]byte(newUUID()))
	blob := append([]byte("\x00\x00\x00\x0bssh-ed25519\x00\x00\x00\x20"), key[:]...)
	return []byte("ssh-ed25519 " + base64.StdEncoding.EncodeToString(blob) + " root@localhost\n")
}

func newSystem() *guestSystem {
	return &guestSystem{files: map[string][]byte{
		"/etc/machine-id": []byte(strings.ReplaceAll(newUUID(), "-", "") + "\n"),
		"/etc/os-release": []byte("PRETTY_NAME=\"Lab Guest 1.0\"\nNAME=\"Lab Guest\"\nID=labguest\nVERSION_ID=\"1.0\"\n"),
		hostKeyFile:       newHostKey(),
	}}
}

// guestFile returns the content of a file in a running guest.
func (l *Lab) guestFile(g *guest, name string) (content []byte, exists bool) {
	if name == cloudInitResult {
		return l.cloudInitResultFile(g)
	}
	if content, exists = g.run.files[name]; !exists {
		content, exists = g.run.system.files[name]
	}
	if !exists && name == "/etc/hostname" {
		return []byte(g.run.host + "\n"), true
	}
	return content, exists
}

// writeFile writes a file in a running guest. Those in /run and /tmp are lost when it stops.
func (p *guestProcess) writeFile(name string, content []byte) {
	if _, volatile := p.files[name]; volatile || strings.HasPrefix(name, "/run/") || strings.HasPrefix(name, "/tmp/") {
		p.files[name] = content
		return
	}
	p.system.files[name] = content
}

// BlockRPCs makes a guest's agent reject commands for files and programs, such as "guest-exec" and
// "guest-file-open". Passing none clears the fault. The guest need not exist yet.
func (f *Faults) BlockRPCs(vmid int, commands ...string) {
	f.lab.locked(func() { f.lab.blockedRPCs[vmid] = commands })
}

// FreezeGuest freezes a guest's file systems, as a backup or a snapshot does. Its agent then rejects
// all commands for files and programs. Passing false thaws them.
func (f *Faults) FreezeGuest(vmid int, frozen bool) {
	f.lab.locked(func() { f.lab.frozen[vmid] = frozen })
}

func (l *Lab) freezeStatus(g *guest) any {
	if l.frozen[g.vmid] {
		return "frozen"
	}
	return "thawed"
}

// agentFor returns the VM once its agent has accepted a command with the given texts.
func (c *call) agentFor(command string, texts ...string) (*guest, error) {
	g, err := c.agent()
	if err != nil {
		return nil, err
	}
	// PVE writes as many bytes of its request as that has characters. One missing byte is the final
	// line feed; without more, the agent never sees the end.
	if all := strings.Join(texts, ""); len(all) > utf8.RuneCountInString(all)+1 {
		channel := "qmp"
		if c.lab.has(agentChannel) {
			channel = "qga"
		}
		return nil, fail("VM %d %s command '%s' failed - got timeout", g.vmid, channel, command)
	}
	if c.lab.frozen[g.vmid] || slices.Contains(c.lab.blockedRPCs[g.vmid], command) {
		return nil, fail("Agent error: Command %s has been disabled: the command is not allowed", command)
	}
	return g, nil
}

// perlBytes returns the bytes that Perl encodes as base64: one for each character.
func perlBytes(text string) ([]byte, error) {
	raw := make([]byte, 0, len(text))
	for _, r := range text {
		if r > unicode.MaxLatin1 {
			return nil, fail("Wide character in subroutine entry")
		}
		raw = append(raw, byte(r)) //nolint:gosec // Checked above.
	}
	return raw, nil
}

// perlText returns bytes as PVE's JSON has them: each as one character.
func perlText(raw []byte) string {
	var text strings.Builder
	for _, b := range raw {
		text.WriteRune(rune(b))
	}
	return text.String()
}

func agentFileWrite(c *call) (any, error) {
	content, err := perlBytes(c.params.str("content"))
	if err != nil {
		return nil, err
	}
	g, err := c.agentFor("guest-file-open", c.params.str("file"))
	if err != nil {
		return nil, err
	}
	if c.params.str("encode") == "0" {
		if content, err = base64.StdEncoding.DecodeString(string(content)); err != nil {
			return nil, fail("Agent error: Base64 data contains invalid characters")
		}
	}
	g.run.writeFile(c.params.str("file"), content)
	return nil, nil
}

// agentFileRead reads a file. Only a short read shows its end, so one that ends exactly at the
// limit is reported as truncated.
func agentFileRead(c *call) (any, error) {
	name := c.params.str("file")
	g, err := c.agentFor("guest-file-open", name)
	if err != nil {
		return nil, err
	}
	content, exists := c.lab.guestFile(g, name)
	if !exists {
		return nil, fail("Agent error: failed to open file '%s' (mode: 'r'): No such file or directory", name)
	}
	content = content[min(c.params.integer("offset"), len(content)):]
	limit, result := agentOutputLimit, map[string]any{}
	if c.params.has("count") {
		limit = c.params.integer("count")
	}
	if len(content) >= limit {
		content, result["truncated"] = content[:limit], 1
	}
	result["content"], result["bytes-read"] = perlText(content), len(content)
	if c.params.str("decode") == "0" {
		var encoded strings.Builder
		for chunk := range slices.Chunk(content, agentChunk) {
			encoded.WriteString(base64.StdEncoding.EncodeToString(chunk))
		}
		result["content"] = encoded.String()
	}
	return result, nil
}
