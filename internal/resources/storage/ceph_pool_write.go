package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

const createPoolTask, updatePoolTask, destroyPoolTask = "cephcreatepool", "cephsetpool", "cephdestroypool"

func writeCephPool(ctx context.Context, client *proxmox.Client, plan settings.Document, found proxmox.Object, params url.Values) error {
	pools, err := listCeph(ctx, client, false)
	if err != nil {
		return err
	}
	if found == nil {
		return pools.create(ctx, client, plan, params)
	}
	for key := range params {
		params.Set(key, cmp.Or(params.Get(key), "0")) // 0 unsets the autoscaler's settings.
	}
	if groups := plan.Integer("pg_num"); groups != 0 && found["pg_autoscale_mode"] == "on" && params.Has("pg_autoscale_mode") {
		params.Set("pg_num", strconv.Itoa(groups)) // The state does not show what the autoscaler has changed.
	}
	params.Del("name")
	params.Del("application")
	name, replicas := plan.Text("name"), url.Values{}
	for _, key := range metadataKeys {
		if params.Has(key) {
			replicas.Set(key, params.Get(key))
			params.Del(key)
		}
	}
	replicated, data := name, name
	if found["type"] == pairType {
		replicated, data = name+metadataSuffix, name+dataSuffix
	}
	// A new size resets min_size, which PVE then skips if the request has its previous value.
	if replicas.Has("size") {
		if err := pools.setFirst(ctx, client, replicated, replicas, "size"); err != nil {
			return err
		}
		replicas.Set("min_size", cmp.Or(replicas.Get("min_size"), found["min_size"]))
	}
	if err := pools.set(ctx, client, replicated, replicas); err != nil {
		return err
	}
	// PVE sets pg_num before pg_num_min, and Ceph checks each against the other.
	wanted, _ := strconv.Atoi(params.Get("pg_num"))
	if least, _ := strconv.Atoi(found["pg_num_min"]); params.Has("pg_num") && params.Has("pg_num_min") && wanted < least {
		if err := pools.setFirst(ctx, client, data, params, "pg_num_min"); err != nil {
			return err
		}
	}
	return pools.set(ctx, client, data, params)
}

// setFirst sends one of the parameters by itself, and removes it from them.
func (p *cephPools) setFirst(ctx context.Context, client *proxmox.Client, name string, params url.Values, key string) error {
	defer params.Del(key)
	return p.set(ctx, client, name, url.Values{key: params[key]})
}

// set changes settings of a pool. That is idempotent, so it is sent again after a lost response.
func (p *cephPools) set(ctx context.Context, client *proxmox.Client, name string, params url.Values) error {
	if len(params) == 0 {
		return nil
	}
	return client.Retry(ctx, func() (again bool, err error) {
		if _, err = client.Objects.Change(ctx, http.MethodPut, cephPoolPath, p.at(name), params); !apierrors.IsLostResponse(err) {
			return false, err
		}
		return client.Tasks.WaitAll(ctx, updatePoolTask) == nil, err
	})
}

// create creates a pool or a pair. PVE leaves the pool if a setting fails, so it is deleted again.
func (p *cephPools) create(ctx context.Context, client *proxmox.Client, plan settings.Document, params url.Values) error {
	name, coding := plan.Text("name"), codingProperties(plan.Values["erasure_coding"])
	if err := p.checkFree(name, coding != ""); err != nil {
		return err
	}
	replicated := name
	params.Set("name", name)
	if coding != "" {
		params.Set("erasure-coding", coding)
		params.Set("add_storages", "0")
		replicated += metadataSuffix
	}
	_, err := client.Objects.Change(ctx, http.MethodPost, cephPoolsPath, p.at(""), params)
	switch {
	case errors.As(err, new(*apierrors.TaskError)):
		created := plan.Clone()
		created.SetUnknownsNull()
		if left := deleteCephPool(ctx, client, created); left != nil {
			return fmt.Errorf("%w\n\nThe pool may be left behind; import or destroy it. Deleting it failed: %v", err, left) //nolint:errorlint // The first error is the cause.
		}
		return err
	case apierrors.IsLostResponse(err):
		if client.Tasks.WaitAll(ctx, createPoolTask) != nil {
			return err
		}
	case err != nil:
		return err
	}
	now, readErr := listCeph(ctx, client, false)
	minSize := strconv.Itoa(plannedNumber(plan, "min_size", defaultPoolMinSize))
	if readErr != nil || now.byName[replicated] == nil || now.byName[replicated]["min_size"] == minSize {
		return err // The next refresh shows a difference that could not be read.
	}
	// Setting the size has reset min_size.
	if setErr := p.set(ctx, client, replicated, url.Values{"min_size": {minSize}}); setErr != nil {
		return objects.UnfinishedError{Err: fmt.Errorf("the pool was created, but its min_size was not set: %w", setErr)}
	}
	return err
}

// deleteCephPool destroys a pool or a pair, if all of it is empty. It keeps an erasure code profile
// unless PVE is known to have created that for the pool.
func deleteCephPool(ctx context.Context, client *proxmox.Client, pool settings.Document) error {
	params := url.Values{}
	if coding := settings.Fields(pool.Values["erasure_coding"]); coding == nil || settings.IsKnown(coding["profile"]) {
		params.Set("remove_ecprofile", "0")
	}
	pools, err := listCeph(ctx, client, false)
	if err != nil {
		return err
	}
	parts := pools.partsOf(pools.find(pool))
	if len(parts) == 0 {
		return nil
	}
	err = awaitEmpty(ctx, client, mayClear, func() error { return pools.checkEmpty(ctx, client, parts) })
	if err != nil {
		return err
	}
	for _, part := range parts {
		err := client.Objects.Delete(ctx, cephPoolPath, pools.at(part), params)
		if apierrors.IsLostResponse(err) && client.Tasks.WaitAll(ctx, destroyPoolTask) == nil {
			if now, readErr := listCeph(ctx, client, false); readErr == nil && now.byName[part]["pool"] != pools.byName[part]["pool"] {
				continue
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}
