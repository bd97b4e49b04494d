# Entry points for developers and CI. `make help` lists them.

# Go needs HOME, which some CI services do not set.
export HOME ?= /root

export CARGO_TARGET_DIR ?= $(CURDIR)/target

CARGO ?= cargo
MUSL = x86_64-unknown-linux-musl
CHECKED = $(CARGO_TARGET_DIR)/$(MUSL)/debug
# The first build of a file takes minutes, so it shows progress.
quiet = $$(test ! -e '$(1)' || echo --quiet)
# After sudo, the owner of the checkout must still be able to run cargo.
KEEP_OWNER = $(if $(SUDO_UID),trap 'test ! -d target || chown -Rh --reference=. target' EXIT; \
	trap 'exit 130' INT TERM;)
IN_CHECKOUT = CARGO_MANIFEST_DIR='$(CURDIR)/xtask'
# `ci-build`, `up-build` and `soak-build` are aliases in .cargo/config.toml.
E2E_BINS = --bin barnabas-e2e
E2E = $(KEEP_OWNER) $(CARGO) ci-build $(E2E_BINS) $(call quiet,$(CHECKED)/barnabas-e2e) && \
	$(IN_CHECKOUT) '$(CHECKED)/barnabas-e2e'
# `make up` shares intermediate files with the tests, but has its own directory for binaries.
UP_BINARY = $(CARGO_TARGET_DIR)/up/$(MUSL)/debug/barnabas-up
UP = $(KEEP_OWNER) CARGO_BUILD_BUILD_DIR='$(CARGO_TARGET_DIR)' $(CARGO) up-build --bin barnabas-up \
	--target-dir '$(CARGO_TARGET_DIR)/up' $(call quiet,$(UP_BINARY)) && $(IN_CHECKOUT) '$(UP_BINARY)'
SIMULATOR = $(CARGO_TARGET_DIR)/soak/barnabas-sim
SOAK = $(CARGO) soak-build --bin barnabas-sim $(call quiet,$(SIMULATOR)) && '$(SIMULATOR)'
# LTO would take longer than a short benchmark. The measured broker is built separately, with LTO.
BENCH = $(KEEP_OWNER) $(CARGO) run --locked $(call quiet,$(CARGO_TARGET_DIR)/release/barnabas-bench) \
	--release --config profile.release.lto=false -p barnabas-bench -- bench
TARGET ?= local
# Lets `make up` include the initial build in its reported time.
export MAKE_STARTED_S := $(shell date +%s)

.DEFAULT_GOAL := help

.PHONY: help
help: ## List the targets
	@awk -F ':.*## ' '/^[a-z0-9-]+:.*## /{printf "  make %-13s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

# These targets need no Rust. `hack/laptop.sh --help` lists their variables.
.PHONY: kind kind-down minikube minikube-down image
kind: ## Build the images and deploy the operator and samples to the kind cluster "barnabas"
	@hack/laptop.sh kind up

kind-down: ## Delete that kind cluster and its data
	@hack/laptop.sh kind down

minikube: ## Like `kind`, with the minikube profile "barnabas"
	@hack/laptop.sh minikube up

minikube-down: ## Delete that minikube cluster and its data
	@hack/laptop.sh minikube down

image: ## Build one image with Docker or Podman (IMAGE=name: a target of the Dockerfile)
	@hack/laptop.sh image '$(or $(IMAGE),broker)'

# The toolchain for static binaries.
APT = DEBIAN_FRONTEND=noninteractive apt-get -q -o DPkg::Lock::Timeout=300
MUSL_TOOLS = $(APT) install -y --no-install-recommends musl-tools
# The two downloads run in parallel. rustc would warn that it cannot reach the job server.
.PHONY: musl musl-gcc musl-std
musl:
	@$(MAKE) --no-print-directory $(if $(findstring jobserver,$(MAKEFLAGS)),,-j2) musl-gcc musl-std

