package provider

import (
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/textfile"
)

// setting is one provider configuration value as a string, together with its source.
type setting struct {
	at path.Path
	// env is the attribute's environment variable.
	env     string
	value   string
	fromEnv bool
	// empty is the name of the attribute or variable that is set but empty, or "" if neither is.
	empty string
	// verbatim is set for a password, which may start or end with whitespace.
	verbatim bool
	// reported is set once an error has been reported for the setting, to suppress follow-up errors.
	reported bool
	// hint is appended to the setting's error.
	hint string
}

// settings are the configuration values that can also come from the environment.
type settings struct {
	endpoint, fallbackEndpoints                          *setting
	insecure, caFile, caPEM, fingerprint                 *setting
	token, tokenID, tokenSecret, tokenSecretFile         *setting
	username, password, passwordFile                     *setting
	headers, clientCertificateFile, clientCertificatePEM *setting
	clientKeyFile, clientKeyPEM                          *setting
	cluster, previousCluster, vmidRange, templateRange   *setting
	node, storage, bridge, pool, replace, onKeyRemoval   *setting
	reboot, waitFor, reportInherited                     *setting

	limits                                  *setting
	requests, tasksPerNode, tasksPerStorage *setting
	create, read, update, remove            *setting

	config model
	// labEndpoints is the value of [labVariable].
	labEndpoints string
	// renames is a hint about environment variables of other providers. It may be empty.
	renames string
}

// lookup returns an environment variable and whether it is set.
type lookup = func(name string) (value string, set bool)

// newSettings reads the provider block and falls back to the environment.
//
// Related settings come from the same source: an endpoint from the block is never combined with
// fallback endpoints from the environment, which may belong to another cluster, nor a CA from the
// block with PROXMOX_INSECURE.
func newSettings(config model, env lookup) *settings {
	if config.Defaults == nil {
		config.Defaults = &defaultsModel{}
	}
	if config.Limits == nil {
		config.Limits = &limitsModel{}
	}
	if config.Timeouts == nil {
		config.Timeouts = &timeoutsModel{}
	}
	defaults, limits, timeouts := path.Root("defaults"), path.Root("limits"), path.Root("timeouts")
	s := &settings{
		config:            config,
		renames:           renameHint(env),
		endpoint:          root("endpoint", "PROXMOX_ENDPOINT", config.Endpoint),
		fallbackEndpoints: root("fallback_endpoints", "PROXMOX_FALLBACK_ENDPOINTS", joined(config.FallbackEndpoints)),
		insecure:          root("insecure", "PROXMOX_INSECURE", boolText(config.Insecure)),
		caFile:            root("ca_file", "PROXMOX_CA_FILE", config.CAFile),
		caPEM:             root("ca_pem", "PROXMOX_CA_PEM", config.CAPEM),
		fingerprint:       root("tls_fingerprint", "PROXMOX_TLS_FINGERPRINT", config.TLSFingerprint),
		token:             root("token", "PROXMOX_TOKEN", config.Token),
		tokenID:           root("token_id", "PROXMOX_TOKEN_ID", config.TokenID),
		tokenSecret:       root("token_secret", "PROXMOX_TOKEN_SECRET", config.TokenSecret),
		tokenSecretFile:   root("token_secret_file", "PROXMOX_TOKEN_SECRET_FILE", config.TokenSecretFile),
		username:          root("username", "PROXMOX_USERNAME", config.Username),
		password:          root("password", "PROXMOX_PASSWORD", config.Password),
		passwordFile:      root("password_file", "PROXMOX_PASSWORD_FILE", config.PasswordFile),
		cluster:           root("cluster", "PROXMOX_CLUSTER", config.Cluster),
		previousCluster:   root("previous_cluster", "PROXMOX_PREVIOUS_CLUSTER", config.PreviousCluster),
		vmidRange:         root("vmid_range", "PROXMOX_VMID_RANGE", rangeText(config.VMIDRange)),
		templateRange:     root("template_range", "PROXMOX_TEMPLATE_RANGE", rangeText(config.TemplateRange)),
		node:              nested(defaults, "node", "PROXMOX_NODE", config.Defaults.Node),
		storage:           nested(defaults, "storage", "PROXMOX_STORAGE", config.Defaults.Storage),
		bridge:            nested(defaults, "bridge", "PROXMOX_BRIDGE", config.Defaults.Bridge),
		pool:              nested(defaults, "pool", "PROXMOX_POOL", config.Defaults.Pool),
		replace:           nested(defaults, "replace", "", config.Defaults.Replace),
		onKeyRemoval:      nested(defaults, "on_ssh_key_removal", "", config.Defaults.OnKeyRemoval),
		reboot:            nested(defaults, "reboot", "", config.Defaults.Reboot),
		waitFor:           nested(defaults, "wait_for", "", config.Defaults.WaitFor),
		reportInherited:   root("report_inherited_values", "PROXMOX_REPORT_INHERITED_VALUES", boolText(config.ReportInherited)),
		limits:            root("limits", "", nil),
		requests:          nested(limits, "requests", "PROXMOX_LIMIT_REQUESTS", numberText(config.Limits.Requests)),
		tasksPerNode:      nested(limits, "tasks_per_node", "PROXMOX_LIMIT_TASKS_PER_NODE", numberText(config.Limits.TasksPerNode)),
		tasksPerStorage:   nested(limits, "tasks_per_storage", "PROXMOX_LIMIT_TASKS_PER_STORAGE", numberText(config.Limits.TasksPerStorage)),
		create:            nested(timeouts, "create", "PROXMOX_TIMEOUT_CREATE", config.Timeouts.Create),
		read:              nested(timeouts, "read", "PROXMOX_TIMEOUT_READ", config.Timeouts.Read),
		update:            nested(timeouts, "update", "PROXMOX_TIMEOUT_UPDATE", config.Timeouts.Update),
		remove:            nested(timeouts, "delete", "PROXMOX_TIMEOUT_DELETE", config.Timeouts.Delete),
	}
	s.password.verbatim = true
	for _, each := range append(s.trust(), s.credentials()...) {
		each.clean()
	}
	s.readEndpoints(env)
	s.readProxy(env)
	s.readTrust(env)
	s.readCredentials(env)
	for _, alone := range []*setting{
		s.cluster, s.previousCluster, s.vmidRange, s.templateRange, s.node, s.storage, s.bridge, s.pool, s.reportInherited,
		s.requests, s.tasksPerNode, s.tasksPerStorage, s.create, s.read, s.update, s.remove,
	} {
		fill(env, alone)
	}
	return s
}

