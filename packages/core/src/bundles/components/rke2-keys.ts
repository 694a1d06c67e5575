/**
 * The keys of RKE2's config.yaml, from https://docs.rke2.io/reference/linux_agent_config and https://docs.rke2.io/reference/server_config.
 * RKE2 only warns of a key that it does not know, so a misspelt one is refused when the role bundle is built.
 */

const words = (text: string): readonly string[] => text.trim().split(/\s+/);

const staticPods = words("kube-apiserver kube-scheduler kube-controller-manager kube-proxy etcd cloud-controller-manager");

/** Servers take these too. */
export const rke2AgentKeys: ReadonlySet<string> = new Set([
  ...words(`
    debug node-name with-node-id node-label node-taint image-credential-provider-bin-dir image-credential-provider-config selinux
    lb-server-port protect-kernel-defaults default-runtime snapshotter private-registry disable-default-registry-endpoint node-ip
    node-external-ip resolv-conf kubelet-arg kube-proxy-arg control-plane-resource-requests control-plane-resource-limits
    control-plane-probe-configuration pause-image runtime-image cloud-provider-name cloud-provider-config profile audit-policy-file
    pod-security-admission-config-file kubelet-path nonroot-devices`),
  ...staticPods.flatMap((pod) => [`${pod}-extra-mount`, `${pod}-extra-env`, `${pod}-image`]),
]);

/** `write-kubeconfig-group` is newer than the reference page. */
export const rke2ServerKeys: ReadonlySet<string> = new Set([
  ...rke2AgentKeys,
  ...words(`
    bind-address advertise-address tls-san tls-san-security cluster-cidr service-cidr service-node-port-range cluster-dns cluster-domain
    egress-selector-mode servicelb-namespace cni write-kubeconfig-mode write-kubeconfig-group helm-job-image etcd-expose-metrics
    etcd-disable-snapshots etcd-snapshot-name etcd-snapshot-schedule-cron etcd-snapshot-retention etcd-snapshot-dir etcd-snapshot-compress
    etcd-s3 etcd-s3-endpoint etcd-s3-endpoint-ca etcd-s3-skip-ssl-verify etcd-s3-bucket etcd-s3-region etcd-s3-folder etcd-s3-insecure
    etcd-s3-timeout kube-apiserver-arg etcd-arg kube-controller-manager-arg kube-scheduler-arg kube-cloud-controller-manager-arg disable
    disable-scheduler disable-cloud-controller disable-kube-proxy enable-servicelb secrets-encryption-provider embedded-registry
    enable-pprof system-default-registry ingress-controller disable-etcd etcd-s3-config-secret`),
]);

const reserved = (keys: string, why: string) => words(keys).map((key) => [key, why] as const);

/** Keys of RKE2 that a role bundle must not set, each with the reason. */
export const rke2ReservedKeys: ReadonlyMap<string, string> = new Map([
  ...reserved("token token-file agent-token agent-token-file", "tokens are inputs of the launcher: --secret rke2-token=FILE"),
  ...reserved("server", "the server is an input of the launcher: --set rke2-server=URL"),
  ...reserved("etcd-s3-access-key etcd-s3-secret-key", "everybody who has the role bundle could read it"),
  ...reserved("cluster-reset cluster-reset-restore-path", "it would reset the cluster at every start"),
  ...reserved("config data-dir write-kubeconfig container-runtime-endpoint", "the launcher relies on RKE2's default"),
]);
