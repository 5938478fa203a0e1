package seed

import (
	"bytes"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"slices"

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

// crypt hashes a password with the SHA-512 scheme of crypt(3) ("$6$"), using 5,000 rounds and a
// salt of at most 16 characters. Neither the standard library nor x/crypto implements it.
func crypt(password, salt string) string {
	p, s := []byte(password), []byte(salt)
	sum := func(parts ...[]byte) []byte {
		digest := sha512.Sum512(slices.Concat(parts...))
		return digest[:]
	}
	stretch := func(digest []byte, size int) []byte {
		return bytes.Repeat(digest, size/len(digest)+1)[:size]
	}

	mixed := sum(p, s, p)
	start := slices.Concat(p, s, stretch(mixed, len(p)))
	for rest := len(p); rest > 0; rest >>= 1 {
		if rest&1 == 1 {
			start = append(start, mixed...)
		} else {
			start = append(start, p...)
		}
	}
	digest := sum(start)
	longP := stretch(sum(bytes.Repeat(p, len(p))), len(p))
	longS := stretch(sum(bytes.Repeat(s, 16+int(digest[0]))), len(s))
	for round := range 5000 {
		odd := round%2 == 1
		first, last := digest, longP
		if odd {
			first, last = longP, digest
		}
		parts := [][]byte{first}
		if round%3 != 0 {
			parts = append(parts, longS)
		}
		if round%7 != 0 {
			parts = append(parts, longP)
		}
		digest = sum(append(parts, last)...)
	}
	return "$6$" + salt + "$" + cryptText(digest)
}

// cryptText encodes a 64-byte digest in the byte order and alphabet of crypt(3).
func cryptText(digest []byte) string {
	var text []byte
	write := func(bits uint, characters int) {
		for range characters {
			text = append(text, cryptAlphabet[bits&63])
			bits >>= 6
		}
	}
	for i := range 21 {
		high, middle, low := digest[22*i%63], digest[(22*i+21)%63], digest[(22*i+42)%63]
		write(uint(high)<<16|uint(middle)<<8|uint(low), 4)
	}
	write(uint(digest[63]), 2)
	return string(text)
}
