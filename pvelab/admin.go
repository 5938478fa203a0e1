package pvelab

import (
	"crypto/rand"
	"crypto/subtle"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"time"
)

// admin is the lab's control endpoint for faults and counters, separate from the PVE API. It
// listens on loopback only and requires a bearer token.
type admin struct {
	lab      *Lab
	token    string
	listener net.Listener
	http     *http.Server
}

func newAdmin(l *Lab) *admin {
	a := &admin{lab: l, token: rand.Text()}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /counters", a.counters)
	mux.HandleFunc("DELETE /counters", a.resetCounters)
	mux.HandleFunc("POST /faults", a.addFault)
	mux.HandleFunc("POST /task-faults", a.addTaskFault)
	mux.HandleFunc("POST /storage-lock-faults", a.addStorageLockFault)
	mux.HandleFunc("GET /faults/{id}", a.hits)
	mux.HandleFunc("POST /faults/{id}/release", a.release)
	mux.HandleFunc("DELETE /faults/{id}", a.removeFault)
	mux.HandleFunc("DELETE /faults", a.clearFaults)
	mux.HandleFunc("PUT /nodes/{node}", a.setNode)
	mux.HandleFunc("DELETE /nodes/{node}", a.onNode((*Faults).RemoveNode))
	mux.HandleFunc("DELETE /nodes/{node}/directory", a.onNode((*Faults).DeleteNodeDirectory))
	mux.HandleFunc("PUT /nodes/{node}/directory/{id}", a.moveGuestConfig)
	mux.HandleFunc("POST /nodes/{node}/disks", a.setDisk)
	mux.HandleFunc("PUT /directories/{realm}", a.setDirectory)
	mux.HandleFunc("PUT /storages/{storage}", a.setStorage)
	mux.HandleFunc("PUT /guests/{id}", a.setGuest)
	mux.HandleFunc("PUT /replication/{id}", a.setReplication)
	mux.HandleFunc("GET /volumes", a.volumes)
	mux.HandleFunc("GET /replicas", a.replicas)
	mux.HandleFunc("POST /volume-writes", a.writeVolume)
	mux.HandleFunc("POST /luns", a.addLUN)
	mux.HandleFunc("POST /snippets", a.addSnippet)
	mux.HandleFunc("PUT /churn", a.setChurn)
	mux.HandleFunc("PUT /ha", a.setHA)
	mux.HandleFunc("PUT /clock", a.setClock)
	mux.HandleFunc("POST /expire-tickets", a.expireTickets)
	a.http = &http.Server{Handler: a.requireToken(mux), ReadHeaderTimeout: idleTimeout}
	return a
}

// AdminURL returns the base URL of the admin endpoint, which controls faults and counters over
// HTTP.
func (l *Lab) AdminURL() string { return "http://" + l.server.admin.listener.Addr().String() }

// AdminToken returns the bearer token that the admin endpoint requires.
func (l *Lab) AdminToken() string { return l.server.admin.token }

func (a *admin) start() error {
	l, err := (&net.ListenConfig{}).Listen(a.lab.server.ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return fmt.Errorf("admin endpoint: %w", err)
	}
	a.listener = l
	a.lab.server.wg.Go(func() { _ = a.http.Serve(l) })
	return nil
}

func (a *admin) close() error {
	err := a.http.Close()
	if errors.Is(err, net.ErrClosed) {
		return nil
	}
	return err
}

func (a *admin) requireToken(next http.Handler) http.Handler {
	want := []byte("Bearer " + a.token)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if subtle.ConstantTimeCompare([]byte(r.Header.Get("Authorization")), want) != 1 {
			http.Error(w, "the admin token is missing or wrong: send it as Authorization: Bearer TOKEN", http.StatusUnauthorized)
			return
		}
		next.ServeHTTP(w, r)
	})
}

func reply(w http.ResponseWriter, value any, err error) {
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(value)
}

func (a *admin) counters(w http.ResponseWriter, _ *http.Request) {
	reply(w, a.lab.counter.Snapshot(), nil)
}

func (a *admin) resetCounters(w http.ResponseWriter, _ *http.Request) {
	a.lab.counter.Reset()
	w.WriteHeader(http.StatusNoContent)
}

// duration is a time.Duration that decodes from a JSON string such as "1.5s".
type duration time.Duration

