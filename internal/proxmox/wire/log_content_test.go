package wire

import (
	"net/url"
	"testing"
)

func TestOnlyTheContentOfAFileIsHidden(t *testing.T) {
	t.Parallel()
	for content, want := range map[string]string{
		"images": "listing images failed", "images,rootdir": "listing images,rootdir failed", "images and more": "listing (hidden) failed",
	} {
		if got := scrub("listing "+content+" failed", url.Values{"content": {content}}); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
