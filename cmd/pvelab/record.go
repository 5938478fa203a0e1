package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"terraform-provider-proxmox/pvelab"
)

// recording compares a lab with a real node by sending both the same requests.
type recording struct {
	out  io.Writer
	real subject
	lab  subject
	same int
	// differing counts the requests with different responses, and skipped those that lack a value
	// for a path parameter.
	differing, skipped int
	// keep, if set, receives both responses to each request.
	keep *json.Encoder
}

// subject is an endpoint to query, with the values for its path parameters.
type subject struct {
	endpoint, token string
	client          *http.Client
	values          map[string]string
}

// newSubject uses the system's root CAs if ca is empty. To keep the token from leaking, it requires
// TLS and does not follow redirects.
func newSubject(endpoint, tokenID, secret string, ca []byte, values map[string]string) (subject, error) {
	if !strings.HasPrefix(endpoint, "https://") {
		return subject{}, errors.New("PROXMOX_ENDPOINT must start with https://")
	}
	settings := &tls.Config{MinVersion: tls.VersionTLS12}
	if len(ca) > 0 {
		settings.RootCAs = x509.NewCertPool()
		if !settings.RootCAs.AppendCertsFromPEM(ca) {
			return subject{}, errors.New("PROXMOX_CA_FILE contains no PEM certificate")
		}
	}
	return subject{
		endpoint: strings.TrimSuffix(endpoint, "/"), token: "PVEAPIToken=" + tokenID + "=" + secret,
		client: &http.Client{
			Transport: &http.Transport{TLSClientConfig: settings}, Timeout: time.Minute,
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		},
		values: values,
	}, nil
}

// record sends every GET that the lab supports to the node configured in the environment and to a
// lab of the same version, and lists where the responses differ in structure. It changes nothing.
func record(ctx context.Context, args []string, getenv func(string) string, out, messages io.Writer) (err error) {
	flags := flag.NewFlagSet("pvelab record", flag.ContinueOnError)
	flags.SetOutput(messages)
	flags.Usage = func() {
		_, _ = fmt.Fprintln(messages, "Usage: pvelab record [--out FILE]\n\n"+
			"Sends the same GET requests to a real node and to the lab, and lists where the responses differ\n"+
			"in structure. It changes nothing. Set PROXMOX_ENDPOINT, PROXMOX_TOKEN_ID, PROXMOX_TOKEN_SECRET,\n"+
			"PROXMOX_NODE and PROXMOX_TEMPLATE_VMID, and PROXMOX_CA_FILE for a private CA.\n\nFlags:")
		flags.PrintDefaults()
	}
	file := flags.String("out", "", "write both responses to each request to this file, as JSON Lines")
	if err := flags.Parse(args); err != nil {
		return err
	}
	if flags.NArg() > 0 {
		return fmt.Errorf("unexpected argument %q: to write the responses to a file, use --out FILE", flags.Arg(0))
	}
	r := &recording{out: out}
	if r.real, err = realNode(getenv); err != nil {
		return err
	}
	version, err := r.real.version(ctx)
	if err != nil {
		return err
	}
	lab, err := pvelab.New(pvelab.Options{Version: version, Nodes: []string{"pve1"}, Standalone: true})
	if err != nil {
		return err
	}
	if err := lab.Start(); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lab.Close()) }()
	if r.lab, err = labNode(lab); err != nil {
		return err
	}
	if *file != "" {
		kept, createErr := os.OpenFile(*file, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
		if createErr != nil {
			return createErr
		}
		defer func() { err = errors.Join(err, kept.Close()) }()
		r.keep = json.NewEncoder(kept)
	}
	return r.run(ctx, version, lab.Reads())
}

func realNode(getenv func(string) string) (subject, error) {
	var missing []string
	for _, name := range []string{"PROXMOX_ENDPOINT", "PROXMOX_TOKEN_ID", "PROXMOX_TOKEN_SECRET", "PROXMOX_NODE", "PROXMOX_TEMPLATE_VMID"} {
		if getenv(name) == "" {
			missing = append(missing, name)
		}
	}
	if len(missing) > 0 {
		return subject{}, fmt.Errorf("missing environment variables: set %s", strings.Join(missing, ", "))
	}
	var ca []byte
	if file := getenv("PROXMOX_CA_FILE"); file != "" {
		var err error
		if ca, err = os.ReadFile(file); err != nil { //nolint:gosec // The file that the user names.
			return subject{}, err
		}
	}
	values := map[string]string{"node": getenv("PROXMOX_NODE"), "vmid": getenv("PROXMOX_TEMPLATE_VMID"), "storage": "local"}
	return newSubject(getenv("PROXMOX_ENDPOINT"), getenv("PROXMOX_TOKEN_ID"), getenv("PROXMOX_TOKEN_SECRET"), ca, values)
}

func labNode(lab *pvelab.Lab) (subject, error) {
	id, secret := lab.Token("full")
	values := map[string]string{"node": lab.Nodes()[0], "vmid": templateVMID, "storage": "local"}
	return newSubject(lab.URL(), id, secret, lab.CAPEM(), values)
}

