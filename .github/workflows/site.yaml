# Needs "GitHub Actions" as the source in the repository's Pages settings.
name: Site
on:
  workflow_dispatch:
permissions:
  contents: read
concurrency:
  group: site
jobs:
  site:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
    - uses: actions/checkout@v5
      with:
        persist-credentials: false
    - run: make docs
    - uses: actions/upload-pages-artifact@v4
      with:
        path: target/site

  # A separate job, so that the site's tools do not run with write access.
  publish:
    needs: site
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deployment.outputs.page_url }}
    steps:
    - id: deployment
      uses: actions/deploy-pages@v4
