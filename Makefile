# make demo and make test need Go, and Docker or PostgreSQL's server binaries. .ci/packages installs what other tests need.

SHIPPED := . $(patsubst %/go.mod,%,$(wildcard cmd/*/go.mod contrib/*/go.mod))
MODULES := $(SHIPPED) integration integration/contrib examples/payments
# The integration suite is every package in integration/ that has no target of its own.
SEPARATE := $(patsubst %,./integration/%/,bench compat engine faults install pgproxy)
SUITE := $(filter-out $(SEPARATE),$(sort $(dir $(wildcard ./integration/*/*_test.go))))
ADAPTERS := $(addprefix test/,brokers http otel redis river watermill)

GOLANGCI_LINT := go run github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.15.0
ACTIONLINT := go run github.com/rhysd/actionlint/cmd/actionlint@v1.7.12
# go test, with a list of skips at the end. lint runs vet. Tests mostly wait for a server, so more run than there are cores.
GOTEST := go run ./integration/harness/gotest -vet=off -count=1 -timeout 60m -parallel 4
# Flags of the targets that test one part. FLAGS=-short gives the quick pass that CI runs.
FLAGS ?= -race
FUZZTIME ?= 30s
VERSIONS ?= 14 15 16 17 18
FAULTS ?= .
BROKERS := ./integration/contrib/brokers

.DEFAULT_GOAL := help
.PHONY: $(ADAPTERS) $(shell sed -n 's/^\([a-z/]*\):.*/\1/p' Makefile)

help: ## show this help
	@awk -F ':.*## ' '/^[a-z\/]+:.*## / { printf "  make %-22s %s\n", $$1, $$2 }' Makefile

demo: ## charge payments exactly once while workers are killed (ARGS='-messages 500 -broker redis')
	cd examples/payments && go run . $(ARGS)

test: ## the unit tests and one pass of the integration suite
	$(GOTEST) -short $(SUITE) ./integration/bench/results ./...

ci: ## what a change must pass; needs micromamba, and what .ci/run sets up
	@CI=true TXIDEM_SERVER=local .ci/steps 'test TXIDEM_SERVER=docker' lint test/install test/compat test/unit test/vet \
		'test/contrib FLAGS=-short' 'test/faults FLAGS=-short' 'test/harness FLAGS=-short'

test/all: ## every test at full size, with the race detector and on each PostgreSQL version
	@.ci/steps test/unit test/integration test/harness test/engine test/vet test/contrib test/bench \
		test/faults test/protocol test/install 'test/compat SHORT=' test/versions test/brokers/versions

test/unit: ## tests that need no server
	$(GOTEST) $(FLAGS) ./...

test/integration: ## the suite in every exec mode, isolation level and layout, and through PgBouncer
	$(GOTEST) $(FLAGS) $(SUITE)

test/contrib: ## every adapter, the CLI and the demo; test/brokers, http, otel, redis, river and watermill run one part
	$(GOTEST) -p 3 $(FLAGS) $$(go list ./integration/contrib/... | grep -v /peers) $(addsuffix /...,$(wildcard ./contrib/*)) \
		./cmd/txidem/... ./examples/payments/...

$(ADAPTERS): test/%:
	$(GOTEST) $(FLAGS) ./integration/contrib/$*/...

test/brokers/versions: ## the adapters on Valkey, Debian's Redis and RabbitMQ, and other releases of Kafka and NATS
	@set -ex; for redis in valkey-server=9.1 system; do \
		TXIDEM_REDIS=$$redis $(GOTEST) -short $(BROKERS)/redisstreams ./integration/contrib/redis; \
	done
	TXIDEM_RABBITMQ=system TXIDEM_KAFKA_VERSION=4.0.2 $(GOTEST) -short $(BROKERS)/rabbitmq $(BROKERS)/kafka
	TXIDEM_RABBITMQ=system TXIDEM_REDIS=valkey-server=9.1 $(GOTEST) -short -run 'TestRabbitMQ|TestRedis' $(BROKERS)
	@set -ex; for nats in v2.10.27 v2.15.1; do \
		GOBIN="$(CURDIR)/bin" go install github.com/nats-io/nats-server/v2@$$nats; \
		TXIDEM_NATS_SERVER="$(CURDIR)/bin/nats-server" $(GOTEST) -short $(BROKERS)/nats; \
	done

test/cli: ## the CLI, with goose, tern, golang-migrate, Atlas and psql
	$(GOTEST) $(FLAGS) ./cmd/txidem/... ./integration/contrib/cli

test/babelqueue: ## a Python producer sends payments with duplicates, and a Go consumer charges each once
	$(GOTEST) -v ./integration/contrib/babelqueue

test/example: ## the demo
	$(GOTEST) $(FLAGS) ./examples/payments/...

test/vet: ## txidemvet, which must also find nothing in this repository's handlers
	$(GOTEST) ./cmd/txidemvet/...
	go build -o bin/txidemvet ./cmd/txidemvet
	go vet -vettool="$(CURDIR)/bin/txidemvet" ./... ./contrib/http ./contrib/river ./contrib/watermill ./examples/payments/... \
		./integration/contrib/adoption/...

test/harness: ## the test harness and the fault proxy
	$(GOTEST) $(FLAGS) ./integration/harness/... ./integration/pgproxy

test/bench: ## the benchmarks' own code
	$(GOTEST) $(FLAGS) ./integration/bench/... ./integration/contrib/peers

test/install: test/imports ## install every shipped module from a git URL and from module zips; fails on a stale pin
	.ci/pins check
	$(GOTEST) -v ./integration/install

test/imports: ## a user of the library compiles pgx and nothing else
	.ci/imports

test/compat: SHORT = -short
test/compat: ## the compatibility gate: API, CLI, returned values and stored data
	$(GOTEST) $(SHORT) ./integration/compat/...

test/engine: ## test a PostgreSQL-compatible engine and print what it supports (DSN=postgres://…)
	$(if $(DSN),TXIDEM_SERVER=dsn TXIDEM_DSN="$$DSN") $(GOTEST) -parallel 8 ./integration/engine

citus: ## test/engine on three servers of an installed Citus (TXIDEM_PGBIN=/path/to/its/bin)
	TXIDEM_CITUS=1 $(GOTEST) -parallel 8 ./integration/engine

test/protocol: ## model-check the protocol (docs/protocol.md); needs spin and gcc
	integration/protocol/run

test/faults: ## inject faults at every protocol message, kill servers and workers; prints a table
	$(GOTEST) $(FLAGS) -parallel 2 -run "$(FAULTS)" ./integration/faults

test/versions: ## the suite on PostgreSQL 14 to 18, from conda-forge or the official images (VERSIONS='14 18' ARGS=-short)
	.ci/versions "$(VERSIONS)" $(GOTEST) $(ARGS) $(filter-out %/docs/ %/txidemtest/,$(SUITE))
	.ci/versions '15 18' true
	$(GOTEST) -run TestRecordsSurviveUpgrade ./integration/retention
	.ci/versions 12 $(GOTEST) -run TestDoctorOfAnOldServer ./integration/contrib/cli

soak: ## 100,000 messages with 30 % duplicates and continuous faults
	cd integration && FAULTS_SOAK=100000 go test -count=1 -timeout 90m -v -run TestSoak ./faults

soak/crash: ## 200 server kills and 200 worker kills
	cd integration && FAULTS_SERVER_KILLS=200 FAULTS_WORKER_KILLS=200 \
		go test -count=1 -timeout 90m -v -run 'TestServerCrashes|TestWorkerCrashes' ./faults

soak/failover: ## 50 failovers to a stalled synchronous standby
	cd integration && FAULTS_STALLS=50 go test -count=1 -timeout 90m -v -run TestFailoverToAStalledStandby ./faults

soak/policy: ## each broker through a three-minute outage, bad releases, poison runs and a backlog of 100,000
	go test -count=1 -timeout 60m -p 5 -parallel 6 -v -run TestPolicy $(BROKERS)/...

bench: ## each API against the same work without deduplication; writes bench/result.json and chart.svg (6 minutes)
	cd integration && go run ./bench -json bench/result.json -chart bench/chart.svg $(ARGS)

bench/quick: ## the same in a minute, with wider intervals; printed only
	cd integration && go run ./bench -quick $(ARGS)

bench/groups: ## group commit under load and in unfavorable workloads; writes bench/groups.json and groups.svg (9 minutes)
	cd integration && go run ./bench -groups -json bench/groups.json -chart bench/groups.svg $(ARGS)

bench/brokers: ## group commit end to end on Kafka, NATS, RabbitMQ and Redis; printed only (4 minutes)
	go test -p 1 -run '^$$' -bench 'ByKey|Groups' -benchtime 1x $(addprefix $(BROKERS)/,kafka nats rabbitmq redisstreams)

bench/regression: ## CPU time against a commit (ARGS='-baseline HEAD'); writes bench/regression.json (5 minutes)
	go test -run '^$$' -bench . -benchtime 1x ./integration/bench/regression -out ../regression.json $(ARGS)

bench/docs: ## update the tables in README.md and docs/ from the benchmarks' JSON files
	go test ./integration/bench/results -run TestPages -update

bench/forget: ## txidem forget of 1 M ids against one DELETE; printed only
	go test -run '^$$' -bench Forget -benchtime 3x -timeout 30m ./integration/contrib/cli

bench/dead: ## the dead-letter store and the CLI with 1,000 and 1,000,000 letters; printed only (5 minutes)
	go test -run '^$$' -bench Scale -benchtime 1000x ./integration/deadletters
	go test -run '^$$' -bench DeadLetters -benchtime 1x -timeout 30m ./integration/contrib/cli

bench/size: ## a claim in tables of 0, 1 M and 10 M records; writes bench/size.json (5 minutes, 10 GB of disk)
	cd integration && go run ./bench -size -json bench/size.json $(ARGS)

bench/retention: ## deliveries while 5 M expired records are removed; writes bench/retention.json (20 minutes, 5 GB of disk)
	cd integration && go run ./bench -retention 10000000 -json bench/retention.json $(ARGS)

bench/peers: ## compare with other libraries; writes integration/contrib/peers/result.json (1 minute)
	cd integration/contrib/peers && go run . -json result.json $(ARGS)

bench/otel: ## what traces and metrics add to a delivery; printed only
	go test -run '^$$' -bench . ./integration/contrib/otel

lint: ## golangci-lint (with gofumpt and go vet) on every module, and actionlint
	$(GOLANGCI_LINT) run --allow-parallel-runners $(MODULES:%=./%/...) ./integration/compat/testdata/*probe
	$(ACTIONLINT) .github/workflows/*.yml

vulnerabilities: ## scan the shipped modules for known vulnerabilities, and verify checksums
	.ci/unpublished .ci/vulnerabilities $(SHIPPED)

sbom: ## the library's bill of materials, in sbom.json (CycloneDX)
	GOWORK=off go run github.com/CycloneDX/cyclonedx-gomod/cmd/cyclonedx-gomod@v1.10.0 mod -type library -json -output sbom.json

fmt: ## format every module
	$(GOLANGCI_LINT) fmt

cover: ## statement coverage of the library by the unit, integration, engine and demo tests; in cover.out
	@rm -rf bin/cover && mkdir -p bin/cover
	$(GOTEST) -coverpkg="$$(go list ./... | paste -sd, -)" $(SUITE) ./integration/engine ./integration/pgproxy \
		./... ./examples/payments/... -args -test.gocoverdir="$(CURDIR)/bin/cover"
	go tool covdata textfmt -i bin/cover -o cover.out
	go tool cover -func=cover.out

fuzz: ## run every fuzz test for FUZZTIME each (default 30s)
	@set -e; for pkg in $$(go list ./...); do \
		for f in $$(go test -list '^Fuzz' $$pkg | grep '^Fuzz' || true); do \
			echo "fuzz $$pkg $$f"; go test -run '^$$' -fuzz "^$$f$$" -fuzztime $(FUZZTIME) $$pkg; \
		done; \
	done

pins: ## make cmd/ and contrib/ require the library's latest commit, or a release (TAG=v1.2.0)
	.ci/pins raise $(TAG)
	@$(MAKE) --no-print-directory tidy

tidy: ## tidy every module
	@set -e; for m in $(MODULES) cmd/txidemvet/handlercheck/testdata; do .ci/unpublished go -C $$m mod tidy; done
	@go list -deps -test work >/dev/null # updates go.work.sum
