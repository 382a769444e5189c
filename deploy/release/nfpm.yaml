# The deb, rpm and apk packages. deploy/release/run fills in the variables.
name: trivet
arch: ${ARCH}
platform: linux
version: ${VERSION}
version_schema: semver
section: database
priority: optional
maintainer: The trivet authors <https://github.com/trivetdb/trivet>
description: |
  Highly available queue store that speaks the Redis protocol
  Three nodes replicate every write with Raft before they acknowledge it.
homepage: https://github.com/trivetdb/trivet
license: Apache-2.0
contents:
  - {src: "${TREE}/trivet", dst: /usr/bin/trivet, expand: true}
  - {src: "${TREE}/man/", dst: /usr/share/man/man1/, type: tree, expand: true}
  - {src: "${TREE}/completions/trivet.bash", dst: /usr/share/bash-completion/completions/trivet, expand: true}
  - {src: "${TREE}/completions/trivet.zsh", dst: /usr/share/zsh/vendor-completions/_trivet, expand: true, packager: deb}
  - {src: "${TREE}/completions/trivet.zsh", dst: /usr/share/zsh/site-functions/_trivet, expand: true, packager: rpm}
  - {src: "${TREE}/completions/trivet.zsh", dst: /usr/share/zsh/site-functions/_trivet, expand: true, packager: apk}
  - {src: "${TREE}/completions/trivet.fish", dst: /usr/share/fish/vendor_completions.d/trivet.fish, expand: true}
  - {src: LICENSE, dst: /usr/share/doc/trivet/copyright}
  - src: deploy/systemd/trivet.yaml
    dst: /etc/trivet/trivet.yaml
    type: config|noreplace
    file_info: {mode: 0640, group: trivet}
  - {src: deploy/systemd/trivet.service, dst: /usr/lib/systemd/system/trivet.service, packager: deb}
  - {src: deploy/systemd/trivet.service, dst: /usr/lib/systemd/system/trivet.service, packager: rpm}
  - {src: deploy/systemd/trivet-archive.service, dst: /usr/lib/systemd/system/trivet-archive.service, packager: deb}
  - {src: deploy/systemd/trivet-archive.service, dst: /usr/lib/systemd/system/trivet-archive.service, packager: rpm}
  - {src: deploy/release/scripts/trivet.openrc, dst: /etc/init.d/trivet, packager: apk, file_info: {mode: 0755}}
scripts:
  preinstall: deploy/release/scripts/preinstall.sh
  postinstall: deploy/release/scripts/postinstall.sh
  preremove: deploy/release/scripts/preremove.sh
  postremove: deploy/release/scripts/postremove.sh
overrides:
  apk:
    depends: [ca-certificates]
  deb:
    recommends: [ca-certificates]
  rpm:
    recommends: [ca-certificates]
rpm:
  buildhost: trivet
  group: Applications/Databases
  summary: Highly available queue store that speaks the Redis protocol
