package pvelab

import (
	"crypto/sha1"
	"encoding/base64"
	"fmt"
	"io"
	"mime"
	"mime/multipart"
	"net/mail"
	"slices"
	"strings"

	"terraform-provider-proxmox/pvelab/internal/guestconf"
)

// cloudInitState is what cloud-init remembers on a guest's disk.
type cloudInitState struct {
	// instances are the IDs whose once-only modules have run, and last is that of the last boot.
	instances []string
	last      string
	// devices is the network configuration that it has written.
	devices []seedDevice
	// updatesNetwork is set if the data of the last boot asked for the network at each boot. cloud-init
	// decides on the network before it reads the data of the current boot.
	updatesNetwork bool
	// seedKeys are the SSH keys that the provider's boothook has recorded, or nil.
	seedKeys []string
}

// instanceData is what cloud-init applies once for each instance ID.
type instanceData struct {
	// instance is the ID, and user is "" for the image's default user.
	instance, user string
	keys           []string
	keepsHostKeys  bool
	// disablesCloudInit is set if write_files has cloudInitDisabledFile.
	disablesCloudInit bool
}

// cloudInitDisabledFile keeps cloud-init from running in any later boot.
const cloudInitDisabledFile = "/etc/cloud/cloud-init.disabled"

// imageInstance is the key under which a guest's image of PVE's own drive has its instance ID.
const imageInstance = "instance-id"

// driveInstance returns the instance ID of PVE's own drive. A snippet's name stands for its content.
func (l *Lab) driveInstance(g *guest) string {
	custom := guestconf.ParseProps(strings.TrimSpace(g.conf["cicustom"]), "user")
	data := orDefault(custom["user"], g.userData(false)) + orDefault(custom["network"], l.networkConfig(g))
	return fmt.Sprintf("%x", sha1.Sum([]byte(orDefault(custom["meta"], data))))
}

// runInstance runs the modules that cloud-init runs once for each instance ID. They replace the host
// key, and add SSH keys without removing any.
func (s *guestSystem) runInstance(data instanceData) {
	s.cloudInit.last = data.instance
	s.files["/var/lib/cloud/data/instance-id"] = []byte(data.instance + "\n")
	if slices.Contains(s.cloudInit.instances, data.instance) {
		return
	}
	s.cloudInit.instances = append(s.cloudInit.instances, data.instance)
	if !data.keepsHostKeys {
		s.files[hostKeyFile] = newHostKey()
	}
	if data.disablesCloudInit {
		s.files[cloudInitDisabledFile] = []byte{}
	}
	s.addKeys(data.user, data.keys)
}

func keysFile(user string) string {
	if user == "root" {
		return "/root/.ssh/authorized_keys"
	}
	return "/home/" + orDefault(user, "debian") + "/.ssh/authorized_keys"
}

func (s *guestSystem) addKeys(user string, keys []string) {
	for _, key := range keys {
		if file := keysFile(user); !strings.Contains(string(s.files[file]), key+"\n") {
			s.files[file] = append(s.files[file], key+"\n"...)
		}
	}
}

// followKeys does what the provider's boothook does: it applies the change of the keys in the meta data.
func (s *guestSystem) followKeys(seed *guestSeed) {
	former, file := s.cloudInit.seedKeys, keysFile(seed.user)
	if former == nil {
		former = seed.firstKeys
	}
	for _, key := range former {
		if content, exists := s.files[file]; exists && !slices.Contains(seed.keys, key) {
			s.files[file] = []byte(strings.ReplaceAll(string(content), key+"\n", ""))
		}
	}
	s.addKeys(seed.user, slices.DeleteFunc(slices.Clone(seed.metaKeys), func(key string) bool { return slices.Contains(former, key) }))
	s.cloudInit.seedKeys = append([]string{}, seed.metaKeys...)
}

// runDrive boots a guest's system with PVE's own drive.
func (g *guest) runDrive() {
	image, system := g.run.image, g.run.system
	system.runInstance(instanceData{instance: image[imageInstance], user: image["ciuser"], keys: sshKeyLines(image["sshkeys"])})
	written := &guestSeed{}
	written.network(g.noCloudNetwork("", ""))
	system.cloudInit.devices, system.cloudInit.updatesNetwork = written.devices, false
}

// runSeed boots a guest's system with a seed, whose devices become those that the system really configures.
func (g *guest) runSeed(seed *guestSeed) {
	if seed.instance == "" || seed.customizes || seed.otherSystem {
		return
	}
	state := &g.run.system.cloudInit
	if (seed.instance != state.last || state.updatesNetwork) && !seed.networkDisabled {
		state.devices = seed.devices
		for key, value := range g.conf {
			if seed.devices == nil && guestconf.IsNet(key) {
				state.devices = append(state.devices, seedDevice{mac: guestconf.ParseNIC(value)["macaddr"], addresses: []string{byDHCP}})
			}
		}
	}
	seed.devices, state.updatesNetwork = state.devices, seed.updatesNetwork
	if seed.firstKeys != nil {
		g.run.system.followKeys(seed)
	}
	g.run.system.runInstance(seed.instanceData)
}

// mimeParts returns the texts in a MIME message, or the content itself if it is none.
func mimeParts(content string) []string {
	message, err := mail.ReadMessage(strings.NewReader(content))
	if err != nil || message.Header.Get("MIME-Version") == "" {
		return []string{content}
	}
	return textsIn(message.Header, message.Body)
}

func textsIn(header mail.Header, body io.Reader) (texts []string) {
	if _, parameters, _ := mime.ParseMediaType(header.Get("Content-Type")); parameters["boundary"] != "" {
		reader := multipart.NewReader(body, parameters["boundary"])
		for part, err := reader.NextPart(); err == nil; part, err = reader.NextPart() {
			texts = append(texts, textsIn(mail.Header(part.Header), part)...)
		}
		return texts
	}
	if strings.EqualFold(header.Get("Content-Transfer-Encoding"), "base64") {
		body = base64.NewDecoder(base64.StdEncoding, body)
	}
	text, _ := io.ReadAll(body) // A damaged part counts as far as it goes.
	if !strings.HasPrefix(strings.TrimSpace(string(text)), "#") {
		return nil
	}
	return []string{string(text)}
}
