package main

import (
	"bytes"
	"net"
	"strings"
	"testing"
	"time"
)

// planThroughLink measures a plan with a slow link between the provider and the lab.
func (d *driver) planThroughLink(b *testing.B, name string, roundTrip time.Duration) {
	b.Helper()
	for each := d; each != nil; each = each.beside {
		each.Setenv("PROXMOX_ENDPOINT", "https://"+link(b, strings.TrimPrefix(each.lab.URL(), "https://"), roundTrip))
	}
	d.plan(b, name, nil)
	for each := d; each != nil; each = each.beside {
		each.Setenv("PROXMOX_ENDPOINT", each.lab.URL())
	}
}

// link returns an address that leads to target with a delay. It relays TCP, so that handshakes take
// their round trips too.
func link(b *testing.B, target string, roundTrip time.Duration) string {
	b.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(b, err)
	b.Cleanup(func() { _ = listener.Close() })
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go relay(client, target, roundTrip)
		}
	}()
	return listener.Addr().String()
}

func relay(client net.Conn, target string, roundTrip time.Duration) {
	time.Sleep(roundTrip) // TCP's handshake.
	server, err := net.Dial("tcp", target)
	if err != nil {
		_ = client.Close()
		return
	}
	go forward(server, client, roundTrip/2)
	forward(client, server, roundTrip/2)
}

// forward writes what it reads after a delay, without limiting the bandwidth, and then closes to.
func forward(to, from net.Conn, delay time.Duration) {
	type packet struct {
		data []byte
		due  time.Time
	}
	inFlight := make(chan packet, 256)
	go func() {
		defer close(inFlight)
		buffer := make([]byte, 32<<10)
		for {
			n, err := from.Read(buffer)
			if err != nil {
				return
			}
			inFlight <- packet{bytes.Clone(buffer[:n]), time.Now().Add(delay)}
		}
	}()
	for p := range inFlight {
		time.Sleep(time.Until(p.due))
		_, _ = to.Write(p.data) // If the peer has left, the other direction closes from.
	}
	_ = to.Close()
}
