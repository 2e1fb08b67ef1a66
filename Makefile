# Needs Go with a C compiler, and Docker or a PostgreSQL server's binaries; see CONTRIBUTING, "Getting a server".
# test/versions needs npm on Linux x64 as well, and so has test/brokers for SQS; lint downloads its linter.

SHIPPED := . cmd/txidem cmd/txidemvet contrib/http contrib/kafka contrib/nats contrib/otel contrib/rabbitmq \
	contrib/redis contrib/redisstreams contrib/river contrib/sqs contrib/watermill
MODULES := $(SHIPPED) cmd/txidem/test contrib/http/test contrib/otel/test contrib/river/test contrib/watermill/test \
	integration integration/contrib/brokers integration/contrib/peers examples/payments
GOLANGCI_LINT := go run github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.15.0
TESTS := test/unit test/integration test/cli test/vet test/otel test/brokers test/river test/watermill test/redis test/http \
	test/example test/peers test/imports
# lint has vet in it
TEST := go test -race -vet=off -timeout 40m
FUZZTIME ?= 30s
VERSIONS ?= 14 15 16 17 18
FAULTS ?= .
ROOT ?= .

.DEFAULT_GOAL := help
.PHONY: help demo test $(TESTS) test/babelqueue test/engine citus test/protocol test/faults test/versions soak soak/crash \
	bench bench/quick bench/processor bench/size bench/retention bench/peers bench/otel \
	picture lint vulnerabilities sbom house fmt cover fuzz tidy

help: ## show this help
	@awk -F ':.*## ' '/^[a-z\/]+:.*## / { printf "  make %-18s %s\n", $$1, $$2 }' Makefile

demo: ## charge payments exactly once while workers are killed (ARGS='-messages 500 -broker redis')
	cd examples/payments && go run . $(ARGS)

test: $(TESTS) ## all but test/faults, with the race detector where the program under test is in the test itself

test/unit: ## tests that need no server
	$(TEST) ./...

test/integration: ## the suite against a PostgreSQL that it finds or starts
	cd integration && $(TEST) $$(go list ./... | grep -v /faults)
	cd integration && go test -run TestAllocations . # which the race detector would add to

test/cli: ## the command line, with goose, tern, golang-migrate, Atlas and psql (needs postgresql-client)
	cd cmd/txidem && $(TEST) ./...
	cd cmd/txidem/test && go test -timeout 40m ./... # it runs the program: there is nothing for the race detector in it

test/vet: ## the check for handlers, cmd/txidemvet, and what it says of those in this repository: nothing
	cd cmd/txidemvet && go test ./... && go build -o ../../bin/txidemvet .
	@set -e; vet=$$PWD/bin/txidemvet; for m in . contrib/http contrib/river contrib/watermill examples/payments; do \
		(cd $$m && go vet -vettool=$$vet ./...); done

test/otel: ## traces and metrics, contrib/otel; without prometheus and promtool the dashboard and the alerts are skipped
	cd contrib/otel/test && $(TEST) . && go test ./schema

test/brokers: ## the adapters of message brokers, against real ones that are killed under load; what is not there is skipped
	cd integration/contrib/brokers && $(TEST) ./...

test/river: ## the River workers, contrib/river, while workers are killed
	cd contrib/river/test && $(TEST) .

test/watermill: ## the Watermill adapter, contrib/watermill, while workers are killed
	cd contrib/watermill/test && $(TEST) .

test/redis: ## the store in Redis, against servers that it starts and kills; without redis-server most of it is skipped
	cd contrib/redis && $(TEST) ./...

test/example: ## the tests of the demo
	cd examples/payments && $(TEST) ./...

test/peers: ## the tests of the comparison with other libraries
	cd integration/contrib/peers && $(TEST) ./...

test/babelqueue: ## with the real code of BabelQueue's Go library (BABELQUEUE=/path/to/babelqueue-go)
	integration/_babelqueue/run "$(BABELQUEUE)" -v

test/http: ## the tests of the Idempotency-Key middleware, contrib/http
	cd contrib/http/test && $(TEST) .

test/imports: ## what a user of the library compiles: pgx, and nothing else
	.ci/imports

test/engine: ## what holds on an engine that speaks PostgreSQL's protocol, as a table (DSN=postgres://…)
	cd integration/engine && TXIDEM_DSN="$(DSN)" go test -count=1 -parallel 8

citus: ## build Citus from a checkout, and run test/engine on three servers of it (CITUS=/path/to/citus)
	integration/engine/citus "$(CITUS)"

