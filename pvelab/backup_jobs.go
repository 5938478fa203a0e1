package pvelab

import (
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/pvelab/internal/guestconf"
	"terraform-provider-proxmox/pvelab/internal/sectiontypes"
)

func (l *Lab) routeBackupJobs() {
	l.serve(&objectKind{
		list: "/cluster/backup", key: "id", file: "jobs.cfg", style: encodedComments,
		types:  map[string]sectiontypes.Properties{"vzdump": {}},
		exists: idError("Job '%s' already exists"),
		missing: map[string]idErrorFunc{
			http.MethodGet:    idParamError("id", "No such job '%s'"),
			http.MethodPut:    idError("no such vzdump job"),
			http.MethodDelete: idError("400 Parameter verification failed.\nid: No such job '%s'"),
		},
		named: true,
		newID: func(c *call) string {
			if c.params.has("id") {
				return c.params.str("id")
			}
			return newUUID()
		},
		check: checkBackupJob,
		shown: showBackupJob,
		listed: func(c *call, _ string, shown map[string]any) {
			shown["next-run"] = c.lab.clock.Now().Add(interval(text(shown["schedule"]))).Unix()
		},
	})
}

// showBackupJob expands property strings into objects, as PVE does.
func showBackupJob(c *call, _ string, shown map[string]any) {
	props := c.lab.schema.Methods["POST /cluster/backup"].Parameters.Properties
	for _, name := range words("fleecing performance prune-backups") {
		if v, ok := shown[name].(string); ok {
			shown[name] = c.lab.asObject(props[name], v)
		}
	}
}

// checkBackupJob validates a job and its caller's privileges, and fills in defaults, as PVE does.
func checkBackupJob(c *call, _ string, conf params) error {
	if err := c.mayBackUp(conf); err != nil {
		return err
	}
	if c.method == http.MethodPut && len(c.params) == 1 {
		return fail("no options specified")
	}
	props := c.lab.schema.Methods["PUT /cluster/backup/{id}"].Parameters.Properties
	for _, name := range c.params.list("delete") {
		if props[name] == nil || slices.Contains(words("id schedule enabled delete"), name) {
			return inLock(badParams(map[string]string{"delete": "unknown option '" + name + "'"}))
		}
	}
	if err := normalizeSchedule(c.params, conf); err != nil {
		return err
	}
	if err := c.lab.checkNotesTemplate(c.params.str("notes-template")); err != nil {
		return fail("400 Parameter verification failed.\nnotes-template: %s\n\n", err)
	}
	if fleecing := guestconf.ParseProps(c.params.str("fleecing"), "enabled"); fleecing["enabled"] == "1" && fleecing["storage"] == "" {
		return badParams(map[string]string{"fleecing": "invalid format - 'storage' parameter is required when 'enabled' is set\n"})
	}
	if c.params.has("prune-backups") {
		conf["prune-backups"] = jobRetention(c.params.str("prune-backups"))
	}
	if c.method == http.MethodPost && !conf.has("enabled") {
		conf["enabled"] = "1"
	}
	for _, name := range []string{"all", "exclude", "pool"} {
		if value := c.params.str(name); value != "" && value != "0" && c.params.has("vmid") {
			return inLock(badParams(map[string]string{name: "option conflicts with option 'vmid'"}))
		}
	}
	return chooseGuests(c.params, conf)
}

var (
	notesEscape   = regexp.MustCompile(`\\.`)
	notesVariable = regexp.MustCompile(`\{\{([^\s{}]+)\}\}`)
)

// checkNotesTemplate rejects a template that PVE could not expand.
func (l *Lab) checkNotesTemplate(template string) error {
	if strings.Contains(template, "\n") {
		return errors.New("contains a line feed")
	}
	var unknown []string
	for _, at := range notesEscape.FindAllStringIndex(template, -1) {
		if escape := template[at[0]:at[1]]; escape != `\n` && escape != `\\` {
			unknown = append(unknown, fmt.Sprintf("escape sequence '%s' at char %d", escape, at[0]))
		}
	}
	variables := l.index(words("cluster guestname node uid vmid"), uidInNotes, "uid")
	for _, at := range notesVariable.FindAllStringSubmatchIndex(template, -1) {
		if name := template[at[2]:at[3]]; !slices.Contains(variables, name) {
			unknown = append(unknown, fmt.Sprintf("variable '%s' at char %d", name, at[1]-len(name)))
		}
	}
	if len(unknown) > 0 {
		return errors.New("found unknown: " + strings.Join(unknown, ", "))
	}
	return nil
}

