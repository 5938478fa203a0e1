// Package lifecycles runs a VM and a container through their whole life cycle on each storage type,
// with the provider against the lab. It contains only tests.
package lifecycles
