/** The commands that the wide table does not run. A name stands for that command, and "NAME *" for all below it that no walk has. */

/** By the part of `npm run bench` that times their work. */
export const timedElsewhere: Readonly<Record<string, readonly string[]>> = {
  "waits-hosts": ["cluster bootstrap"],
  "waits-upgrade": ["cluster upgrade"],
  copy: ["workload cp"],
  bundles: ["bundle build", "bundle verify"],
  flip: ["site bond flip"],
  migration: ["workload migrate"],
  vmbackup: ["workload backup create"],
};

/** By the reason. Commas part the names of a line. */
export const untimed: Readonly<Record<string, readonly string[]>> = {
  "ends, rebuilds or changes the whole cluster that the other rows need": [
    "cluster destroy, cluster stop, cluster start, cluster scale, cluster protect, cluster rotate-secret",
    "node revoke, node shutdown, agent abandon, network count, network enforce, ingress open, ingress close",
  ],
  "mends a loss or a fault that this cluster does not have": [
    "cluster recover, cluster rebuild, cluster repair-time, node recover, node replace, node retry",
    "volume promote, volume choose, volume resync, secret reseal, workload recover, alert show, alert ack",
  ],
  "steers something that must be under way or waiting; it is one request": [
    "deploy promote, deploy rollback, deploy complete, app promote, app complete, app pause, app resume",
    "operation show, operation approve, operation pause, operation resume, operation cancel",
    "volume job cancel, git approve, app expire, agent token revoke, fleet owner remove",
  ],
  "needs hosts of their own, with root or ssh": [
    "cluster attach, cluster claim, cluster claim-code, cluster host *, agent join, agent status, agent leave",
    "node ssh, node bootstrap, node inventory, node check, node reboot, node pin, node unpin",
    "node known-hosts, node accept-host-key, bundle *, rollout *, network rotate-keys, workload network *",
  ],
  "needs hardware, or QEMU in its place": [
    "machine *, fence *, fleet enrollment *, fleet list, fleet show, fleet nix-library, image *, lab *",
    "node power, workload console, workload import, workload browse, workload backup *, workload snapshot *",
    "workload restore, workload template, workload clone, volume attach, volume detach",
  ],
  "needs containers, as of a Compose project or a database": [
    "database show, database password, import data, secret import, secret env",
  ],
  "needs another party: a cloud, a login provider, a secret store, DNS, a CA, a remote, a hub or Kubernetes": [
    "cloud *, login, operator logout, operator oidc *, operator trust *, secret store *, ingress tls *",
    "service feed *, backup push, backup trigger, backup recovery-file, cluster audit sink *, site *",
    "ingress route remove",
  ],
  "needs a signing key, or a policy that would change the other rows": ["cluster signer *, cluster signature *, app autoscale"],
  "runs until it is interrupted; the tools of mcp have rows of their own": ["forward, mcp"],
};
