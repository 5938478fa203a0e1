package provider

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/limiter"
	"terraform-provider-proxmox/internal/textfile"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// options converts the settings to client options. Malformed values are reported here; values that
// the client rejects are reported by addErrors.
func (s *settings) options(diags *diag.Diagnostics) proxmox.Options {
	options := proxmox.Options{
		Endpoint:          s.endpoint.value,
		FallbackEndpoints: commaSeparated(s.fallbackEndpoints.value),
		LabEndpoints:      commaSeparated(s.labEndpoints),
		TokenID:           textfile.Token(s.tokenID.value),
		TokenSecret:       s.tokenSecret.value,
		TokenSecretFile:   s.tokenSecretFile.value,
		Username:          s.username.value,
		Password:          s.password.value,
		PasswordFile:      s.passwordFile.value,
		CAFile:            s.caFile.value,
		CAPEM:             []byte(s.caPEM.value),
		Fingerprint:       s.fingerprint.value,
		Insecure:          s.insecure.readBool(diags),
		Cluster:           s.cluster.value,

		Headers:               s.readHeaders(diags),
		ClientCertificateFile: s.clientCertificateFile.value,
		ClientCertificatePEM:  s.clientCertificatePEM.value,
		ClientKeyFile:         s.clientKeyFile.value,
		ClientKeyPEM:          s.clientKeyPEM.value,
		VMIDRange:             s.vmidRange.readRange(diags),
		TemplateRange:         s.templateRange.readRange(diags),
		ReservationPool:       s.pool.value,
		FenceScope:            s.fenceScope(),
		Limits:                s.readLimits(diags),
	}
	s.checkEmpty(options.Insecure, diags)
	s.splitToken(&options, diags)
	return options
}

// checkEmpty reports TLS trust settings and credentials that are set but empty, as happens in CI
// when a secret is undefined. This is an error only if insecure would replace the missing trust
// setting or no complete credential remains.
func (s *settings) checkEmpty(insecure bool, diags *diag.Diagnostics) {
	reject := func(group []*setting, remedy string) {
		for _, each := range group {
			if each.empty != "" && !each.isSet() {
				each.fromEnv = each.empty == each.env
				each.fail(diags, "is set but empty; "+remedy)
			}
		}
	}
	if insecure {
		reject(s.trust(), "the setting insecure would apply instead and accept any certificate. Set a value and remove insecure from the provider's settings, or omit the empty setting")
	}
	if !s.hasCredential() {
		reject(s.credentials(), "set a value, or omit it")
	}
}

// hasCredential reports whether a complete token or a complete user login is set.
func (s *settings) hasCredential() bool {
	hasTokenInParts := s.tokenID.isSet() && s.hasTokenSecret()
	hasLogin := s.username.isSet() && (s.password.isSet() || s.passwordFile.isSet())
	return s.token.isSet() || hasTokenInParts || hasLogin
}

// hasTokenSecret reports whether a token's secret is set, directly or as a file.
func (s *settings) hasTokenSecret() bool {
	return s.tokenSecret.isSet() || s.tokenSecretFile.isSet()
}

// splitToken splits the combined token setting into ID and secret.
func (s *settings) splitToken(options *proxmox.Options, diags *diag.Diagnostics) {
	if !s.token.isSet() {
		return
	}
	for _, other := range []*setting{s.tokenID, s.tokenSecret, s.tokenSecretFile} {
		if other.isSet() {
			s.token.fail(diags, fmt.Sprintf("contains the token's id and secret, and %s is set too; keep one of the two forms", other.name()))
			return
		}
	}
	id, secret, err := codec.SplitToken(textfile.Token(s.token.value))
	if err != nil {
		s.token.fail(diags, err.Error())
		return
	}
	options.TokenID, options.TokenSecret = id, secret
}

