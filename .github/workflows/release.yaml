name: Release
on:
  push:
    tags: ['v*']
permissions:
  contents: read
jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
    - uses: actions/checkout@v5
      with:
        persist-credentials: false
    - run: make check-tag
      env:
        TAG: ${{ github.ref_name }}
    - run: make advisories

  gate:
    needs: check
    uses: ./.github/workflows/gate.yaml

  build:
    needs: check
    runs-on: ubuntu-24.04
    timeout-minutes: 360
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
    # No cache: published binaries are built from the sources alone.
    - run: make release
      env:
        GHCR: ${{ github.repository }}
        CARGO_TARGET_DIR: /var/tmp/target
    - uses: actions/upload-artifact@v4
      with:
        name: release
        path: /var/tmp/target/dist
        if-no-files-found: error

  # A separate job, so that no build script of a dependency runs with write access.
  publish:
    needs: [gate, build]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: read
      packages: write
    steps:
    - uses: actions/checkout@v5
      with:
        persist-credentials: false
    - uses: actions/download-artifact@v5
      with:
        name: release
        path: ${{ runner.temp }}/dist
    - run: make publish
      env:
        CARGO_TARGET_DIR: ${{ runner.temp }}
        REGISTRY_USER: ${{ github.actor }}
        REGISTRY_PASSWORD: ${{ secrets.GITHUB_TOKEN }}
