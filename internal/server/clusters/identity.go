package clusters

import (
	"encoding/json"
	"fmt"
	"strings"

	"terraform-provider-proxmox/internal/tfbase"
)

const (
	// privateCluster contains the name of a resource's cluster, then a space and the address of a
	// standalone node. The wrapper writes it for every resource, and compares it with the connected cluster.
	privateCluster tfbase.PrivateKey[string] = "cluster"
	// privateCA contains [Identity.CA], then " spent" for [Identity.NameIsSpent]. It is a key of its own,
	// because releases that do not know it would read it as part of the address.
	privateCA tfbase.PrivateKey[string] = "cluster_ca"
	// privateCAKey contains [Identity.CAKey].
	privateCAKey tfbase.PrivateKey[string] = "cluster_ca_key"
)

const spentSuffix = " spent"

// Identity is what a resource knows of its cluster. What is not known is "".
type Identity struct {
	// Name is the cluster's name, or "standalone:<node>".
	Name string
	// Address is the IP address of a standalone node.
	Address string
	// CA is the beginning of the fingerprint of the cluster's CA.
	CA string
	// CAKey is the beginning of the fingerprint of that CA's public key.
	CAKey string
	// NameIsSpent is set if previous_cluster was Name when the identity was recorded.
	NameIsSpent bool
}

func (i Identity) String() string {
	text := "the cluster"
	if i.Name != "" {
		text += fmt.Sprintf(" %q", i.Name)
	}
	if i.CA != "" {
		text += " with the CA " + i.CA
	}
	return text
}

// succeeds reports whether the cluster is another one than an earlier one.
func (i Identity) succeeds(earlier Identity) bool {
	if i.CAKey != "" && earlier.CAKey != "" {
		return i.CAKey != earlier.CAKey
	}
	if i.CA != "" && earlier.CA != "" {
		return i.CA != earlier.CA
	}
	return earlier.Name != "" && i.Name != earlier.Name
}

// recordedIn returns the cluster in a private state, if any. The framework reports one that is damaged.
func recordedIn(private []byte) (recorded Identity) {
	var keys map[string][]byte
	if json.Unmarshal(private, &keys) != nil {
		return recorded
	}
	var text string
	if json.Unmarshal(keys[string(privateCluster)], &text) == nil {
		recorded.Name, recorded.Address, _ = strings.Cut(text, " ")
	}
	if json.Unmarshal(keys[string(privateCA)], &text) == nil {
		recorded.CA, recorded.NameIsSpent = strings.CutSuffix(text, spentSuffix)
	}
	if json.Unmarshal(keys[string(privateCAKey)], &text) == nil {
		recorded.CAKey = text
	}
	return recorded
}

// record returns a private state with a cluster's identity, unless that is not known.
func record(private []byte, cluster Identity) (_ []byte, err error) {
	if cluster == (Identity{}) && recordedIn(private) == cluster {
		return private, nil
	}
	keys := map[string][]byte{}
	if len(private) > 0 && (json.Unmarshal(private, &keys) != nil || keys == nil) {
		return private, nil //nolint:nilerr // It is another provider's, until the refresh after its move.
	}
	ca := cluster.CA
	if cluster.NameIsSpent {
		ca += spentSuffix
	}
	texts := map[string]string{
		string(privateCluster): strings.TrimSpace(cluster.Name + " " + cluster.Address),
		string(privateCA):      ca,
		string(privateCAKey):   cluster.CAKey,
	}
	for key, text := range texts {
		if text == "" {
			delete(keys, key)
		} else if keys[key], err = json.Marshal(text); err != nil {
			return nil, err
		}
	}
	return json.Marshal(keys)
}