musl-gcc:
	@command -v musl-gcc >/dev/null || { echo '  install musl-tools'; \
		{ $(MUSL_TOOLS) || { $(APT) update && $(MUSL_TOOLS); }; } >/dev/null 2>&1; } || \
		{ echo 'musl-gcc is missing: install musl-tools' >&2; exit 1; }

musl-std:
	@test -d "$$(MAKEFLAGS= rustc --print target-libdir --target $(MUSL))" || rustup target add $(MUSL)

# Other programs use the name PROFILE in the environment, so foreign values there are ignored.
UP_PROFILE = $(or $(if $(filter command,$(origin PROFILE)),$(PROFILE),$(filter release,$(PROFILE))),dev)

.PHONY: check-target check-up
check-target:
	@case '$(TARGET)' in local | current) ;; \
		*) echo "error: TARGET must be local or current, not '$(TARGET)'" >&2; exit 2 ;; esac

check-up: check-target
	@hack/check-up.sh '$(TARGET)' '$(UP_PROFILE)'

.PHONY: up
up: check-up musl ## Deploy the operator and samples (TARGET=current: to your cluster; PROFILE=release)
	@export CARGO_BUILD_JOBS=$${CARGO_BUILD_JOBS:-$$(hack/image/jobs.sh $(UP_PROFILE))} \
		$(if $(filter release,$(UP_PROFILE)),BARNABAS_OPERATOR=released); \
		$(UP) up --target $(TARGET)

NOTHING_IS_UP = $(if $(wildcard /var/lib/barnabas/[0-9]*),,$(filter local,$(TARGET)))
BUILD_AND_DOWN = $(MAKE) --no-print-directory musl || exit; $(UP) down --target $(TARGET)