// UnmarshalText parses the syntax of [time.ParseDuration].
func (d *duration) UnmarshalText(text []byte) error {
	v, err := time.ParseDuration(string(text))
	*d = duration(v)
	return err
}

func (a *admin) addFault(w http.ResponseWriter, r *http.Request) {
	body := struct {
		Fault
		Delay duration `json:"delay"`
	}{}
	err := decodeStrict(r, &body)
	if err != nil {
		reply(w, nil, err)
		return
	}
	body.Fault.Delay = time.Duration(body.Delay)
	id, err := a.lab.faults.Add(body.Fault)
	reply(w, map[string]int{"id": id}, err)
}

func (a *admin) addTaskFault(w http.ResponseWriter, r *http.Request) {
	body := TaskFault{}
	if err := decodeStrict(r, &body); err != nil {
		reply(w, nil, err)
		return
	}
	id, err := a.lab.faults.AddTask(body)
	reply(w, map[string]int{"id": id}, err)
}

func (a *admin) addStorageLockFault(w http.ResponseWriter, r *http.Request) {
	body := StorageLockFault{}
	if err := decodeStrict(r, &body); err != nil {
		reply(w, nil, err)
		return
	}
	id, err := a.lab.faults.AddStorageLock(body)
	reply(w, map[string]int{"id": id}, err)
}

func decodeStrict(r *http.Request, into any) error {
	dec := json.NewDecoder(r.Body)
	dec.DisallowUnknownFields()
	return dec.Decode(into)
}

// withPathID calls act with the fault ID or VMID in the request path.
func withPathID(w http.ResponseWriter, r *http.Request, act func(id int)) {
	id, err := strconv.Atoi(r.PathValue("id"))
	if err != nil {
		reply(w, nil, fmt.Errorf("invalid ID in the path: %w", err))
		return
	}
	act(id)
}

func (a *admin) hits(w http.ResponseWriter, r *http.Request) {
	withPathID(w, r, func(id int) {
		reply(w, map[string]any{"hits": a.lab.faults.Hits(id), "reached": a.lab.faults.isReached(id)}, nil)
	})
}

func (a *admin) release(w http.ResponseWriter, r *http.Request) {
	withPathID(w, r, func(id int) {
		a.lab.faults.Release(id)
		w.WriteHeader(http.StatusNoContent)
	})
}

func (a *admin) removeFault(w http.ResponseWriter, r *http.Request) {
	withPathID(w, r, func(id int) {
		a.lab.faults.Remove(id)
		w.WriteHeader(http.StatusNoContent)
	})
}

func (a *admin) clearFaults(w http.ResponseWriter, _ *http.Request) {
	a.lab.faults.Clear()
	w.WriteHeader(http.StatusNoContent)
}

func (a *admin) setNode(w http.ResponseWriter, r *http.Request) {
	body := struct {
		Online          *bool `json:"online,omitempty"`
		Cut             *bool `json:"cut,omitempty"`
		Frozen          *bool `json:"frozen,omitempty"`
		Maintenance     *bool `json:"maintenance,omitempty"`
		HAAgentStopped  *bool `json:"ha_agent_stopped,omitempty"`
		CorosyncStopped *bool `json:"corosync_stopped,omitempty"`
		BootedAlone     *bool `json:"booted_without_corosync,omitempty"`
		Restart         bool  `json:"restart,omitempty"`

		Architecture  string `json:"architecture,omitempty"`
		SourcedBridge string `json:"sourced_bridge,omitempty"`
		VLANAware     bool   `json:"vlan_aware,omitempty"`
	}{}
	err, f, node := decodeStrict(r, &body), a.lab.faults, r.PathValue("node")
	for _, change := range []struct {
		wanted  *bool
		on, off func(node string) error
	}{
		{body.Online, f.NodeOnline, f.NodeOffline},
		{body.Cut, f.NodeCut, f.NodeJoin},
		{body.CorosyncStopped, f.StopCorosync, f.NodeJoin},
		{body.BootedAlone, f.BootWithoutCorosync, f.NodeJoin},
		{body.Frozen, f.NodeFreeze, f.NodeThaw},
	} {
		switch {
		case err != nil || change.wanted == nil:
		case *change.wanted:
			err = change.on(node)
		default:
			err = change.off(node)
		}
	}
	if err == nil && body.Maintenance != nil {
		err = f.NodeMaintenance(node, *body.Maintenance)
	}
	if err == nil && body.HAAgentStopped != nil {
		err = f.StopHAAgent(node, *body.HAAgentStopped)
	}
	if err == nil && body.Architecture != "" {
		err = f.SetArchitecture(node, body.Architecture)
	}
	if err == nil && body.SourcedBridge != "" {
		err = f.AddSourcedBridge(node, body.SourcedBridge)
	}
	if err == nil && body.VLANAware {
		err = f.MakeVLANAware(node)
	}
	if err == nil && body.Restart {
		err = f.RestartDaemons(node)
	}
	reply(w, body, err)
}

