# One host for a lab: management, mobile core and base station.
schema_version: 2
bundle_version: "1.0"

debian:
  suites: [bookworm, bookworm-updates, bookworm-security]
  architectures: [amd64]

debs: [chrony, curl, ethtool, iptables, jq]

service_account:
  - {name: radio, groups: [plugdev]}

udev:
  rules:
    # USRP radios on USB.
    60-radio.rules: |
      SUBSYSTEM=="usb", ATTR{idVendor}=="2500", GROUP="plugdev", MODE="0660"

os_tuning:
  modules: [sctp]
  sysctl:
    fs.inotify.max_user_instances: 1024
    fs.inotify.max_user_watches: 1048576
    net.core.rmem_max: 25000000
    net.core.wmem_max: 25000000

docker:
  users: [radio]

rke2:
  version: v1.35.3+rke2r3
  mode: first-server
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
  extra: [docker.io/aetherproject/ocudu:rel-0.7.0]
  exclude:
    # Its manifest is of a form that registries no longer serve.
    - quay.io/stackanetes/kubernetes-entrypoint:v0.3.1
    # Optional parts of the charts of Kafka and MongoDB. Their publisher has moved its images to bitnamilegacy.
    - docker.io/bitnami/*

aether:
  mode: management