// readHeaders reads the headers from the provider block or the environment, where they are a JSON
// object or one "Name: value" per line. Errors never echo the headers.
func (s *settings) readHeaders(diags *diag.Diagnostics) map[string]string {
	if len(s.config.Headers) == 0 && !s.headers.isSet() {
		return nil
	}
	const form = "must be a JSON object of strings, or one \"Name: value\" per line"
	headers := map[string]string{}
	for name, value := range s.config.Headers {
		if value != nil {
			headers[name] = *value
		}
	}
	if strings.HasPrefix(s.headers.value, "{") {
		if json.Unmarshal([]byte(s.headers.value), &headers) != nil {
			s.headers.fail(diags, form)
		}
		return headers
	}
	for line := range strings.Lines(s.headers.value) {
		if name, value, found := strings.Cut(line, ":"); found {
			headers[strings.TrimSpace(name)] = value
		} else if strings.TrimSpace(line) != "" {
			s.headers.fail(diags, form)
		}
	}
	return headers
}

// readBool parses a boolean that defaults to false.
func (s *setting) readBool(diags *diag.Diagnostics) bool {
	if !s.isSet() {
		return false
	}
	flag, err := strconv.ParseBool(s.value)
	if err != nil {
		s.fail(diags, fmt.Sprintf("must be true or false; %q is neither", s.value))
	}
	return flag
}

// readRange parses a VMID range.
func (s *setting) readRange(diags *diag.Diagnostics) proxmox.VMIDRange {
	if !s.isSet() {
		return proxmox.VMIDRange{}
	}
	bounds, exceptions, _ := strings.Cut(s.value, "except")
	first, last, _ := strings.Cut(bounds, "-")
	from, errFrom := strconv.Atoi(strings.TrimSpace(first))
	to, errTo := strconv.Atoi(strings.TrimSpace(last))
	if errFrom != nil || errTo != nil {
		s.fail(diags, fmt.Sprintf("must be the first and the last id with a hyphen between them, such as 20000-20999; %q is not", s.value))
		return proxmox.VMIDRange{}
	}
	var except []int
	for word := range strings.FieldsSeq(strings.ReplaceAll(exceptions, ",", " ")) {
		vmid, err := strconv.Atoi(word)
		if err != nil {
			s.fail(diags, fmt.Sprintf("must list single ids after except, such as 100-9199 except 9000,9001; %q is not one", word))
			return proxmox.VMIDRange{}
		}
		except = append(except, vmid)
	}
	return proxmox.NewVMIDRange(from, to, except)
}

func (s *settings) readLimits(diags *diag.Diagnostics) limiter.Limits {
	return limiter.Limits{
		Requests:        s.requests.limit(diags),
		TasksPerNode:    s.tasksPerNode.limit(diags),
		TasksPerStorage: s.tasksPerStorage.limit(diags),
	}
}

// limit parses a concurrency limit. It returns 0 if the setting is not set.
func (s *setting) limit(diags *diag.Diagnostics) int {
	if !s.isSet() {
		return 0
	}
	number, err := strconv.Atoi(s.value)
	if err != nil || number < 1 || number > maxLimit {
		s.fail(diags, fmt.Sprintf("must be a whole number from 1 to %d; %q is not", maxLimit, s.value))
		return 0
	}
	return number
}

func (s *settings) defaults() tfbase.Defaults {
	return tfbase.Defaults{
		Node:         s.node.value,
		Storage:      s.storage.value,
		Bridge:       s.bridge.value,
		Pool:         s.pool.value,
		Replace:      s.replace.value,
		OnKeyRemoval: s.onKeyRemoval.value,
		Reboot:       s.reboot.value,
		WaitFor:      s.waitFor.value,
	}
}

// knownDefaults returns the defaults that decide whether a guest restarts or is waited for, from a provider block with
// unknown values. Without them, the plan would omit a restart that the apply performs.
func knownDefaults(ctx context.Context, config tfsdk.Config, diags *diag.Diagnostics) tfbase.Defaults {
	text := func(name string) string {
		var value types.String
		diags.Append(config.GetAttribute(ctx, path.Root("defaults").AtName(name), &value)...)
		return value.ValueString()
	}
	return tfbase.Defaults{Reboot: text("reboot"), WaitFor: text("wait_for")}
}

func (s *settings) fenceScope() proxmox.FenceScope {
	scope := proxmox.FenceScope{}
	if s.config.FenceScope == nil {
		return scope
	}
	for _, vmid := range s.config.FenceScope.VMIDs {
		scope.VMIDs = append(scope.VMIDs, int(vmid))
	}
	scope.Nodes = s.config.FenceScope.Nodes
	return scope
}

