package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// bare is a minimal client that only sends calls.
type bare struct {
	endpoint, token string
	http            *http.Client
	// poll is the delay between task polls.
	poll time.Duration
}

func (d *driver) bare() *bare {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(d.lab.CAPEM())
	id, secret := d.lab.Token("full")
	transport := &http.Transport{
		TLSClientConfig:     &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12, ClientSessionCache: tls.NewLRUClientSessionCache(0)},
		MaxIdleConnsPerHost: parallelism,
	}
	return &bare{endpoint: d.lab.URL(), token: id + "=" + secret, http: &http.Client{Transport: transport}, poll: 100 * time.Millisecond}
}

func (b *bare) get(ctx context.Context, format string, args ...any) error {
	return b.call(ctx, http.MethodGet, fmt.Sprintf(format, args...), nil, nil)
}

func (b *bare) call(ctx context.Context, method, path string, form url.Values, data any) error {
	var body io.Reader
	if form != nil {
		body = strings.NewReader(form.Encode())
	}
	req, err := http.NewRequestWithContext(ctx, method, b.endpoint+"/api2/json"+path, body)
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", "PVEAPIToken="+b.token)
	if form != nil {
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	resp, err := b.http.Do(req)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	raw, err := io.ReadAll(resp.Body)
	if err != nil {
		return err
	}
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s %s: %s", method, path, resp.Status)
	}
	return json.Unmarshal(raw, &struct {
		Data any `json:"data"`
	}{Data: data})
}

// task sends a call and waits for its task, polling at the client's initial rate.
func (b *bare) task(ctx context.Context, method, path string, form url.Values) error {
	var upid string
	if err := b.call(ctx, method, path, form, &upid); err != nil {
		return err
	}
	for {
		var status struct {
			Status     string `json:"status"`
			ExitStatus string `json:"exitstatus"`
		}
		if err := b.call(ctx, http.MethodGet, "/nodes/"+strings.Split(upid, ":")[1]+"/tasks/"+upid+"/status", nil, &status); err != nil {
			return err
		}
		if status.Status == "stopped" && status.ExitStatus != "OK" {
			return fmt.Errorf("%s %s: %s", method, path, status.ExitStatus)
		}
		if status.Status == "stopped" {
			return nil
		}
		time.Sleep(b.poll)
	}
}

func bareVM(vmid int) string { return fmt.Sprintf("/nodes/%s/qemu/%d", node, vmid) }

// create creates and starts a VM.
func (b *bare) create(ctx context.Context, vmid int) error {
	return cmp.Or(b.createStopped(ctx, vmid), b.task(ctx, http.MethodPost, bareVM(vmid)+"/status/start", url.Values{}))
}

// createStopped clones, grows and configures a VM.
func (b *bare) createStopped(ctx context.Context, vmid int) error {
	clone := url.Values{"newid": {fmt.Sprint(vmid)}, "name": {fmt.Sprint("bare-", vmid)}, "full": {"1"}, "storage": {storage}}
	config := url.Values{"cores": {"1"}, "tags": {"bench"}, "net0": {"virtio,bridge=vmbr0,firewall=1"}, "agent": {"1"}}
	return cmp.Or(
		b.task(ctx, http.MethodPost, bareVM(template)+"/clone", clone),
		b.task(ctx, http.MethodPut, bareVM(vmid)+"/resize", url.Values{"disk": {"scsi0"}, "size": {"5G"}}),
		b.call(ctx, http.MethodPut, bareVM(vmid)+"/config", config, nil),
	)
}

func (b *bare) stop(ctx context.Context, vmid int) error {
	return b.task(ctx, http.MethodPost, bareVM(vmid)+"/status/shutdown", url.Values{})
}

func (b *bare) update(ctx context.Context, vmid int) error {
	return b.call(ctx, http.MethodPut, bareVM(vmid)+"/config", url.Values{"cores": {"2"}}, nil)
}

func (b *bare) destroy(ctx context.Context, vmid int) error {
	return b.task(ctx, http.MethodDelete, bareVM(vmid), nil)
}
