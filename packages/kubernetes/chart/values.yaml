image:
  # Where you have pushed aether-kubernetes-VERSION-ARCH.oci.tar. No public registry has it.
  repository: localhost/aether-kubernetes
  # Default: the chart's version.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

operator:
  enabled: true
  # One works, and the others wait for its Lease.
  replicas: 1
  # Only this namespace is served, and the operator gets rights only there. Default: all.
  namespace: ""
  # Serves AetherCluster and AetherMachine. The operator may then read any Secret of the served namespaces, for the bootstrap data.
  clusterApi: false
  resources:
    requests: { cpu: 50m, memory: 128Mi }
    limits: { memory: 512Mi }
  nodeSelector: {}
  tolerations: []
