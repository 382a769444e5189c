# The site is made from the documents where they are, so that their links work on GitHub,
# too: docs/site/build. Only what `nav` names gets a page.
site_name: trivet
site_description: A highly available queue store that speaks the Redis protocol
site_url: https://trivetdb.github.io/trivet/
repo_url: https://github.com/trivetdb/trivet
edit_uri: edit/main/
docs_dir: ../..
exclude_docs: |
  *
  !*/
  !*.md
  !docs/**/*.svg
  !docs/**/*.png
  !docs/*.py
  !assets/**
not_in_nav: ""
strict: true
validation:
  nav: {omitted_files: warn, not_found: warn, absolute_links: warn}
  links: {not_found: warn, anchors: warn, absolute_links: warn, unrecognized_links: warn}
hooks: [hooks.py]
theme:
  name: material
  font: false
  icon: {logo: material/table-column, repo: fontawesome/brands/github}
  features: [navigation.tabs, navigation.indexes, navigation.top, navigation.footer, search.suggest, search.highlight, content.code.copy, toc.follow]
  palette:
    - {media: "(prefers-color-scheme: light)", scheme: default, primary: teal, toggle: {icon: material/weather-night, name: Dark}}
    - {media: "(prefers-color-scheme: dark)", scheme: slate, primary: teal, toggle: {icon: material/weather-sunny, name: Light}}
plugins: [search]
markdown_extensions:
  - tables
  - attr_list
  - toc:
      permalink: true
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}}
  - pymdownx.highlight
  - pymdownx.superfences
nav:
  - Start:
      - README.md
      - docs/how-it-works.md
      - docs/install.md
      - docs/kubernetes-start.md
      - docs/import.md
  - Applications:
      - docs/clients.md
      - docs/recipes.md
      - docs/jobs.md
      - docs/leases.md
  - Evaluate:
      - docs/reliability.md
      - docs/performance.md
      - docs/library-results.md
      - docs/sizing.md
      - docs/versions.md
  - Operate:
      - docs/operating.md
      - docs/troubleshooting.md
      - docs/upgrading.md
      - docs/backup.md
      - docs/standby.md
      - docs/security.md
      - docs/teams.md
      - docs/console.md
      - docs/queues.md
      - docs/metrics.md
      - docs/alerts.md
  - Kubernetes:
      - docs/kubernetes.md
      - docs/kubernetes-gitops.md
      - docs/kubernetes-keda.md
      - Chart values: helm/trivet/README.md
  - Reference:
      - docs/commands.md
      - docs/cli.md
      - docs/cli-reference.md
      - docs/config.md
      - docs/errors.md
      - docs/limits.md
      - docs/levels.md
      - CHANGELOG.md
      - SECURITY.md
  - Internals:
      - ARCHITECTURE.md
      - CONTRIBUTING.md
      - docs/testing.md
      - test/bench/README.md
      - docs/releasing.md
      - "**/DESIGN.md"
