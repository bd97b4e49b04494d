name: Qualification
on:
  schedule:
  - cron: 17 2 * * *
  workflow_dispatch:
permissions:
  contents: read
jobs:
  qualify:
    strategy:
      fail-fast: false
      matrix:
        # A test compares this list with xtask/src/ci/plan.rs.
        shard:
        - simulation
        - ecosystem
        - schemas
        - tiered-storage
        - kubernetes
        - day-2
        - availability
        - connect
        - links
        - replacement
        - lifetime
        - console
        - adoption
        - gitops
        - installation
        - kind
        - docker-kind
        - docker-compose
        - upgrade
        - performance
        - power-loss
        - damage
        - counts
        - suites
        - rdkafka
        - workspace
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    # The tests need root and Debian 12 packages, and start containers of their own.
    container:
      image: rust:1.100.1-bookworm
      # With cgroup v2, the container's own cgroup has processes and cannot delegate controllers.
      options: --privileged --init --cgroupns=host
      volumes:
      # Nested overlay mounts need a backing file system that is not an overlay.
      - /tmp
      - /var/tmp
      # The test cluster needs br_netfilter, which the runner does not load.
      - /lib/modules:/lib/modules:ro
      env:
        # The checkout belongs to the runner user.
        GIT_CONFIG_COUNT: 1
        GIT_CONFIG_KEY_0: safe.directory
        GIT_CONFIG_VALUE_0: "*"
    steps:
    - uses: actions/checkout@v5
      with:
        persist-credentials: false
        # The upgrade tests build earlier releases from the history.
        fetch-depth: 0
    - uses: ./.github/actions/setup
    - uses: ./.github/actions/cache
    - run: make qualify
      env:
        SHARD: ${{ matrix.shard }}
