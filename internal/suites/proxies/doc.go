// Package proxies tests the provider behind reverse proxies and load balancers: simulated ones, and real ones on the
// loopback interface.
package proxies
