package main

import (
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/convert"
)

var headings = map[convert.Level]string{
	convert.ToDo:     "To do by hand:",
	convert.Replaces: "Later edits that now replace a guest:",
	convert.Differs:  "Later edits and new guests that behave differently:",
	convert.Note:     "Routine notes:",
}

// subjectFirst matches the arguments or the address with which a message starts.
var subjectFirst = regexp.MustCompile(`^(?:a change of (.+?) no longer|([\w.]+)(?::| has no counterpart,)|((?:data\.|local\.|proxmox_)\S+)) `)

// sentence is what findings have in common that differ only in their places and subjects.
type sentence struct {
	level convert.Level
	text  string
}

func split(finding convert.Finding) (subject string, rest sentence) {
	match := subjectFirst.FindStringSubmatch(finding.Message)
	if match == nil {
		return "", sentence{finding.Level, finding.Message}
	}
	subject = strings.Join(match[1:], "")
	return subject, sentence{finding.Level, strings.Replace(finding.Message, subject, "", 1)}
}

// writeReport writes a section for each level of the sorted findings. It has each sentence once, with
// its further places below it.
func writeReport(out io.Writer, findings []convert.Finding) {
	var order []sentence
	groups := map[sentence][]convert.Finding{}
	for _, finding := range findings {
		_, key := split(finding)
		if groups[key] == nil {
			order = append(order, key)
		}
		groups[key] = append(groups[key], finding)
	}
	for i, key := range order {
		if i == 0 || order[i-1].level != key.level {
			_, _ = fmt.Fprintln(out, headings[key.level])
		}
		_, _ = fmt.Fprintln(out, groups[key][0])
		if len(groups[key]) > 1 {
			_, _ = fmt.Fprintln(out, "  also at", furtherPlaces(groups[key]))
		}
		if i == len(order)-1 || order[i+1].level != key.level {
			_, _ = fmt.Fprintln(out)
		}
	}
}

// furtherPlaces lists the places of all findings but the first, each with its subject if that is another.
func furtherPlaces(group []convert.Finding) string {
	first, _ := split(group[0])
	var places []string
	for _, finding := range group[1:] {
		place := fmt.Sprintf("%s:%d", finding.File, finding.Line)
		if subject, _ := split(finding); subject != first {
			place += " (" + subject + ")"
		}
		places = append(places, place)
	}
	return strings.Join(slices.Compact(places), ", ")
}
