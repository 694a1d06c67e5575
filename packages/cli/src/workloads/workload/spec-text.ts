/** A spec in words. */
import { durationText } from "@aether/core/internal/config/backup-settings";
import { isDeepStrictEqual } from "node:util";
import type { Amounts } from "@aether/core/internal/workloads/bid/protocol";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import type { Template, WorkloadSpec } from "@aether/core/internal/workloads/spec/spec";
import { limitsText } from "../../base/nodes/profile.ts";
import { printable } from "../../base/terminal/printable.ts";
import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import { describeLimits } from "@aether/core/internal/workloads/spec/limits";
import { listHostAccess } from "@aether/core/internal/workloads/spec/privileges";
import { unlessOnlyTagIsMissing, withImageTag } from "@aether/core/internal/workloads/spec/image-tag";
import { listUlimits } from "@aether/core/internal/workloads/spec/ulimits";
import { unlessOnlyVolumesAreRequired } from "@aether/core/internal/workloads/spec/required-volumes";

type Facts = Readonly<Record<string, string | undefined>>;

/** An empty value has no line. */
export const factLines = (facts: Facts): string =>
  Object.entries(facts)
    .map(([key, value = ""]) => (value === "" ? "" : `${key.padEnd(11)}${printable(value)}\n`))
    .join("");

export const resourcesText = ({ diskBytes, ...others }: Amounts): string =>
  limitsText({ ...others, ...(diskBytes > 0 && { diskBytes }) });

const pairs = (labels: WorkloadSpec["labels"], sign = "="): string[] => Object.entries(labels).map((pair) => pair.join(sign));
const fileText = (file: Template["image"], tag?: string): string | undefined =>
  file && ("reference" in file ? withImageTag(file.reference, tag) : `${file.name} (${file.digest.slice(0, 19)})`);

/** Those that a machine does not have by default. */
const devicesText = ({ firmware, secureBoot, tpm, diskBus, nicModel, display, cpuModel }: NonNullable<Template["vm"]>): string =>
  [
    firmware && "UEFI",
    secureBoot && "Secure Boot",
    tpm && "TPM",
    diskBus?.toUpperCase(),
    nicModel,
    display && "display",
    cpuModel && `CPU ${cpuModel}`,
  ]
    .filter((word) => word !== undefined)
    .join(", ");

function containerText(container: NonNullable<Template["container"]>): string {
  const {
    workingDir,
    readOnlyRoot,
    dropCapabilities = [],
    capabilities = [],
    sysctls = {},
    devices = [],
    tmpfs = [],
  } = container;
  return [
    workingDir === undefined ? [] : `in ${workingDir}`,
    readOnlyRoot ? "read-only" : [],
    container.noNewPrivileges ? "no new privileges" : [],
    listHostAccess({ container }),
    dropCapabilities.map((name) => `without ${name}`),
    capabilities.map((name) => `with ${name}`),
    pairs(sysctls),
    devices.map(({ source }) => `device ${source}`),
    (container.cdiDevices ?? []).map((name) => `device ${name}`),
    (container.groups ?? []).map((name) => `group ${name}`),
    listUlimits({ container }).map(({ name, soft, hard }) => `ulimit ${name}=${soft}:${hard}`),
    container.networkOf === undefined ? [] : `in the network of ${container.networkOf}`,
    tmpfs.map(({ path }) => `tmpfs ${path}`),
    (container.peerNames ?? []).map((name) => `also named ${name}`),
  ]
    .flat()
    .join(", ");
}

export const commandText = (words: readonly string[]): string =>
  words.map((word) => (/^[\w@%+=:,./-]+$/.test(word) ? word : quoted(word))).join(" ");

export function specFacts(spec: WorkloadSpec): Facts {
  const { type, schedule, tenant, labels, priority, spread, constraints, template } = spec;
  const placing = [
    `pool ${constraints.pool}`,
    constraints.classes.length === 0 ? [] : `class ${constraints.classes.join(" or ")}`,
    constraints.nodes.length === 0 ? [] : `node ${constraints.nodes.join(" or ")}`,
    template.processors === undefined ? [] : `on ${template.processors.join(" or ")}`,
    pairs(constraints.labels),
    pairs(constraints.notLabels, "!="),
    spread === undefined ? [] : `spread ${spread.strict ? "strictly " : ""}by ${spread.by}`,
    `priority ${priority}`,
  ];
  return {
    type: [type, template.kind, template.vm?.engine ?? [], template.singleton ? "singleton" : [], template.stay ? "stays" : []]
      .flat()
      .join(", "),
    schedule: schedule && `${schedule.cron} (${schedule.timeZone})`,
    timeout: template.timeoutMs === undefined ? undefined : durationText(template.timeoutMs),
    image: fileText(template.image, spec.imageTag),
    cdrom: fileText(template.vm?.cdrom),
    devices: template.vm && devicesText(template.vm),
    artifact: template.unpack ? `${fileText(template.artifact)}, unpacked` : fileText(template.artifact),
    init: template.init && commandText(template.init.command),
    command: commandText(template.command),
    args: commandText(template.container?.args ?? []),
    user: template.user,
    metadata: template.cloudMetadata && "reaches the cloud's metadata service",
    container: template.container && containerText(template.container),
    resources: [resourcesText(template.resources), ...describeLimits(template, bytesText)].join(", "),
    placing: placing.flat().join(", "),
    tenant,
    labels: pairs(labels).join(", "),
  };
}

const fieldsOf = ({ template, ...others }: WorkloadSpec): Record<string, unknown> => ({ ...others, ...template });

export function changedFields(before: WorkloadSpec, after: WorkloadSpec): readonly string[] {
  const old = fieldsOf(before);
  const now = fieldsOf(unlessOnlyTagIsMissing(unlessOnlyVolumesAreRequired(after, [before.template]), before));
  return Object.keys({ ...old, ...now }).filter((field) => !isDeepStrictEqual(old[field], now[field]));
}
