package pvelab_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"net/http"
	"net/url"

	"terraform-provider-proxmox/pvelab"
)

// Any Proxmox VE client can query a lab.
func Example() {
	lab, err := pvelab.New(pvelab.Options{Version: "9.2"})
	if err != nil {
		log.Fatal(err)
	}
	if err := lab.Start(); err != nil {
		log.Fatal(err)
	}
	defer func() { _ = lab.Close() }()

	// Your own client needs lab.URL(), lab.CAPEM() and lab.Token("full").
	response, err := lab.Client().Get(lab.URL() + "/api2/json/nodes/pve1/qemu/9000/config")
	if err != nil {
		fmt.Println(err)
		return
	}
	vm, _ := data(response).(map[string]any)
	fmt.Println(response.Status, vm["name"])
	// Output: 200 OK debian-13
}

// Do immediately creates guests, storages and anything else that the API can create.
func ExampleLab_Do() {
	lab := start()
	defer func() { _ = lab.Close() }()

	for _, call := range []struct {
		path   string
		params map[string]string
	}{
		{"/storage", map[string]string{"storage": "fast", "type": "dir", "path": "/fast", "content": "images"}},
		{"/nodes/pve2/qemu", map[string]string{"vmid": "100", "name": "web", "memory": "2048", "scsi0": "fast:8"}},
		{"/nodes/pve2/qemu/100/status/start", nil},
	} {
		if _, err := lab.Do(http.MethodPost, call.path, call.params); err != nil {
			fmt.Println(err)
			return
		}
	}

	status, err := lab.Do(http.MethodGet, "/nodes/pve2/qemu/100/status/current", nil)
	if err != nil {
		fmt.Println(err)
		return
	}
	vm, _ := status.(map[string]any)
	fmt.Println(vm["name"], vm["status"])
	// Output: web running
}

// Drop a response after the call has taken effect.
func ExampleFaults_Add() {
	lab := start()
	defer func() { _ = lab.Close() }()

	fault, err := lab.Faults().Add(pvelab.Fault{Method: http.MethodPost, Path: "/pools", Drop: pvelab.DropAfter})
	if err != nil {
		fmt.Println(err)
		return
	}
	_, err = lab.Client().PostForm(lab.URL()+"/api2/json/pools", url.Values{"poolid": {"web"}})
	fmt.Println("answered:", err == nil, "- hits:", lab.Faults().Hits(fault))

	_, err = lab.Do(http.MethodGet, "/pools/web", nil)
	fmt.Println("there is a pool:", err == nil)
	// Output:
	// answered: false - hits: 1
	// there is a pool: true
}

// Inspect a task while it is running.
func ExampleClock_Freeze() {
	lab := start()
	defer func() { _ = lab.Close() }()

	lab.Clock().Freeze()
	response, err := lab.Client().PostForm(lab.URL()+"/api2/json/nodes/pve1/qemu/9000/clone", url.Values{"newid": {"100"}})
	if err != nil {
		fmt.Println(err)
		return
	}
	task, err := lab.Do(http.MethodGet, fmt.Sprintf("/nodes/pve1/tasks/%s/status", data(response)), nil)
	if err != nil {
		fmt.Println(err)
		return
	}
	clone, _ := task.(map[string]any)
	fmt.Println(clone["type"], clone["status"])
	lab.Clock().Thaw()
	// Output: qmclone running
}

func ExampleCounters() {
	lab := start()
	defer func() { _ = lab.Close() }()

	before := lab.Counters().Snapshot()
	for _, path := range []string{"/version", "/nodes/pve1/qemu", "/nodes/pve2/qemu"} {
		if _, err := lab.Client().Get(lab.URL() + "/api2/json" + path); err != nil {
			fmt.Println(err)
			return
		}
	}
	fmt.Println(lab.Counters().Snapshot().Sub(before).Requests)
	// Output: map[GET /nodes/{node}/qemu:2 GET /version:1]
}

// start returns a lab that runs 100 times faster than PVE.
func start() *pvelab.Lab {
	lab, err := pvelab.New(pvelab.Options{Speed: 100})
	if err != nil {
		log.Fatal(err)
	}
	if err := lab.Start(); err != nil {
		log.Fatal(err)
	}
	return lab
}

// data returns the data field of an API response.
func data(response *http.Response) any {
	var body struct{ Data any }
	err := json.NewDecoder(response.Body).Decode(&body)
	if err = errors.Join(err, response.Body.Close()); err != nil {
		log.Fatal(err)
	}
	return body.Data
}
