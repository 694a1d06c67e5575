# A base station: Docker with the gNB's image, access to the radio, and a kernel that keeps up with its samples.
schema_version: 2
bundle_version: "1.0"

debian:
  suites: [bookworm, bookworm-updates, bookworm-security]
  architectures: [amd64]

debs: [chrony, ethtool]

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
    net.core.rmem_max: 25000000
    net.core.wmem_max: 25000000

docker:
  users: [radio]
  daemon:
    log-driver: journald

images:
  list: [docker.io/aetherproject/ocudu:rel-0.7.0]

units: [chrony.service]

aether:
  mode: agent
