# The list is closed: a linter runs because it is named here. Each exclusion carries its reason.
version: "2"

linters:
  default: none
  enable:
    - bodyclose
    - copyloopvar
    - errcheck
    - errname
    - errorlint
    - exhaustive
    - funlen
    - gocheckcompilerdirectives
    - gocognit
    - gosec
    - govet
    - ineffassign
    - intrange
    - misspell
    - nakedret
    - nilerr
    - nolintlint
    - predeclared
    - revive
    - rowserrcheck
    - sqlclosecheck
    - staticcheck
    - thelper
    - unconvert
    - unparam
    - unused
    - usestdlibvars
    - wastedassign
  settings:
    errcheck:
      exclude-functions:
        # Nothing can be done about a failed close of a connection that is done with.
        - (*github.com/jackc/pgx/v5.Conn).Close
        - (net.Conn).Close
    exhaustive:
      default-signifies-exhaustive: true
    funlen:
      lines: 50
      statements: 30
      ignore-comments: true
    gocognit:
      min-complexity: 20
    nolintlint:
      require-explanation: true
      require-specific: true
    thelper:
      test:
        begin: false # tables of funcs that take t are not helpers
    revive:
      rules:
        - name: blank-imports
        - name: context-as-argument
          arguments:
            - allow-types-before: "*testing.T,testing.TB"
        - name: error-naming
        - name: error-return
        - name: errorf
        - name: exported
        - name: increment-decrement
        - name: indent-error-flow
        - name: package-comments
        - name: range
        - name: receiver-naming
        - name: redefines-builtin-id
        - name: superfluous-else
        - name: unexported-return
        - name: unreachable-code
        - name: unused-parameter
        - name: var-declaration
  exclusions:
    rules:
      # Test functions hold tables and scenarios: their length is data. gosec looks for what a service must not do, and these
      # are tests. What they close late, or leave open, is what they are about.
      - path: _test\.go
        linters: [funlen, gosec, sqlclosecheck]
      # The modules beside the library start servers and workers: running programs, weak randomness for ports and pauses,
      # and file modes for other accounts are their work.
      - path: integration/
        linters: [gosec]
      # What fails while a server or listener that is done with is cleaned up changes nothing.
      - path: integration/harness/pg(server|bouncer)/
        linters: [errcheck]
      # testdb's functions are called with t by tests and read as such.
      - path: integration/harness/testdb/
        linters: [thelper]
      # The methods of pgx.Tx that only delegate are documented by pgx.
      - path: internal/handlertx/tx\.go
        linters: [revive]
        text: "exported: exported method"

formatters:
  enable:
    - gofumpt
    - goimports
  settings:
    goimports:
      local-prefixes:
        - github.com/txidem/txidem-go