# With TARGET=current, deletes the namespace kafka, every KafkaCluster in it and the operator's Helm
# release, even if `make up` did not create them. Any existing build can do this, and each running
# test cluster has a copy of the program that started it.
.PHONY: down
down: check-target ## Undo `make up` (TARGET=current: delete the operator and the namespace kafka)
	@for program in '$(UP_BINARY)' '$(CHECKED)/barnabas-e2e' \
		/var/lib/barnabas/*/programs/barnabas-e2e; do \
		test ! -x "$$program" || exec env $(IN_CHECKOUT) "$$program" down --target $(TARGET); \
	done; \
	$(if $(NOTHING_IS_UP),echo 'no test cluster is running',$(BUILD_AND_DOWN))

# GHCR=OWNER/REPOSITORY selects GitHub's registry, which accepts only lower case.
ifdef GHCR
REGISTRY := ghcr.io/$(shell echo '$(GHCR)' | tr A-Z a-z)
endif

.PHONY: release
release: musl ## Build and verify a release (REGISTRY=HOST/PATH; ARM64=0; MACOS=0; PGO=1; FILES_ONLY=1)
	@$(E2E) release $(if $(REGISTRY),--registry '$(REGISTRY)') \
		$(if $(filter 0,$(ARM64)),,--arm64) \
		$(if $(filter 0,$(MACOS)),,--macos) \
		$(if $(filter 1,$(PGO)),--pgo) \
		$(if $(FILES_ONLY),--files-only)

.PHONY: check-tag publish advisories
check-tag: ## Check that TAG=vVERSION matches the version of this checkout
	@hack/publish.sh check-tag

publish: ## Push the images and chart of `make release` (see hack/publish.sh --help)
	@hack/publish.sh push

advisories: ## Check dependencies against the RustSec advisory database
	@hack/advisories.sh $(ARGS)

.PHONY: docs
docs: ## Build the manual as a site with search, in target/site
	@hack/site/build.sh '$(CARGO_TARGET_DIR)/site'

.PHONY: test
# The other programs keep all cores busy while the harness compiles.
test: E2E_BINS = --bins
test: musl ## Run the CI gate: format, lints, tests, simulation, clients, core scenarios
	@$(E2E) test

.PHONY: qualify
qualify: musl ## Run the slower checks (SHARD=name: one shard; an unknown name lists them)
	@$(E2E) qualify $(SHARD)

# The test harness needs Linux.
HOST_CRATES = --workspace --locked \
	$(if $(filter Linux,$(shell uname)),,$(patsubst %,--exclude barnabas-%,bench e2e testkit xtask))

.PHONY: check
check: ## Run pre-commit checks with the host's toolchain: format, lints and fast tests
	$(CARGO) fmt --all --check
	$(KEEP_OWNER) $(CARGO) clippy $(HOST_CRATES) --all-targets -- -D warnings
	$(KEEP_OWNER) $(CARGO) test $(HOST_CRATES) --tests --no-fail-fast -- --quiet \
		$$(sed 's/^/--skip /' xtask/long-tests.txt)

.PHONY: clients
clients: musl ## Run the client compatibility matrix
	@$(E2E) test clients

.PHONY: scenarios
scenarios: musl ## Run all Kubernetes scenarios
	@$(E2E) test scenarios installation

.PHONY: upgrade
upgrade: musl ## Test upgrades under load; the first run builds release 0.5.0
	@$(E2E) upgrade

.PHONY: cluster
cluster: musl ## Run fault tests and Kafka's tools on three brokers
	@$(E2E) test faults tools

RELEASED = $(CARGO_TARGET_DIR)/$(MUSL)/release/barnabas-broker

.PHONY: e2e
e2e: musl ## Run any barnabas-e2e command: make e2e ARGS='test-cluster status'
	@$(E2E) $(ARGS)

.PHONY: suites
suites: musl ## Run the test suites of librdkafka and the rdkafka crate
	@$(E2E) test librdkafka rdkafka

.PHONY: faults
faults: musl ## Like `cluster`, with enough repetitions for percentiles; writes faults.json
	@$(E2E) test build
	@$(E2E) faults --broker $(RELEASED) --json $(CARGO_TARGET_DIR)/faults.json
	@$(E2E) tools --broker $(RELEASED)

.PHONY: soak
soak: ## Simulate clusters under faults until a seed fails or Ctrl-C (SEEDS=0..500: only these)
	@$(KEEP_OWNER) $(SOAK) --seeds $(or $(SEEDS),0.. --cycle) $(ARGS)

.PHONY: bugs
bugs: ## Check that the simulator finds every seeded bug, and record the seeds
	@$(KEEP_OWNER) $(SOAK) --bugs --seeds $(or $(SEEDS),0..1000) --seconds 20 \
		--memory broker/crates/testing/sim/found-by.json $(ARGS)

COVERAGE = $(CARGO_TARGET_DIR)/coverage

# One job: threads would race on the counters.
.PHONY: coverage
coverage: ## Measure the broker's line coverage under simulation (SEEDS=0..500)
	@rm -rf '$(COVERAGE)'
	@$(KEEP_OWNER) export RUSTC_WORKSPACE_WRAPPER='$(CURDIR)/.cargo/instrument.sh' \
		LLVM_PROFILE_FILE='$(COVERAGE)/simulation.profraw'; \
		$(SOAK) --seeds $(or $(SEEDS),0..500) --jobs 1 --keep-going $(ARGS)
	@.cargo/coverage-report.sh '$(SIMULATOR)' '$(COVERAGE)'

.PHONY: bench
bench: ## Benchmark against Apache Kafka (QUICK=1: smoke test; CASES='replay memory')
	@$(BENCH) $(CASES) $(if $(QUICK),--quick) $(ARGS)

.PHONY: bench-cluster
bench-cluster: ## Like `bench`, with three brokers and replication factor 3
	@$(BENCH) --cluster $(if $(QUICK),--quick) $(ARGS)

.PHONY: bench-tenants
bench-tenants: ## Benchmark noisy neighbours, metering and the cost of tenants
	@$(BENCH)-tenants $(ARGS)

.PHONY: bench-schemas
bench-schemas: musl ## Benchmark the Schema Registry and schema validation; writes schemas.json
	@$(E2E) bench-schemas --json $(CARGO_TARGET_DIR)/schemas.json
