// Package porting tests what configurations from other providers need, for VMs and containers alike.
package porting
