# The first host of a site. It starts a cluster of one, waits to be claimed, and hands the other roles to their hosts.
schema_version: 2
bundle_version: "1.0"

debian:
  suites: [bookworm, bookworm-updates, bookworm-security]
  architectures: [amd64]

debs: [chrony, curl, jq]

units: [chrony.service]

aether:
  mode: management

depot:
  bundles: [sdcore.yaml, gnb.yaml]
