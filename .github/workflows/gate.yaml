name: Gate
on:
  pull_request:
  push:
    branches: [main]
  workflow_call:
permissions:
  contents: read
concurrency:
  group: gate-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}
jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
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
    - uses: ./.github/actions/setup
    - uses: ./.github/actions/cache
      with:
        save: ${{ github.ref == 'refs/heads/main' }}
    - run: make test