// onNode returns a handler that calls act with the node in the request path.
func (a *admin) onNode(act func(f *Faults, node string) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		reply(w, map[string]string{"node": r.PathValue("node")}, act(a.lab.faults, r.PathValue("node")))
	}
}

func (a *admin) moveGuestConfig(w http.ResponseWriter, r *http.Request) {
	withPathID(w, r, func(vmid int) {
		reply(w, map[string]int{"vmid": vmid}, a.lab.faults.MoveGuestConfig(vmid, r.PathValue("node")))
	})
}

func (a *admin) setStorage(w http.ResponseWriter, r *http.Request) {
	body := struct {
		Full   *bool     `json:"full"`
		Away   *bool     `json:"away"`
		Hangs  *bool     `json:"hangs,omitempty"`
		Clones *int      `json:"clones"`
		Slow   *bool     `json:"slow"`
		Hold   *duration `json:"lock_hold,omitempty"`
	}{}
	err := decodeStrict(r, &body)
	if err == nil && body.Full != nil {
		a.lab.faults.FillStorage(r.PathValue("storage"), *body.Full)
	}
	if err == nil && body.Away != nil {
		a.lab.faults.StorageAway(r.PathValue("storage"), *body.Away)
	}
	if err == nil && body.Slow != nil {
		err = a.lab.faults.SlowPool(r.PathValue("storage"), *body.Slow)
	}
	if err == nil && body.Hangs != nil {
		a.lab.faults.HangStorage(r.PathValue("storage"), *body.Hangs)
	}
	if err == nil && body.Hold != nil {
		a.lab.faults.ContendStorage(r.PathValue("storage"), time.Duration(*body.Hold))
	}
	if err == nil && body.Clones != nil {
		a.lab.faults.CrowdStorage(r.PathValue("storage"), *body.Clones)
	}
	reply(w, body, err)
}

func (a *admin) setGuest(w http.ResponseWriter, r *http.Request) {
	withPathID(w, r, func(vmid int) {
		body := struct {
			IgnoreShutdown *bool   `json:"ignore_shutdown"`
			MuteAgent      *bool   `json:"mute_agent"`
			HoldMedia      *bool   `json:"hold_media"`
			Unlock         bool    `json:"unlock"`
			CloudInitError *string `json:"cloud_init_error"`
			SkipCloudInit  *bool   `json:"skip_cloud_init"`
			Frozen         *bool   `json:"frozen"`
			Halted         *string `json:"halted"`
			Crash          bool    `json:"crash"`
			RefuseUnplug   *bool   `json:"refuse_unplug"`
			FailNICPlugs   *int    `json:"fail_nic_plugs"`

			SetupStatus *uint8    `json:"setup_status,omitempty"`
			SlowSetup   *duration `json:"slow_setup,omitempty"`

			SlowShutdown *duration `json:"slow_shutdown,omitempty"`
			CrashAtBoot  *string   `json:"crash_at_boot,omitempty"`

			BlockRPCs      []string          `json:"block_rpcs"`
			RemovePrograms []string          `json:"remove_programs"`
			Services       map[string]string `json:"services"`
		}{}
		err := decodeStrict(r, &body)
		if err == nil && body.IgnoreShutdown != nil {
			a.lab.faults.IgnoreShutdown(vmid, *body.IgnoreShutdown)
		}
		if err == nil && body.SlowShutdown != nil {
			a.lab.faults.SlowShutdown(vmid, time.Duration(*body.SlowShutdown))
		}
		if err == nil && body.CrashAtBoot != nil {
			a.lab.faults.CrashAtBoot(vmid, *body.CrashAtBoot)
		}
		if err == nil && body.MuteAgent != nil {
			a.lab.faults.MuteAgent(vmid, *body.MuteAgent)
		}
		if err == nil && body.BlockRPCs != nil {
			a.lab.faults.BlockRPCs(vmid, body.BlockRPCs...)
		}
		if err == nil && body.RemovePrograms != nil {
			a.lab.faults.RemovePrograms(vmid, body.RemovePrograms...)
		}
		if err == nil && body.RefuseUnplug != nil {
			a.lab.faults.RefuseUnplug(vmid, *body.RefuseUnplug)
		}
		if err == nil && body.FailNICPlugs != nil {
			a.lab.faults.FailNICPlugs(vmid, *body.FailNICPlugs)
		}
		if err == nil && body.Halted != nil {
			err = a.lab.faults.HaltVM(vmid, *body.Halted)
		}
		if err == nil && body.Crash {
			a.lab.faults.Crash(vmid)
		}
		if err == nil && body.Frozen != nil {
			a.lab.faults.FreezeGuest(vmid, *body.Frozen)
		}
		if err == nil && body.HoldMedia != nil {
			a.lab.faults.HoldMedia(vmid, *body.HoldMedia)
		}
		if err == nil && body.Unlock {
			a.lab.faults.Unlock(vmid)
		}
		if err == nil && body.SetupStatus != nil {
			a.lab.faults.FailSetup(vmid, *body.SetupStatus)
		}
		if err == nil && body.SlowSetup != nil {
			a.lab.faults.SlowSetup(vmid, time.Duration(*body.SlowSetup))
		}
		if err == nil && body.SkipCloudInit != nil {
			a.lab.faults.SkipCloudInit(vmid, *body.SkipCloudInit)
		}
		if err == nil && body.CloudInitError != nil {
			a.lab.faults.FailCloudInit(vmid, *body.CloudInitError)
		}
		if err == nil {
			for unit, state := range body.Services {
				a.lab.faults.SetService(vmid, unit, state)
			}
		}
		reply(w, body, err)
	})
}