test/protocol: ## search all states of a model of the protocol, docs/protocol.md; needs spin and gcc
	integration/protocol/run

test/faults: ## break deliveries at every point of the wire, kill servers and workers; prints a table
	cd integration/faults && $(TEST) -count=1 -run "$(FAULTS)"

test/versions: ## the suite on PostgreSQL 14 to 18, on server binaries from npm (VERSIONS='14 18')
	cd integration && ../.ci/versions "$(VERSIONS)" go test -count=1 -timeout 40m $(ARGS) .
	cd cmd/txidem/test && ../../../.ci/versions 12 go test -count=1 -run TestDoctorOfAnOldServer .

soak: ## 100 000 messages, 30 % duplicates, faults all along
	cd integration && FAULTS_SOAK=100000 go test -count=1 -timeout 90m -v -run TestSoak ./faults

soak/crash: ## 200 server kills and 200 worker kills
	cd integration && FAULTS_SERVER_KILLS=200 FAULTS_WORKER_KILLS=200 \
		go test -count=1 -timeout 90m -v -run 'TestServerCrashes|TestWorkerCrashes' ./faults

bench: ## all ways of processing a message against a plain transaction; writes bench/result.json and chart.svg (9 minutes)
	cd integration && go run ./bench -json bench/result.json -chart bench/chart.svg $(ARGS)

bench/quick: ## the same in a minute, printed only (ARGS=-markdown)
	cd integration && go run ./bench -quick $(ARGS)

bench/processor: ## what of it is processor time, in two minutes; printed only
	cd integration && go run ./bench -processor $(ARGS)

bench/size: ## a claim in tables of 0, 1 M and 10 M records; writes bench/size.json (a quarter of an hour, 10 GB of disk)
	cd integration && go run ./bench -size -json bench/size.json $(ARGS)

bench/retention: ## deliveries while 5 M expired records are removed; writes bench/retention.json (20 minutes, 5 GB of disk)
	cd integration && go run ./bench -retention 10000000 -json bench/retention.json $(ARGS)

bench/peers: ## beside other libraries; writes peers/result.json (2 minutes; BABELQUEUE=/path/to/babelqueue-go adds that one)
	integration/contrib/peers/run -json result.json $(ARGS)

bench/otel: ## what traces and metrics add to a delivery; printed only
	cd contrib/otel/test && go test -run '^$$' -bench . .

picture: ## the panels of the dashboard over three minutes of deliveries; writes contrib/otel/operations/dashboard.svg
	cd contrib/otel/test && go test -run 'TestDashboard$$' -picture ../operations/dashboard.svg .

lint: ## golangci-lint with a closed list, gofumpt and go vet, in every module
	@set -e; for m in $(MODULES); do echo "lint $$m"; \
		(cd $$m && $(GOLANGCI_LINT) run --allow-parallel-runners ./...); done

vulnerabilities: ## known ones in what users get, and the checksums of its dependencies
	.ci/vulnerabilities $(SHIPPED)

sbom: ## the library's bill of materials, in sbom.json (CycloneDX)
	go run github.com/CycloneDX/cyclonedx-gomod/cmd/cyclonedx-gomod@v1.10.0 mod -type library -json -output sbom.json

house: ## files, lines, function lengths and undocumented names of a checkout (ROOT=., this one)
	@cd integration && go run ./house "$(abspath $(ROOT))"

fmt: ## format every module
	@set -e; for m in $(MODULES); do (cd $$m && $(GOLANGCI_LINT) fmt ./...); done

cover: ## coverage of the library by its own tests, test/integration and test/example; in cover.out
	@rm -rf bin/cover && mkdir -p bin/cover
	@set -e; library=$$(go list ./... | paste -sd, -); for m in . integration examples/payments; do \
		(cd $$m && go test -timeout 20m -coverpkg="$$library" $$(go list ./... | grep -v /faults) \
			-args -test.gocoverdir=$(CURDIR)/bin/cover); done
	go tool covdata textfmt -i bin/cover -o cover.out
	go tool cover -func=cover.out

fuzz: ## run every fuzz test for FUZZTIME each (default 30s)
	@set -e; for pkg in $$(go list ./...); do \
		for f in $$(go test -list '^Fuzz' $$pkg | grep '^Fuzz' || true); do \
			echo "fuzz $$pkg $$f"; go test -run '^$$' -fuzz "^$$f$$" -fuzztime $(FUZZTIME) $$pkg; \
		done; \
	done

tidy: ## tidy every module
	@set -e; for m in $(MODULES); do (cd $$m && go mod tidy); done
