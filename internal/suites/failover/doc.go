// Package failover tests what becomes of HA guests and their replicas when a node fails.
package failover
