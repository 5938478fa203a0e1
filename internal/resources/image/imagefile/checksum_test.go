package imagefile

import (
	"fmt"
	"strings"
	"testing"
)

func TestChecksumsAsPeoplePasteThem(t *testing.T) {
	t.Parallel()
	want := sumOf("x")
	fill := strings.NewReplacer("@", want.Value, "^", strings.ToUpper(want.Value), "~", sumOf("y").Value, "%", want.Value[:32], "$", want.Value[:63]).Replace
	for _, text := range []string{
		"sha256:@", "sha256:@\n", "\ufeffsha256:@\r\n", " SHA256:^ ", "SHA-256: @", "sha256=@", "sha256 @", `"sha256:@"`, "@", "^\u00a0", "sha256:\n@\n",
		"@  a.qcow2\n", "@ *a.qcow2", "@\ta.qcow2", "@  -", "@  renamed.qcow2", `\@  dir\\a.qcow2`, "sha256:@  a.qcow2\n", "sha256:\ufeff@", "SHA256 checksum: @",
		"SHA256 (a.qcow2) = @", "SHA2-256(a.qcow2)= @", "(stdin)= @", "sha256:SHA256 (a.qcow2) = @\n",
		"~  b.qcow2\r\n@  ./a.qcow2\r\n", "~  a.qcow2.xz\r@ *a.qcow2\r", "MD5 (a.qcow2) = %\nSHA256 (a.qcow2) = @\nBLAKE2b (a.qcow2) = ~~\n",
		"-----BEGIN PGP SIGNED MESSAGE-----\nHash: SHA256\n\n# a.qcow2: 12 bytes\nSHA256 (b.raw) = ~\nSHA256 (a.qcow2) = @\n-----BEGIN PGP SIGNATURE-----\n\niQIzBAEB\n",
		"SHA256 hash of a.qcow2:\r\n@\r\nCertUtil: -hashfile command completed successfully.\r\n",
		"\r\nAlgorithm  Hash  Path\r\n---------  ----  ----\r\nSHA256     ^     C:\\a.qcow2\r\n",
		"# BLAKE2B HASH\n~~  a.qcow2\n# SHA256 HASH\n@  a.qcow2\n# BLAKE2B HASH\n~~  a.qcow2.asc\n", "# SHA256 HASH\n@  a.qcow2\n# SHA3_256 HASH\n~  a.qcow2\n",
		"MD5Sum:\n % 1234 a.qcow2\nSHA256:\n ~ 99 b.qcow2\n @     1234 a.qcow2\n", "~  b.qcow2 99\n@  a.qcow2 (1234 bytes)", "~  b.qcow2 # old\n@  a.qcow2  # new\n",
		"SHA256 (b.qcow2) = ~ # old\nSHA256 (a.qcow2) = @ # new", "@ # from the vendor", "Signed with\n%01234567\n~  b.qcow2\n@  a.qcow2\n", "Key: %01234567\n@  a.qcow2\n",
		"Algorithm : SHA256\r\nHash      : ^\r\nPath      : C:\\a.qcow2\r\n",
	} {
		if got, err := ParseChecksum(fill(text), "a.qcow2"); got != want {
			t.Errorf("%q: got %v, %v", text, got, err)
		}
	}
	for text, cause := range map[string]string{
		" \n":                         "is empty",
		"sha256:$":                    "63 hexadecimal digits, but sha256 has 64",
		"sha512:@":                    "64 hexadecimal digits, but sha512 has 128",
		"$":                           "63 hexadecimal digits, which fits none",
		"sha256:$O":                   "the character 'O'",
		"sha256:%…":                   `the character '\u2026'`,
		"SHA3-256 (a.qcow2) = @":      `the algorithm "SHA3-256"`,
		"blake3:@":                    `the algorithm "blake3"`,
		"~  b.qcow2\n@  c.qcow2":      "2 checksums, but none for a.qcow2",
		"~  a.qcow2\n@  a.qcow2":      "several checksums for one file",
		"# BLAKE2B HASH\n~~  a.qcow2": `the algorithm "BLAKE2B"`,
		"%01234567\n~  b.qcow2":       "none for a.qcow2",
		"@\n~":                        "wrapped",
		"sha512:@\n~":                 "wrapped",
		"% %":                         "spaces",
		"https://example.com/SUMS":    "has a URL",
		"<html><p>Not found</html>":   "a web page",
		"LXEWQrcmsEQBYnyp+6wy9chTD7GQPMTbAiWHF5IaSIE=": "base64",
	} {
		if got, err := ParseChecksum(fill(text), "a.qcow2"); !strings.Contains(fmt.Sprint(err), cause) {
			t.Errorf("%q: got %v, %v; want %q", text, got, err, cause)
		}
	}
}

func TestChecksumAfterAFileName(t *testing.T) {
	t.Parallel()
	_, err := ParseChecksum("debian.qcow2 "+sumOf("x").Value, "debian.qcow2")
	if err == nil || !strings.Contains(err.Error(), "text before its digits") {
		t.Errorf("got %v, want an error about the file's name", err)
	}
}

func TestChecksumUnderAHeading(t *testing.T) {
	t.Parallel()
	blake, want := strings.Repeat("b2", 64), Checksum{"sha512", strings.Repeat("51", 64)}
	if got, err := ParseChecksum("# BLAKE2B HASH\n"+blake+"  disk.qcow2\n# SHA512 HASH\n"+want.Value+"  disk.qcow2\n", "disk.qcow2"); got != want {
		t.Errorf("got %v, %v", got, err)
	}
}