// version returns the version that the lab must simulate to match the node.
func (s subject) version(ctx context.Context) (string, error) {
	found, err := s.get(ctx, "/version")
	if err != nil {
		return "", fmt.Errorf("cannot read the node's version: %w", err)
	}
	if found.Status != http.StatusOK {
		return "", fmt.Errorf("cannot read the node's version: HTTP status %d", found.Status)
	}
	data, _ := found.Data.(map[string]any)
	switch release, _ := data["release"].(string); {
	case strings.HasPrefix(release, "8."):
		return "8.4", nil
	case release == "9.0", release == "9.1", release == "9.2":
		return "9.2", nil
	}
	return "9.3", nil
}

// run requests every path from both sides.
func (r *recording) run(ctx context.Context, version string, paths []string) error {
	_, _ = fmt.Fprintf(r.out, "The lab simulates Proxmox VE %s.\n", version)
	for _, template := range paths {
		realPath, known := r.real.path(template)
		if !known {
			r.skipped++
			continue
		}
		labPath, _ := r.lab.path(template)
		real, err := r.real.get(ctx, realPath)
		if err != nil {
			return err
		}
		lab, err := r.lab.get(ctx, labPath)
		if err != nil {
			return err
		}
		r.compare(template, real, lab)
		if r.keep == nil {
			continue
		}
		if err := r.keep.Encode(map[string]any{"path": template, "node": real, "lab": lab}); err != nil {
			return err
		}
	}
	_, err := fmt.Fprintf(r.out, "%d requests: %d match, %d differ; %d skipped because their paths need an unknown id.\n",
		r.same+r.differing, r.same, r.differing, r.skipped)
	return err
}

// path substitutes a path's parameters. It returns false if one has no value.
func (s subject) path(template string) (string, bool) {
	parts := strings.Split(template, "/")
	for i, part := range parts {
		if !strings.HasPrefix(part, "{") {
			continue
		}
		value, known := s.values[strings.Trim(part, "{}")]
		if !known {
			return "", false
		}
		parts[i] = value
	}
	return strings.Join(parts, "/"), true
}

// response is a response's status and, on success, its data.
type response struct {
	Status int `json:"status"`
	Data   any `json:"data,omitempty"`
}

func (s subject) get(ctx context.Context, path string) (response, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, s.endpoint+"/api2/json"+path, nil)
	if err != nil {
		return response{}, err
	}
	req.Header.Set("Authorization", s.token)
	resp, err := s.client.Do(req)
	if err != nil {
		return response{}, err
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.StatusCode != http.StatusOK {
		return response{Status: resp.StatusCode}, nil
	}
	var body struct {
		Data any `json:"data"`
	}
	if err := json.NewDecoder(resp.Body).Decode(&body); err != nil {
		return response{}, fmt.Errorf("GET %s: %w", path, err)
	}
	return response{Status: resp.StatusCode, Data: body.Data}, nil
}

// compare prints how two responses differ.
func (r *recording) compare(template string, real, lab response) {
	var found []string
	if real.Status != lab.Status {
		found = append(found, "the node responds with status "+strconv.Itoa(real.Status)+", the lab with "+strconv.Itoa(lab.Status))
	} else {
		found = differences("data", formOf(real.Data), formOf(lab.Data))
	}
	if len(found) == 0 {
		r.same++
		return
	}
	r.differing++
	_, _ = fmt.Fprintln(r.out, "GET "+template)
	for _, each := range found {
		_, _ = fmt.Fprintln(r.out, "    "+each)
	}
}

// form is the structure of a JSON value: its type and the structure of its members. All elements of
// a list are merged into one.
type form struct {
	kind   string
	fields map[string]form
}

func formOf(value any) form {
	switch v := value.(type) {
	case nil:
		return form{kind: "null"}
	case bool:
		return form{kind: "boolean"}
	case float64:
		return form{kind: "number"}
	case string:
		return form{kind: "text"}
	case []any:
		list := form{kind: "list", fields: map[string]form{}}
		for _, each := range v {
			list.fields["[]"] = list.fields["[]"].with(formOf(each))
		}
		return list
	case map[string]any:
		object := form{kind: "object", fields: map[string]form{}}
		for key, each := range v {
			if strings.HasPrefix(key, "/") {
				key = "[]" // Permissions are keyed by path, so these keys are data, not structure.
			}
			object.fields[key] = object.fields[key].with(formOf(each))
		}
		return object
	}
	return form{kind: fmt.Sprintf("%T", value)}
}

// with merges the fields of two forms.
func (f form) with(other form) form {
	if f.kind == "" || f.kind != other.kind {
		return other
	}
	joined := form{kind: f.kind, fields: map[string]form{}}
	maps.Copy(joined.fields, f.fields)
	for key, each := range other.fields {
		joined.fields[key] = joined.fields[key].with(each)
	}
	return joined
}

// differences lists the fields and types in which two forms differ. An empty list matches any list.
func differences(at string, real, lab form) []string {
	if real.kind != lab.kind {
		return []string{fmt.Sprintf("%s: the node has %s, the lab %s", at, real.kind, lab.kind)}
	}
	if real.kind == "list" && (len(real.fields) == 0 || len(lab.fields) == 0) {
		return nil
	}
	var found []string
	keys := slices.Sorted(maps.Keys(real.with(lab).fields))
	for _, key := range keys {
		theirs, inReal := real.fields[key]
		ours, inLab := lab.fields[key]
		inner := strings.Replace(at+"."+key, ".[]", "[]", 1)
		switch {
		case !inLab:
			found = append(found, inner+": only the node has it")
		case !inReal:
			found = append(found, inner+": only the lab has it")
		default:
			found = append(found, differences(inner, theirs, ours)...)
		}
	}
	return found
}
