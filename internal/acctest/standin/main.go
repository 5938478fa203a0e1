// Command standin imitates the node's command under whose name it is started, such as pveum, and sends
// the same API call to a lab. It is a program of its own because the tests of the bootstrap script
// start it hundreds of times, and a test binary takes long to initialize.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"terraform-provider-proxmox/internal/acctest/byhand"
)

// The variables that the tests of the script set.
const (
	envLab      = "STANDIN_LAB"
	envCA       = "STANDIN_CA"
	envPassword = "STANDIN_PASSWORD"
	envLog      = "STANDIN_LOG"
	envVersion  = "STANDIN_VERSION"
)

func main() {
	if err := playCommand(filepath.Base(os.Args[0]), os.Args[1:]); err != nil {
		_, _ = fmt.Fprintln(os.Stderr, err)
		os.Exit(2)
	}
}

func playCommand(name string, args []string) error {
	switch name {
	case "pveversion":
		version := map[string]string{"8.4": "8.4.21", "9.2": "9.2.11", "9.3": "9.3.1"}[os.Getenv(envVersion)]
		_, err := fmt.Fprintf(os.Stdout, "pve-manager/%s/14a22df35955d97d (running kernel: 6.17.0-1-pve)\n", version)
		return err
	case "pvesh":
		return pvesh(args)
	case "pvenode":
		return pvenode(args)
	}
	words, params := arguments(args)
	call, ok := translate(name, words, params)
	if !ok {
		return fmt.Errorf("%s: the stand-in does not support %v", name, words)
	}
	if err := record(name, args); err != nil {
		return err
	}
	return call.make(params)
}

// record appends a change to the log.
func record(name string, args []string) error {
	log, err := os.OpenFile(os.Getenv(envLog), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(log, name, strings.Join(args, " "))
	return errors.Join(err, log.Close())
}

// apiCall is the API call that a command sends.
type apiCall struct{ method, path string }

// translate returns a command's API call, and adds its positional arguments to params.
func translate(name string, words []string, params byhand.Params) (apiCall, bool) {
	command := name + " " + strings.Join(words[:min(2, len(words))], " ")
	last := words[len(words)-1]
	guest := func(rest string) string { return "/nodes/pve1/qemu/" + last + rest }
	switch command {
	case "pveum role add":
		params["roleid"] = last
		return apiCall{http.MethodPost, "/access/roles"}, true
	case "pveum role modify":
		return apiCall{http.MethodPut, "/access/roles/" + last}, true
	case "pveum role delete":
		return apiCall{http.MethodDelete, "/access/roles/" + last}, true
	case "pveum user add":
		params["userid"] = last
		return apiCall{http.MethodPost, "/access/users"}, true
	case "pveum user delete":
		return apiCall{http.MethodDelete, "/access/users/" + last}, true
	case "pveum user token":
		method := map[string]string{"add": http.MethodPost, "remove": http.MethodDelete}[words[2]]
		return apiCall{method, "/access/users/" + words[3] + "/token/" + words[4]}, true
	case "pveum acl modify":
		params["path"] = last
		return apiCall{http.MethodPut, "/access/acl"}, true
	case "pveum pool add", "pveum pool delete":
		params["poolid"] = last
		return apiCall{map[string]string{"add": http.MethodPost, "delete": http.MethodDelete}[words[1]], "/pools"}, true
	}
	switch {
	case name == "pvesm" && words[0] == "add":
		params["type"], params["storage"] = words[1], last
		return apiCall{http.MethodPost, "/storage"}, true
	case name == "pvesm" && words[0] == "remove":
		return apiCall{http.MethodDelete, "/storage/" + last}, true
	case name == "qm" && words[0] == "create":
		params["vmid"] = last
		return apiCall{http.MethodPost, "/nodes/pve1/qemu"}, true
	case name == "qm" && words[0] == "template":
		return apiCall{http.MethodPost, guest("/template")}, true
	case name == "qm" && words[0] == "destroy":
		return apiCall{http.MethodDelete, guest("")}, true
	}
	return apiCall{}, false
}

func (c apiCall) make(params byhand.Params) error {
	delete(params, "output-format")
	ctx := context.Background()
	hand, err := rootHand(ctx)
	if err != nil {
		return err
	}
	var response any
	if err := hand.Call(ctx, c.method, c.path, params, &response); err != nil {
		return err
	}
	if upid, ok := response.(string); ok && strings.HasPrefix(upid, "UPID:") {
		return hand.Wait(ctx, upid)
	}
	return json.NewEncoder(os.Stdout).Encode(response)
}

func rootHand(ctx context.Context) (*byhand.Hand, error) {
	ca, err := os.ReadFile(os.Getenv(envCA))
	if err != nil {
		return nil, err
	}
	return byhand.Login(ctx, os.Getenv(envLab), "root@pam", os.Getenv(envPassword), ca)
}

// pvesh supports only reads, because the script uses the other commands for changes.
func pvesh(args []string) error {
	words, params := arguments(args)
	if len(words) != 2 || words[0] != "get" {
		return fmt.Errorf("pvesh %v: the stand-in supports only get", words)
	}
	return apiCall{http.MethodGet, words[1]}.make(params)
}

// pvenode puts the certificate where PVE does.
func pvenode(args []string) error {
	words, _ := arguments(args)
	if err := record("pvenode", args); err != nil {
		return err
	}
	own := filepath.Join(os.Getenv("PVE_DIR"), "nodes", "pve1", "pveproxy-ssl.pem")
	switch words[1] {
	case "set":
		content, err := os.ReadFile(words[2])
		if err != nil {
			return err
		}
		return os.WriteFile(own, content, 0o600)
	case "delete":
		return os.Remove(own)
	}
	return fmt.Errorf("pvenode: the stand-in does not support %v", words)
}

// arguments separates positional arguments from "--name value" options.
func arguments(args []string) (words []string, params byhand.Params) {
	params = byhand.Params{}
	for i := 0; i < len(args); i++ {
		name, isOption := strings.CutPrefix(args[i], "--")
		if !isOption {
			words = append(words, args[i])
			continue
		}
		i++
		params[name] = args[i]
	}
	return words, params
}