// jobRetention normalizes a job's retention: keep-all=0 is dropped, and if no count is above zero,
// the result is keep-all=1.
func jobRetention(given string) string {
	counts := parsePairs(given)
	delete(counts, "keep-all")
	var kept []string
	limits := false
	for _, name := range sortedKeys(counts) {
		kept, limits = append(kept, name+"="+counts[name]), limits || number(counts[name]) > 0
	}
	if !limits {
		return "keep-all=1"
	}
	return strings.Join(kept, ",")
}

// mayBackUp checks the privileges that a job needs beyond those in the API schema.
func (c *call) mayBackUp(conf params) error {
	if c.auth.id() == rootUser {
		return nil
	}
	for _, name := range words("tmpdir dumpdir script") {
		if c.params.has(name) || slices.Contains(c.params.list("delete"), name) {
			return badParams(map[string]string{name: "Only root may set this option."})
		}
	}
	if storage := orDefault(conf.str("storage"), "local"); !c.can("/storage/"+storage, "Datastore.Allocate") {
		return denied("/storage/"+storage, "Datastore.Allocate")
	}
	if storage := guestconf.ParseProps(c.params.str("fleecing"), "enabled")["storage"]; storage != "" {
		if err := c.require("/storage/"+storage, "Datastore.AllocateSpace"); err != nil {
			return err
		}
	}
	pool := c.params.str("pool")
	if pool == "" {
		return nil
	}
	if c.lab.pools[pool] == nil {
		return deniedText("pool '" + pool + "' does not exist")
	}
	return c.require("/pool/"+pool, "VM.Backup")
}

// normalizeSchedule converts the legacy starttime and dow to a schedule.
func normalizeSchedule(given, conf params) error {
	switch {
	case given.has("starttime") && given.has("schedule"):
		return badParams(map[string]string{"starttime": "'starttime' and 'schedule' cannot both be set"})
	case given.has("starttime"):
		conf["schedule"] = given.str("starttime")
		if days := given.list("dow"); len(days) > 0 && !slices.Equal(days, words("mon tue wed thu fri sat sun")) {
			conf["schedule"] = strings.Join(days, ",") + " " + given.str("starttime")
		}
	case !conf.has("schedule"):
		return badParams(map[string]string{"schedule": "neither 'starttime' nor 'schedule' were set"})
	}
	delete(conf, "starttime")
	delete(conf, "dow")
	return nil
}

// chooseGuests makes a new guest selection (vmid, all or pool) replace the previous one.
func chooseGuests(given, conf params) error {
	if conf.has("exclude") && !conf.has("pool") {
		conf["all"] = "1"
	}
	var others []string
	switch {
	case given.has("vmid"):
		others = words("all exclude pool")
	case given.boolean("all"):
		others = words("vmid pool")
	case conf.has("pool"):
		others = words("vmid all exclude")
	}
	for _, name := range others {
		delete(conf, name)
	}
	if conf.boolean("all") || conf.has("pool") || conf.has("vmid") {
		return nil
	}
	return inLock(badParams(map[string]string{"vmid": "property is missing"}))
}

// inLock flattens an exception to a plain message, as happens inside PVE's file locks.
func inLock(err error) error { return fail("%s", exceptionText(err)) }

// notBackedUp lists the guests that are in no backup job, enabled or not.
func notBackedUp(c *call) (any, error) {
	out := []map[string]any{}
	for _, vmid := range sortedKeys(c.lab.guests) {
		g := c.lab.guests[vmid]
		if !c.can(guestPath(vmid), "VM.Audit") || c.lab.hasBackupJob(vmid) {
			continue
		}
		entry := map[string]any{"vmid": vmid, "type": g.kind}
		if name := orDefault(g.conf["name"], g.conf["hostname"]); name != "" {
			entry["name"] = name
		}
		out = append(out, entry)
	}
	return out, nil
}

func (l *Lab) hasBackupJob(vmid int) bool {
	id := strconv.Itoa(vmid)
	for _, job := range l.objectFile("jobs.cfg").byID {
		pool := l.pools[job.str("pool")]
		if slices.Contains(job.list("vmid"), id) || job.boolean("all") && !slices.Contains(job.list("exclude"), id) || pool != nil && pool.vms[vmid] {
			return true
		}
	}
	return false
}
