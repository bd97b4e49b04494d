name: Set up the test tools
description: Installs the languages and micromamba. The tests install everything else themselves.
runs:
  using: composite
  steps:
  - uses: actions/setup-go@v6
    with:
      go-version: '1.27'
      cache: false
  - uses: actions/setup-node@v5
    with:
      node-version: 26
      package-manager-cache: false
  - uses: actions/setup-java@v5
    with:
      distribution: temurin
      java-version: 25
  - uses: stCarolas/setup-maven@v5
    with:
      maven-version: 3.10.3
  - uses: actions/setup-python@v6
    with:
      python-version-file: .python-version
  - uses: mamba-org/setup-micromamba@v2
    with:
      micromamba-binary-path: /usr/local/bin/micromamba
      init-shell: none
