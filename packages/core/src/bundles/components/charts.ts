/** The settings of the component `charts`. Its files are named TREE/PATH. */
import {
  absolutePath,
  anything,
  dictionary,
  line,
  list,
  optional,
  record,
  relativePath,
  text,
  whole,
  type TypeOf,
} from "../format/shape.ts";

/** Aether OnRamp's playbooks look for charts here. */
export const chartsFolder = "/var/lib/aether-ops/helm-charts";

export const chartTreeName = text(/^[A-Za-z0-9][\w.-]*$/, "a folder's name of letters, digits and . _ -", 100);

/** RKE2 writes it on servers only. */
export const rke2Kubeconfig = "/etc/rancher/rke2/rke2.yaml";

/** The keys of an entry of the spec's `helm_releases`, except for `values`. Helm allows 53 characters for a release's name. */
export const releaseKeys = {
  name: text(/^[a-z0-9](?:[a-z0-9-]*[a-z0-9])?$/, "a name of lower-case letters, digits and inner hyphens", 53),
  /** TREE, or TREE/FOLDER. */
  chart: relativePath,
  namespace: optional(text(/^[a-z0-9](?:[a-z0-9-]*[a-z0-9])?$/, "the name of a namespace", 63), "default"),
  /** Files of the host. They may hold secrets, which a bundle must not. */
  host_values: optional(list(absolutePath, { most: 8 }), []),
  timeout_seconds: optional(whole(1, 7_200), 600),
  kubeconfig: optional(absolutePath, rke2Kubeconfig),
};

const release = record({ ...releaseKeys, values: optional(dictionary(line, anything), {}) });
export type Release = TypeOf<typeof release>;

export const chartsSettings = record({
  trees: list(chartTreeName),
  /** The files that get the mode 0755. */
  executables: list(relativePath, { most: 20_000 }),
  /** In the order of their installation. */
  releases: optional(list(release, { most: 50 })),
});
