// Package download reads a file over HTTP. It retries, resumes, and notices a stalled server.
package download

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

const (
	// defaultAttempts and defaultPause outlast an outage of half a minute.
	defaultAttempts = 8
	defaultPause    = 250 * time.Millisecond
	longestPause    = time.Minute
	defaultStall    = 30 * time.Second
	// responseStalls is how many stall timeouts a server gets to begin its response. Some build the
	// image on request.
	responseStalls = 6
	maxRedirects   = 10
)

var (
	errInvalidURL = errors.New("the URL is not valid: percent-encode special characters in its user, password and path")
	errRedirects  = errors.New("the server keeps redirecting: use a URL that leads to the file without a login or a cookie")
)

// Request describes a download. Only URL is required.
type Request struct {
	URL string
	// Insecure skips verifying the server's certificate.
	Insecure bool
	// Attempts is the number of requests in a row that may fail without delivering a new byte.
	Attempts int
	// Pause is the delay before the first retry. It doubles with each further one.
	Pause time.Duration
	// Stall is how long a response may deliver nothing before it is requested again.
	Stall time.Duration
	// Log receives a line for each retry.
	Log func(line string)
}

// Size returns the size in bytes that the server reports, or -1. It does not retry.
func (r Request) Size(ctx context.Context) (int64, error) {
	resp, err := r.send(ctx, http.MethodHead, http.Header{})
	if err != nil {
		return 0, err
	}
	return resp.ContentLength, resp.Body.Close()
}

// statusError is a response that does not have the file.
type statusError struct {
	code       int
	status     string
	retryAfter time.Duration
}

func (e *statusError) Error() string { return "the server responded with " + e.status }

// IsMissing reports whether the server has responded that it does not have the file.
func IsMissing(err error) bool {
	status, responded := errors.AsType[*statusError](err)
	return responded && (status.code == http.StatusNotFound || status.code == http.StatusGone)
}

// send makes one request, and returns a response that has the file or the requested range. Reading
// its body fails when the server stalls.
func (r Request) send(ctx context.Context, method string, header http.Header) (*http.Response, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	req, err := http.NewRequestWithContext(ctx, method, r.URL, nil)
	if err != nil {
		cancel(nil)
		return nil, errInvalidURL // The parser's error quotes parts of the URL.
	}
	req.Header = header
	client := http.Client{CheckRedirect: followRedirect, Transport: &http.Transport{
		Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true,
		DisableCompression: true,                                        // Some servers report a .gz file's compression as its Content-Encoding.
		TLSClientConfig:    &tls.Config{InsecureSkipVerify: r.Insecure}, //nolint:gosec // verify_certificates = false.
	}}
	stall := cmp.Or(r.Stall, defaultStall)
	timer := time.AfterFunc(responseStalls*stall, func() { cancel(fmt.Errorf("the server did not respond within %s", responseStalls*stall)) })
	resp, err := client.Do(req)
	timer.Stop()
	if err != nil {
		cancel(nil)
		if withURL, ok := errors.AsType[*url.Error](err); ok {
			err = withURL.Err
		}
		return nil, err
	}
	resp.Body = &watchedBody{body: resp.Body, stall: stall, cancel: cancel}
	hasRequestedRange := resp.StatusCode == http.StatusPartialContent && header.Get("Range") != ""
	if resp.StatusCode == http.StatusOK || hasRequestedRange {
		return resp, nil
	}
	_ = resp.Body.Close()
	seconds, _ := strconv.ParseUint(resp.Header.Get("Retry-After"), 10, 16)
	return nil, &statusError{code: resp.StatusCode, status: resp.Status, retryAfter: time.Duration(seconds) * time.Second}
}

// followRedirect drops the Referer, which would hand a token in the URL's query to the next server.
func followRedirect(next *http.Request, earlier []*http.Request) error {
	if len(earlier) >= maxRedirects {
		return errRedirects
	}
	next.Header.Del("Referer")
	return nil
}

// watchedBody cancels its request if a read stalls. The time between reads does not count.
type watchedBody struct {
	body   io.ReadCloser
	stall  time.Duration
	cancel context.CancelCauseFunc
}

func (w *watchedBody) Read(p []byte) (int, error) {
	timer := time.AfterFunc(w.stall, func() { w.cancel(fmt.Errorf("the download stalled: no data for %s", w.stall)) })
	defer timer.Stop()
	n, err := w.body.Read(p)
	if errors.Is(err, io.ErrUnexpectedEOF) {
		err = errors.New("the server closed the connection before the end of the file")
	}
	return n, err
}

func (w *watchedBody) Close() error {
	defer w.cancel(nil)
	return w.body.Close()
}

// isTransient reports whether another attempt may succeed.
func isTransient(err error) bool {
	if status, ok := errors.AsType[*statusError](err); ok {
		return status.code >= http.StatusInternalServerError || status.code == http.StatusTooManyRequests || status.code == http.StatusRequestTimeout
	}
	if lookup, ok := errors.AsType[*net.DNSError](err); ok {
		return !lookup.IsNotFound
	}
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	isWrongURL := errors.Is(err, http.ErrSchemeMismatch) || errors.Is(err, errInvalidURL) || errors.Is(err, errRedirects)
	return !untrusted && !isWrongURL && !errors.Is(err, ErrChanged)
}
