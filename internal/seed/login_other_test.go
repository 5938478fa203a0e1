package seed

import "testing"

func TestMayGiveLogin(t *testing.T) {
	t.Parallel()
	const config, agent = "#cloud-config\n", "#cloud-config\npackages: [qemu-guest-agent]\n"
	for data, want := range map[string]bool{
		"": false, config: false, agent: false,
		agent + "runcmd:\n- [systemctl, enable, --now, qemu-guest-agent]\n- apt update && echo done > /tmp/done 2>&1\n": false,
		config + "write_files: [{path: /etc/motd, content: hello}]\n":                                                   false,
		"#!/bin/sh\n# The agent.\nsudo apt-get install -y qemu-guest-agent\n":                                           false,
		joinParts([]string{agent, config + "timezone: UTC\n"}):                                                          false,
		joinParts([]string{agent, config + "password: secret\n"}):                                                       true,
		config + "users: [{name: ops}]\n":                                                                               true,
		config + "ssh_import_id: [gh:ops]\n":                                                                            true,
		config + "runcmd: [apt update; /opt/join]\n":                                                                    true,
		config + "runcmd: [echo key >> /root/.ssh/authorized_keys]\n":                                                   true,
		config + "write_files: [{path: /root/.ssh/authorized_keys}]\n":                                                  true,
		"#!/usr/bin/python3\n":                    true,
		"#include\nhttps://example.com/data\n":    true,
		"## template: jinja\n" + agent:            true,
		`{"ignition": {"version": "3.4.0"}}`:      true,
		"version: v1alpha1\nmachine: {type: a}\n": true,
	} {
		for _, files := range []Files{{UserData: data}, {VendorData: data}} {
			if got := MayGiveLogin(files); got != want {
				t.Errorf("%+v may give a login: %t, want %t", files, got, want)
			}
		}
	}
	if !MayGiveLogin(Files{MetaData: "instance-id: a\npublic-keys: [key]\n"}) || MayGiveLogin(Files{MetaData: "instance-id: a\n"}) {
		t.Error("only meta data with keys gives a login")
	}
}
