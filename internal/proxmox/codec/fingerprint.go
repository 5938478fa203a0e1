package codec

import (
	"crypto/sha256"
	"fmt"
	"strings"
)

// Fingerprint returns the SHA-256 fingerprint of a certificate or key as PVE and openssl print it: "AB:CD:…".
func Fingerprint(der []byte) string {
	return strings.ReplaceAll(fmt.Sprintf("% X", sha256.Sum256(der)), " ", ":")
}
