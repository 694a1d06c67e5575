# A server of the mobile core: RKE2, Helm, and SD-Core's charts with their images. The cluster decides which server is the first.
schema_version: 2
bundle_version: "1.0"

debian:
  suites: [bookworm, bookworm-updates, bookworm-security]
  architectures: [amd64]

debs: [chrony, iptables]

os_tuning:
  modules: [sctp]
  sysctl:
    fs.inotify.max_user_instances: 1024
    fs.inotify.max_user_watches: 1048576

rke2:
  version: v1.35.3+rke2r3
  image_mode: core+variant
  # Multus gives the user plane its further interfaces.
  variants: [canal, multus]
  config:
    cni: [multus, canal]

helm:
  version: v3.21.0

helm_charts:
  - name: sdcore-helm-charts
    repo: https://github.com/omec-project/sdcore-helm-charts.git
    ref: v4.0.0

images:
  auto_extract: true
  exclude:
    # Its manifest is of a form that registries no longer serve.
    - quay.io/stackanetes/kubernetes-entrypoint:v0.3.1
    # Optional parts of the charts of Kafka and MongoDB. Their publisher has moved its images to bitnamilegacy.
    - docker.io/bitnami/*

aether:
  mode: agent