// timeouts returns the default timeouts with the overrides from the provider block or the
// environment.
func (s *settings) timeouts(diags *diag.Diagnostics) tfbase.Timeouts {
	timeouts := tfbase.DefaultTimeouts()
	for given, into := range map[*setting]*time.Duration{
		s.create: &timeouts.Create, s.read: &timeouts.Read, s.update: &timeouts.Update, s.remove: &timeouts.Delete,
	} {
		if !given.isSet() {
			continue
		}
		duration, err := time.ParseDuration(given.value)
		if err != nil || duration <= 0 {
			given.fail(diags, fmt.Sprintf("must be a duration such as 90s or 15m; %q is not", given.value))
			continue
		}
		*into = duration
	}
	return timeouts
}

// addErrors reports each option that the client rejects at the attribute that it came from.
func (s *settings) addErrors(err error, diags *diag.Diagnostics) {
	for _, single := range split(err) {
		option, ok := errors.AsType[*proxmox.OptionError](single)
		if !ok {
			explain.AddError(diags, "configure the provider", single)
			continue
		}
		from := s.byField(option.Field)
		if from == nil {
			explain.AddError(diags, "configure the provider", single)
			continue
		}
		isMissing := !from.isSet() && from != s.headers
		if isMissing && s.renames != "" && !from.reported {
			from.hint, s.renames = s.renames, "" // Show the hint only once.
		}
		from.fail(diags, option.Problem)
	}
}

// byField returns the setting for a field of [proxmox.Options].
func (s *settings) byField(field string) *setting {
	if s.token.isSet() && (field == "TokenID" || field == "TokenSecret") {
		return s.token
	}
	return map[string]*setting{
		"Endpoint":          s.endpoint,
		"FallbackEndpoints": s.fallbackEndpoints,
		"TokenID":           s.tokenID,
		"TokenSecret":       s.tokenSecret,
		"TokenSecretFile":   s.tokenSecretFile,
		"Username":          s.username,
		"Password":          s.password,
		"PasswordFile":      s.passwordFile,
		"CAPEM":             s.caPEM,
		"CAFile":            s.caFile,
		"Fingerprint":       s.fingerprint,
		"Insecure":          s.insecure,
		"Cluster":           s.cluster,
		"VMIDRange":         s.vmidRange,
		"TemplateRange":     s.templateRange,
		"ReservationPool":   s.pool,
		"Limits":            s.limits,

		"Headers":               s.headers,
		"ClientCertificateFile": s.clientCertificateFile,
		"ClientCertificatePEM":  s.clientCertificatePEM,
		"ClientKeyFile":         s.clientKeyFile,
		"ClientKeyPEM":          s.clientKeyPEM,
	}[field]
}

// fail reports a problem with the setting, at most once, and names the source of its value.
func (s *setting) fail(diags *diag.Diagnostics, problem string) {
	if s.reported {
		return
	}
	s.reported = true
	detail := fmt.Sprintf("%s: %s.", s.name(), strings.TrimSuffix(problem, "."))
	switch {
	case s.fromEnv:
		detail += fmt.Sprintf("\n\nThe value comes from the environment variable %s, which sets the attribute %s.", s.env, s.at)
	case !s.isSet() && s.env != "" && !s.at.Equal(path.Root("headers")):
		detail += fmt.Sprintf("\n\nSet it in the provider block, or %s in the environment.", s.env)
	}
	if textfile.HasPrivateKey(s.value) { // The CLI would print the attribute's source lines.
		diags.AddError("Invalid provider configuration", detail+s.hint)
		return
	}
	diags.AddAttributeError(s.at, "Invalid provider configuration", detail+s.hint)
}

// split flattens an error created by errors.Join.
func split(err error) []error {
	if err == nil {
		return nil
	}
	joined, ok := err.(interface{ Unwrap() []error })
	if !ok {
		return []error{err}
	}
	var all []error
	for _, single := range joined.Unwrap() {
		all = append(all, split(single)...)
	}
	return all
}

// commaSeparated splits a comma-separated list and drops empty items.
func commaSeparated(text string) []string {
	var items []string
	for item := range strings.SplitSeq(text, ",") {
		item = strings.TrimSpace(item)
		if item != "" {
			items = append(items, item)
		}
	}
	return items
}
