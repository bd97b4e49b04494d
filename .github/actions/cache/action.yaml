name: Cache dependencies
description: Restores the compiled dependencies and downloaded test tools of the gate.
inputs:
  save:
    description: >-
      Whether to update the cache. One entry serves all jobs, because an entry for each shard would
      exceed a repository's quota.
    default: 'false'
runs:
  using: composite
  steps:
  # Also disables incremental builds.
  - uses: Swatinem/rust-cache@v2
    with:
      shared-key: gate-${{ hashFiles('.cargo/*.toml', 'e2e/clients/*/pom.xml', '**/requirements.txt') }}
      cache-directories: ~/.cache/barnabas
      save-if: ${{ inputs.save }}
