/** From an object's spec to a workload's, by the reader of workload files: so it has the same defaults and the same checks. */
import { canonicalJson } from "@aether/core/internal/kernel/canonical-json";
import { isRecord } from "@aether/core/internal/kernel/json";
import { labelsMax } from "@aether/core/internal/kernel/labels";
import { keptRunningLabel } from "@aether/core/internal/sources/ownership/kept-running";
import { dependsOnCluster, withMachineDefaults } from "@aether/core/internal/workloads/file/machine-disks";
import { readWorkloadTree, type ParsedWorkload } from "@aether/core/internal/workloads/file/parse";
import { sectionsByName } from "@aether/core/internal/workloads/file/schema";
import { toSpec, type Pinned } from "@aether/core/internal/workloads/file/to-spec";
import type { WorkloadSpec } from "@aether/core/internal/workloads/spec/spec";
import type { Aether } from "../aether/client.ts";
import { camelCase, snakeCase } from "../kinds/schema.ts";
import type { DeploymentSpec } from "../kinds/virtual-deployment.ts";
import { Interruption, stalled } from "../reconcile/outcome.ts";
import { digestOf, labelKeys, type Marks } from "./marks.ts";

/** Of all that goes into the workload. While the workload bears it nothing is applied, so no new release of the operator restarts a machine. */
export const specDigest = ({ desiredState: _state, deletionPolicy: _policy, ...spec }: DeploymentSpec): string =>
  digestOf(canonicalJson(spec));

/**
 * `before`: the workload's present spec. `existing`: also that of a removed one, whose disks keep their drivers.
 * Throws an {@link Interruption} for a spec with faults.
 */
export async function buildSpec(
  aether: Aether,
  spec: DeploymentSpec,
  marks: Marks,
  before: WorkloadSpec | undefined,
  existing = before,
): Promise<WorkloadSpec> {
  const { file: written, sources } = parseSpec(spec, marks);
  const featureLevel = dependsOnCluster(written) ? (await aether.cluster.level()).featureLevel : 0;
  const file = withMachineDefaults(written, { featureLevel, existing });
  const { tenant } = aether.access();
  const named = digestOf(canonicalJson(sources));
  const pin = async ({ key, text }: (typeof sources)[number]) => {
    // NAME@TENANT is what the cluster's operators call it, and what they have uploaded.
    const { digest, file: name } = await aether.readArtifact(text.replace(/@([^:]+)/, (all, of) => (of === tenant ? "" : all)));
    return [key, { digest, name }] as const;
  };
  // A name keeps its content while the spec keeps its names: scaling must not restart machines on an image that was uploaded since.
  const pinned =
    before?.labels[labelKeys.sources] === named ? pinnedIn(before) : Object.fromEntries(await Promise.all(sources.map(pin)));
  const digests = { [labelKeys.spec]: specDigest(spec), [labelKeys.sources]: named };
  const labels = withMarks({ ...file.labels, ...digests }, spec, marks);
  return { ...toSpec(file, pinned as Pinned), labels, ...(tenant !== undefined && { tenant }) };
}

/** The members refuse a person's stop while the workload has the label of `desiredState: Running`. */
export function withMarks(
  labels: WorkloadSpec["labels"],
  { desiredState }: DeploymentSpec,
  marks: Marks,
): WorkloadSpec["labels"] {
  const { [keptRunningLabel]: _keeper, ...others } = { ...labels, ...marks.labels };
  const hasRoom = Object.keys(others).length < labelsMax;
  return desiredState === "Running" && hasRoom ? { ...others, [keptRunningLabel]: marks.person } : others;
}

const pinnedIn = ({ template: { image, vm, volumes } }: WorkloadSpec): object => ({
  image,
  kernel: vm?.kernel,
  initrd: vm?.initrd,
  cdrom: vm?.cdrom,
  ...Object.fromEntries(volumes.map((volume, at) => [`volumes.${at}.image`, volume.image])),
  ...Object.fromEntries(volumes.map((volume, at) => [`volumes.${at}.seed`, volume.seed])),
});

/** The operator's files and variables are not the user's. */
const nothingAround = { env: {}, isFile: () => false, readText: () => ({ cause: "an object has no files beside it" }) };

export function parseSpec(spec: DeploymentSpec, { name, userData }: Pick<Marks, "name" | "userData">): ParsedWorkload {
  const { desiredState: _state, deletionPolicy: _policy, cloudInit, ...keys } = spec;
  const { userDataSecretRef: ref, ...seed } = cloudInit ?? {};
  if (ref !== undefined && seed.userData !== undefined)
    throw invalid(["spec.cloudInit: give userData or userDataSecretRef, not both"]);
  // cloud-init acts on user data only at the first boot, so a restart for a new value would be in vain.
  const fromSecret = ref && { onSecretChange: "none", ...keys, cloudInit: { ...seed, userData: `\${secrets:${userData}}` } };
  const tree = withFileKeys({ ...keys, ...(cloudInit && { cloudInit }), ...fromSecret, kind: "vm" });
  const { workload, faults } = readWorkloadTree(tree, nothingAround, name);
  const paths = workload.sources.filter(({ from }) => from !== "artifact");
  if (paths.length > 0)
    throw invalid(
      paths.map(({ key, text }) => `spec.${key}: ${text} is no name of an artifact; see: aether artifact upload --help`),
    );
  if (faults.length > 0)
    throw invalid(faults.map(({ path, message, hint }) => `${formatPath(path)}: ${message}; ${asYaml(hint)}`));
  return workload;
}

const invalid = (faults: readonly string[]): Interruption =>
  new Interruption(stalled("InvalidSpec", faults.slice(0, 5).join(". ")));

/** The hints are written for files, and an object names artifacts. */
const asYaml = (hint: string): string =>
  hint.replace('"./FILE"', "ARTIFACT").replaceAll(/\b([a-z_]+) = /g, (_all, key: string) => `${camelCase(key)}: `);

const formatPath = (path: readonly (string | number)[]): string =>
  `spec${path.map((part) => (typeof part === "number" ? `[${part}]` : `.${camelCase(part)}`)).join("")}`;

/** Only the top and the sections have keys of ours. Those of `environment` or `labels` are the user's, and stay as they are. */
function withFileKeys(table: object, isTop = true): Record<string, unknown> {
  const ofSection = (value: unknown): unknown => {
    if (Array.isArray(value)) return value.map(ofSection);
    return isRecord(value) ? withFileKeys(value, false) : value;
  };
  return Object.fromEntries(
    Object.entries(table).map(([key, value]) => [
      snakeCase(key),
      isTop && sectionsByName.has(snakeCase(key)) ? ofSection(value) : value,
    ]),
  );
}
