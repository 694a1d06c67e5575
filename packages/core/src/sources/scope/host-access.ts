/** What of a spec reaches a node, or takes what the cluster has only once. Only an operator of the whole cluster adds any of it. */
import { defaultPoolName } from "../../kernel/grammar.ts";
import { isRecord } from "../../kernel/json.ts";
import { anyEntry, placedKeys } from "../../workloads/spec/keys/places.ts";
import { portKey } from "../../workloads/spec/needs.ts";
import { extraCapabilities } from "../../workloads/spec/privileges.ts";
import type { Template, WorkloadSpec } from "../../workloads/spec/spec.ts";
import { storageKey } from "../../workloads/spec/storage.ts";

/** A tenant may use no more than it reserves. A scope's quota counts only reservations, because Compose services have higher limits. */
const harmlessKeys = ["cpu_limit", "memory_limit"];
const usualPriority = 50;

/** Each text tells its access from any other. A key that tenants may not use is here without being named, so a new one is refused. */
export function listHostAccess({ template }: WorkloadSpec): readonly string[] {
  const { kind, user, mounts, volumes, container = {}, vm } = template;
  const isProcess = kind === "process";
  const hasOwnNetwork = template.ownNetwork === true || template.internet === false;
  return [
    ...(isProcess ? [`a process outside a container${user === undefined ? "" : `, as ${user}`}`] : []),
    ...(isProcess && !hasOwnNetwork ? ["a node's network"] : []),
    ...mounts.flatMap(({ source, readOnly }) => withWriting(`the node's folder ${source}`, readOnly)),
    ...(container.devices ?? []).flatMap(({ source, readOnly }) => withWriting(`the device ${source}`, readOnly)),
    ...extraCapabilities(template).map((name) => `the capability ${name}`),
    ...Object.keys(container.sysctls ?? {}).map((name) => `the sysctl ${name}`),
    ...(Object.values(container.extraHosts ?? {}).includes("node") ? ["a host name for its node"] : []),
    ...volumes.flatMap((entry) => ((entry.location ?? entry.options) === undefined ? [] : `the storage ${storageKey(entry)}`)),
    ...(vm?.network === undefined ? [] : [`the network ${Object.values(vm.network).join(" ")}`]),
    ...listOperatorValues(template),
  ];
}

export function listClusterAccess({
  template,
  onDrain,
  priority,
  constraints,
  sharedWith = [],
  tenant,
}: WorkloadSpec): readonly string[] {
  return [
    ...template.ports.flatMap(({ host, protocol }) => (host === undefined ? [] : `the fixed port ${portKey(host, protocol)}`)),
    // These change how a whole node is fenced or drained.
    ...(template.stay === true ? ["stay"] : []),
    ...(template.whenCutOff === "run" ? ['when_cut_off = "run"'] : []),
    ...(onDrain === "migrate" ? ['on_drain = "migrate"'] : []),
    ...(priority > usualPriority ? [`the priority ${priority}`] : []),
    ...(constraints.pool === defaultPoolName ? [] : [`the pool ${constraints.pool}`]),
    ...(template.scrapesMetrics === true ? ["the metrics of all workloads"] : []),
    ...[tenant ?? [], sharedWith].flat().map((name) => `the tenant ${name}`),
  ];
}

/** Who may write may also read, so the reading is an access of its own. */
export const withWriting = (text: string, isReadOnly = false): readonly string[] =>
  isReadOnly ? [text] : [text, `writing to ${text}`];

/** The words of such a key, with its value. For a list of tables, the value is the whole entry. */
function listOperatorValues(template: Template): readonly string[] {
  const texts = placedKeys.flatMap((key) => {
    const { name, tenants, storedPath } = key;
    // Mounts have their own texts above, which leave the place in the container open.
    if (tenants?.kind !== "operatorsOnly" || harmlessKeys.includes(name) || storedPath[1] === "mounts") return [];
    const entryAt = storedPath.indexOf(anyEntry);
    const toValue = entryAt < 0 ? storedPath : storedPath.slice(0, entryAt);
    const value = readPath({ template }, toValue);
    if (value === undefined) return [];
    if (value === true) return tenants.refusedAs;
    const isUsedBy = (entry: unknown): boolean => entryAt < 0 || readPath(entry, storedPath.slice(entryAt + 1)) !== undefined;
    return [value]
      .flat()
      .filter(isUsedBy)
      .map((entry) => `${tenants.refusedAs} (${formatValue(entry)})`);
  });
  return [...new Set(texts)];
}

const readPath = (root: unknown, path: readonly string[]): unknown =>
  path.reduce((value, step) => (isRecord(value) ? value[step] : undefined), root);

const formatValue = (value: unknown): string =>
  isRecord(value)
    ? Object.entries(value)
        .map(([key, each]) => `${key} = ${JSON.stringify(each)}`)
        .toSorted()
        .join(", ")
    : JSON.stringify(value);
