apiVersion: v2
name: aether
description: Aether's machines and disks as objects of Kubernetes
type: application
# `npm run package` writes the release's version in place of both.
version: 0.0.0
appVersion: 0.0.0
kubeVersion: ">=1.29.0-0"
