# `make docs` builds this site. Its navigation comes from the index pages: see hooks.py.
site_name: Barnabas
site_description: Apache Kafka for Kubernetes without the JVM
docs_dir: ../../docs
use_directory_urls: false
hooks: [hooks.py]
extra_css: [assets/style.css]
extra:
  generator: false
theme:
  name: material
  font: false
  logo: assets/icon.svg
  favicon: assets/icon.svg
  features:
  - content.code.copy
  - navigation.footer
  - navigation.prune
  - navigation.tabs
  - search.highlight
  palette:
  - media: '(prefers-color-scheme: light)'
    scheme: default
    primary: black
    accent: indigo
    toggle: {icon: material/weather-night, name: Use the dark theme}
  - media: '(prefers-color-scheme: dark)'
    scheme: slate
    primary: black
    accent: indigo
    toggle: {icon: material/weather-sunny, name: Use the light theme}
plugins:
- search:
    # Also finds the parts of names such as log.retention.ms.
    separator: '[\s\-,:!=\[\]()"`/]+|\.(?!\d)'
validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn
markdown_extensions:
- md_in_html
- sane_lists
- pymdownx.escapeall
- pymdownx.highlight
- pymdownx.superfences:
    custom_fences:
    - name: mermaid
      class: mermaid
      format: !!python/name:pymdownx.superfences.fence_code_format
- toc:
    permalink: true
    toc_depth: 3
    # The same anchors as on GitHub.
    slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}}
