package seed

import (
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"terraform-provider-proxmox/internal/lazyregexp"
)

// commandStart matches what precedes a program's name in a line of shell code.
const commandStart = `(^|[;&|({]|\b(then|else|do)\s)\s*((sudo|exec)\s+)?(/\S*/)?`

// riskyCommands spoil a customization if they are run.
var riskyCommands = []struct {
	pattern         *lazyregexp.Regexp
	problem, remedy string
}{
	{
		lazyregexp.New(commandStart + `cloud-init\s+status\s+(-\S+\s+)*(--wait|-w)\b([^&]|&&|>&)*$`),
		"with cloud-init status --wait, cloud-init waits for itself until the timeout", "Remove the command: the provider waits for cloud-init",
	},
	{
		lazyregexp.New(commandStart + `cloud-init\s+clean\b`),
		"cloud-init clean keeps cloud-init before version 24.2 from reporting its result", "Remove the command: the provider runs it afterwards",
	},
	{
		lazyregexp.New(commandStart + `((systemctl\s+)?(reboot|poweroff|halt)\s*($|[\s;&|)])|shutdown\s*($|\s([^-]|-[^ck])))`),
		"a command reboots or powers off the guest before its result is known", "Remove the command: the provider powers the VM off, and clones boot the new kernel",
	},
}

var (
	endsBootKey = lazyregexp.New(`(?m)^(power_state:|(package|apt)_reboot_if_required: *(?i:true|yes|on))`)
	// commandLists matches the lists of commands in a template, which need not be YAML before it is rendered.
	commandLists = lazyregexp.New(`(?m)^(run|boot)cmd:.*\n([-\s#{].*\n?)*`)
	listMarker   = lazyregexp.New(`(?m)^\s*- `)
	shellSyntax  = lazyregexp.New(`[\s;&|(){}#'"<]`)
)

// CustomizationRisks returns what would spoil a customization if the guest came to it, which
// depends on the conditions in scripts and Jinja templates.
func CustomizationRisks(content string) []*InputError {
	in := inspectUserData(content)
	var risks []*InputError
	scripts := in.shellScripts
	for _, config := range in.configs {
		scripts = append(scripts, partText{text: commandsOf(valueOf(config, "bootcmd"))}, partText{text: commandsOf(valueOf(config, "runcmd"))})
	}
	for _, template := range in.templates {
		_, body, _ := strings.Cut(template.text, "\n")
		if shell.MatchString(body) {
			scripts = append(scripts, partText{template.part, body})
			continue
		}
		for _, list := range commandLists.FindAllString(body, -1) {
			scripts = append(scripts, partText{template.part, listMarker.ReplaceAllString(list, "")})
		}
		if key, _, found := strings.Cut(endsBootKey.FindString(body), ":"); found {
			risks = append(risks, &InputError{Part: template.part, Problem: key + " would end the boot before its result is known", Remedy: "Remove it: the provider powers the VM off"})
		}
	}
	for _, risky := range riskyCommands {
		runs := func(script partText) bool { return slices.ContainsFunc(codeOf(script.text), risky.pattern.MatchString) }
		if i := slices.IndexFunc(scripts, runs); i >= 0 {
			risks = append(risks, &InputError{Part: scripts[i].part, Problem: risky.problem, Remedy: risky.remedy})
		}
	}
	return risks
}

// commandsOf returns runcmd or bootcmd, which may be nil, as a script.
func commandsOf(list *yaml.Node) string {
	if list == nil {
		return ""
	}
	var script strings.Builder
	for _, entry := range list.Content {
		script.WriteString(entry.Value)
		for _, word := range entry.Content { // cloud-init quotes these.
			script.WriteString(shellSyntax.ReplaceAllString(word.Value, "_") + " ")
		}
		script.WriteString("\n")
	}
	return script.String()
}

// codeOf returns the lines of a shell script without comments, quoted text and here-documents.
func codeOf(script string) []string {
	var reader shellReader
	var lines []string
	for line := range strings.SplitSeq(script, "\n") {
		if reader.terminator != "" {
			reader.missesTerminator(line)
			continue
		}
		lines = append(lines, reader.code(line))
	}
	return lines
}