func (s *settings) trust() []*setting { return []*setting{s.caFile, s.caPEM, s.fingerprint} }

func (s *settings) credentials() []*setting {
	return []*setting{s.token, s.tokenID, s.tokenSecret, s.tokenSecretFile, s.username, s.password, s.passwordFile}
}

// labVariable is set by pvelab to the only endpoints that the provider may use. No attribute overrides it.
const labVariable = "PVELAB_ALLOWED_ENDPOINTS"

func (s *settings) readEndpoints(env lookup) {
	if endpoints, isSet := env(labVariable); isSet {
		s.labEndpoints = endpoints
	}
	if !s.endpoint.isSet() {
		fill(env, s.fallbackEndpoints)
	}
	fill(env, s.endpoint)
}

// readProxy reads the headers and the client certificate with its key.
func (s *settings) readProxy(env lookup) {
	s.headers = root("headers", "PROXMOX_HEADERS", nil)
	if s.config.Headers == nil {
		fill(env, s.headers)
	}
	s.clientCertificateFile = root("client_certificate_file", "PROXMOX_CLIENT_CERTIFICATE_FILE", s.config.ClientCertificateFile)
	s.clientCertificatePEM = root("client_certificate_pem", "PROXMOX_CLIENT_CERTIFICATE_PEM", s.config.ClientCertificatePEM)
	s.clientKeyFile = root("client_key_file", "PROXMOX_CLIENT_KEY_FILE", s.config.ClientKeyFile)
	s.clientKeyPEM = root("client_key_pem", "PROXMOX_CLIENT_KEY_PEM", s.config.ClientKeyPEM)
	fill(env, s.clientCertificateFile, s.clientCertificatePEM)
	fill(env, s.clientKeyFile, s.clientKeyPEM)
}

func (s *settings) readTrust(env lookup) {
	if s.insecure.value == "false" {
		fill(env, s.caFile, s.caPEM, s.fingerprint)
		return
	}
	fill(env, s.insecure, s.caFile, s.caPEM, s.fingerprint)
}

// readCredentials reads a user or a token, whichever the block sets. If it sets neither, a token in
// the environment takes precedence over a user.
func (s *settings) readCredentials(env lookup) {
	switch {
	case s.username.isSet():
		fill(env, s.password, s.passwordFile)
	case s.password.isSet(), s.passwordFile.isSet():
		fill(env, s.username)
	case s.token.isSet():
	case s.tokenID.isSet():
		fill(env, s.tokenSecret, s.tokenSecretFile)
	default:
		fill(env, s.token, s.tokenSecret, s.tokenSecretFile)
		fill(env, s.tokenID)
		if !s.token.isSet() && !s.tokenID.isSet() && !s.hasTokenSecret() {
			fill(env, s.username, s.password, s.passwordFile)
		}
	}
}

// fill reads a group of settings from the environment, unless the provider block sets one of them.
func fill(env lookup, group ...*setting) {
	for _, s := range group {
		if s.isSet() {
			return
		}
	}
	for _, s := range group {
		value, set := env(s.env)
		if !set {
			continue
		}
		s.value = value
		s.clean()
		s.fromEnv = s.isSet()
		if !s.isSet() && s.empty == "" {
			s.empty = s.env
		}
	}
}

// clean removes the byte order mark and the whitespace around the value.
func (s *setting) clean() {
	if bare := textfile.Value(s.value); !s.verbatim || bare == "" {
		s.value = bare
	}
}

func root(attribute, env string, value *string) *setting {
	return newSetting(path.Root(attribute), env, value)
}

func nested(parent path.Path, attribute, env string, value *string) *setting {
	return newSetting(parent.AtName(attribute), env, value)
}

func newSetting(at path.Path, env string, value *string) *setting {
	s := &setting{at: at, env: env}
	if value != nil {
		s.value = *value
		if textfile.Value(*value) == "" {
			s.empty = at.String()
		}
	}
	return s
}

// isSet reports whether the setting has a value.
func (s *setting) isSet() bool {
	return s.value != ""
}

// name returns the variable or attribute that the user set.
func (s *setting) name() string {
	if s.fromEnv {
		return s.env
	}
	return s.at.String()
}

func joined(texts []string) *string {
	return new(strings.Join(texts, ","))
}

func numberText(value *int64) *string {
	if value == nil {
		return nil
	}
	return new(strconv.FormatInt(*value, 10))
}

func boolText(value *bool) *string {
	if value == nil {
		return nil
	}
	return new(strconv.FormatBool(*value))
}

func rangeText(r *vmidRangeModel) *string {
	if r == nil {
		return nil
	}
	words := []string{strconv.FormatInt(r.First, 10) + "-" + strconv.FormatInt(r.Last, 10)}
	if len(r.Except) > 0 {
		words = append(words, "except")
	}
	for _, vmid := range r.Except {
		words = append(words, strconv.FormatInt(vmid, 10))
	}
	return new(strings.Join(words, " "))
}
