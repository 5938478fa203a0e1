version: "2"

linters:
  default: none
  enable:
    - asasalint
    - bodyclose
    - contextcheck
    - copyloopvar
    - depguard
    - durationcheck
    - errcheck
    - errorlint
    - exhaustive
    - fatcontext
    - forbidigo
    - funlen
    - gocritic
    - godot
    - gosec
    - govet
    - ineffassign
    - intrange
    - makezero
    - misspell
    - nilerr
    - noctx
    - nolintlint
    - predeclared
    - revive
    - staticcheck
    - unconvert
    - unparam
    - unused
    - usestdlibvars
    - usetesting

  settings:
    # The rules of the layers are in internal/suites/tree/arch_test.go.
    depguard:
      rules:
        everywhere:
          deny:
            - pkg: github.com/pkg/errors
              desc: use the standard library's errors
            - pkg: github.com/hashicorp/terraform-plugin-sdk
              desc: use terraform-plugin-framework
            - pkg: io/ioutil
              desc: use io and os

    errorlint:
      errorf-multi: true
    exhaustive:
      default-signifies-exhaustive: true
    forbidigo:
      forbid:
        - pattern: ^fmt\.Print(|f|ln)$
          msg: write to a writer that the caller gave, or log
    funlen:
      lines: 100
      statements: 60
      ignore-comments: true
    gocritic:
      disabled-checks: [ifElseChain]
    godot:
      scope: toplevel
    govet: # .ci/run calls go vet for the others.
      disable-all: true
      enable: [nilness]
    nolintlint:
      require-explanation: true
      require-specific: true
    predeclared:
      ignore: [real]
    revive:
      rules:
        - name: blank-imports
        - name: constant-logical-expr
        - name: context-as-argument
        - name: context-keys-type
        - name: dot-imports
        - name: duplicated-imports
        - name: early-return
        - name: empty-block
        - name: error-naming
        - name: error-return
        - name: error-strings
        - name: errorf
        - name: exported
        - name: file-length-limit
          arguments: [{max: 500}]
        - name: increment-decrement
        - name: indent-error-flow
        - name: package-comments
        - name: range
        - name: receiver-naming
        - name: string-of-int
        - name: superfluous-else
        - name: time-naming
        - name: unexported-return
        - name: unreachable-code
        - name: unused-parameter
        - name: use-any
        - name: var-declaration
        - name: var-naming
    staticcheck:
      checks: [all, -QF1008, -ST1000, -ST1003, -ST1016, -ST1020, -ST1021, -ST1022]
    usetesting:
      context-background: false # Clean-ups run after the test's own context has ended.
      os-mkdir-temp: false

  exclusions:
    generated: strict
    presets: [std-error-handling]
    rules:
      - path: _test\.go|^internal/acctest/(objecttest|standin)/
        linters: [funlen, gosec, noctx, unparam, bodyclose]
      # The lab returns PVE's error texts.
      - path: ^pvelab/
        linters: [revive]
        text: error-strings
      - path: ^pvelab/
        linters: [staticcheck]
        text: ST1005
      # The lab imitates PVE's digests and random numbers, which are not secrets.
      - path: ^pvelab/
        linters: [gosec]
        text: G401|G404|G501|G505
      # docgen uses the paths that its caller passes, and only runs in a build.
      - path: internal/docgen/
        linters: [gosec]
        text: G304|G703
      # The framework's value conversions take a context and do not use it.
      - linters: [contextcheck]
        text: ->(valueOf|withMembers|emptyObject|IsFullyKnown)`

formatters:
  enable: [gci, gofumpt]
  settings:
    gci:
      sections: [standard, default, localmodule]
    gofumpt:
      module-path: terraform-provider-proxmox