func (a *admin) setReplication(w http.ResponseWriter, r *http.Request) {
	body := struct {
		Fail *string   `json:"fail"`
		Age  duration  `json:"age"`
		Slow *duration `json:"slow"`
	}{}
	err := decodeStrict(r, &body)
	if err == nil && body.Slow != nil {
		a.lab.faults.SlowReplication(r.PathValue("id"), time.Duration(*body.Slow))
	}
	if err == nil && body.Fail != nil {
		a.lab.faults.FailReplication(r.PathValue("id"), *body.Fail)
	}
	if err == nil && body.Age != 0 {
		err = a.lab.faults.AgeReplication(r.PathValue("id"), time.Duration(body.Age))
	}
	reply(w, map[string]string{"id": r.PathValue("id")}, err)
}

func (a *admin) volumes(w http.ResponseWriter, _ *http.Request) { reply(w, a.lab.Volumes(), nil) }

func (a *admin) replicas(w http.ResponseWriter, _ *http.Request) { reply(w, a.lab.Replicas(), nil) }

func (a *admin) writeVolume(w http.ResponseWriter, r *http.Request) {
	body := struct {
		Node   string `json:"node"`
		Volume string `json:"volume"`
	}{}
	err := decodeStrict(r, &body)
	if err == nil {
		err = a.lab.WriteVolume(body.Node, body.Volume)
	}
	reply(w, body, err)
}

func (a *admin) setChurn(w http.ResponseWriter, r *http.Request) {
	body := struct {
		Every int `json:"every"`
	}{}
	err := decodeStrict(r, &body)
	if err == nil {
		a.lab.faults.Churn(body.Every)
	}
	reply(w, body, err)
}

func (a *admin) setHA(w http.ResponseWriter, r *http.Request) {
	body := struct {
		Hangs bool `json:"hangs"`
	}{}
	err := decodeStrict(r, &body)
	if err == nil {
		a.lab.faults.HangHA(body.Hangs)
	}
	reply(w, body, err)
}

func (a *admin) setClock(w http.ResponseWriter, r *http.Request) {
	body := struct {
		Skew duration `json:"skew"`
	}{}
	err := decodeStrict(r, &body)
	if err == nil {
		a.lab.clock.Skew(time.Duration(body.Skew))
	}
	reply(w, map[string]string{"skew": time.Duration(body.Skew).String()}, err)
}

func (a *admin) expireTickets(w http.ResponseWriter, _ *http.Request) {
	reply(w, map[string]bool{"expired": true}, a.lab.faults.ExpireTickets())
}
