package seed

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"

	"github.com/go-crypt/crypt/algorithm/shacrypt"

	"terraform-provider-proxmox/internal/lazyregexp"
)

// hashed matches a password that cloud-init treats as already hashed.
var hashed = lazyregexp.New(`^\$(1|2a|2y|5|6)(\$[^:\s]+){2}$`)

// newerHash matches a hash of yescrypt, scrypt or bcrypt that cloud-init and Proxmox VE take for a password in plain text.
var newerHash = lazyregexp.New(`^\$(y|gy|7|2b)(\$[./A-Za-z0-9]+){2,3}$`)

// IsNewerHash reports whether a password is a hash that Proxmox VE does not recognize.
func IsNewerHash(password string) bool { return newerHash.MatchString(password) }

// cryptAlphabet is the base64 alphabet of crypt(3).
const cryptAlphabet = "./0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"

// saltOf derives a salt from the owner's unique ID, so that the same password gives the same seed.
// Anyone who knows the ID knows the salt, and could test guesses against any value derived from the
// hash.
func saltOf(owner string) string {
	sum := sha256.Sum256([]byte("salt of " + owner))
	return base64.NewEncoding(cryptAlphabet).EncodeToString(sum[:12])
}

// crypt hashes a password with the SHA-512 scheme of crypt(3) ("$6$"), using its default of 5,000 rounds.
func crypt(password, salt string) (string, error) {
	hasher, err := shacrypt.New(shacrypt.WithSHA512(), shacrypt.WithIterations(shacrypt.IterationsDefaultOmitted))
	if err != nil {
		return "", fmt.Errorf("hashing the password: %w", err)
	}
	digest, err := hasher.HashWithSalt(password, []byte(salt))
	if err != nil {
		return "", fmt.Errorf("hashing the password: %w", err)
	}
	return digest.Encode(), nil
}
