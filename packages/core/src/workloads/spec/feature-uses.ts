/**
 * Which features a spec uses (docs/internals/cluster/features.md). A key names its feature where it is declared. This file adds what the
 * key table cannot say: the values and combinations that later releases gave to older keys, and the fields that no file sets.
 */
import { isAgentFeature, type Feature, type FeatureUse } from "../../kernel/features.ts";
import { listNames, listOnlyAwaited } from "./bindings.ts";
import { isSet, placedKeys } from "./keys/places.ts";
import { featureUseOrder } from "./keys/released-order.ts";
import { leasedStopGraceMs, needsLease } from "./lease.ts";
import { privatePortsOf } from "./private-ports.ts";
import { isExtendedSchedule } from "./schedule.ts";
import { isUsualSignal } from "./signals.ts";
import type { Template, WorkloadSpec } from "./spec.ts";
import { hasManyVolumes, mountsApplicationVolume, plainVolumesMax } from "./storage.ts";
import { hasVolumeSettings } from "./volume-rules.ts";

/** What every member must know, because an older one would drop it without a word. */
export const listFeatureUses = (spec: WorkloadSpec): readonly FeatureUse[] =>
  inReleasedOrder([...usesOfKeys(spec), ...usesOfTemplate(spec.template), ...usesOutsideTemplate(spec)]);

/** A template never changes, and each announcement and auction of its workload would walk the whole key table again. */
const agentUses = new WeakMap<Template, readonly FeatureUse[]>();

/** What an agent must know to run the template. */
export function listAgentUses(template: Template): readonly FeatureUse[] {
  const uses = agentUses.get(template) ?? findAgentUses(template);
  agentUses.set(template, uses);
  return uses;
}

function findAgentUses(template: Template): readonly FeatureUse[] {
  const uses = [...usesOfKeys({ template }), ...usesOfTemplate(template)].filter(({ feature }) => isAgentFeature(feature));
  // An older agent can run a port with `private = false`, so that key counts only where a port has to be filtered.
  return inReleasedOrder(uses.filter(({ feature }) => feature !== "privatePorts" || privatePortsOf(template, false).length > 0));
}

const onePeer = /(?<!\$)\$\{(?:services:[\w/-]+\.)?peers\.\d{1,2}:[^{}$]{0,200}<(?:name|number|address)>/;

const use = (feature: Feature, name: string): FeatureUse => ({ feature, name });

function* usesOfKeys(spec: Pick<WorkloadSpec, "template">): Iterable<FeatureUse> {
  for (const key of placedKeys) if (key.feature !== undefined && isSet(key, spec)) yield use(key.feature, key.name);
}

function* usesOfTemplate(template: Template): Iterable<FeatureUse> {
  const { references, environment, checkRoute, stop, vm, image } = template;
  if (references !== undefined) yield use("instanceReferences", "${ports:…}, ${volumes:…}, ${instance:…} or ${services:…}");
  if (template.commandSecrets !== undefined) yield use("commandSecrets", "a secret in a command");
  if (Object.keys(environment).some((name) => /[.-]/.test(name)))
    yield use("variableNames", "a variable with . or - in its name");
  // The cluster sets this field by itself, so an older agent may still run the release. That agent checks as before.
  if (checkRoute !== undefined) yield use("routeChecks", "checkRoute");
  if (template.valuesOfRelease !== undefined) yield use("projectValues", "valuesOfRelease");
  if (template.hasOwnLiterals !== undefined) yield use("ownLiterals", "hasOwnLiterals");
  for (const name of listScopedNames(template)) yield use("scopedNames", name);
  for (const name of listPeerReferences(template)) yield use("peers", name);
  if (references !== undefined && onePeer.test(JSON.stringify(template))) yield use("singlePeers", "a reference to one peer");

  if (stop.signal !== undefined && !isUsualSignal(stop.signal)) yield use("stopOptions", `the stop signal ${stop.signal}`);
  if (stop.overridesImage !== undefined) yield use("imageSignalOverride", "SIGTERM in place of the image's signal");
  if (needsLease(template) && stop.graceMs > leasedStopGraceMs) yield use("stopOptions", "a singleton's grace above 8s");

  if (vm !== undefined && (image ?? vm.initrd ?? vm.cdrom) === undefined) yield use("vmHardware", "a machine without an image");
  if (vm?.diskBus === "scsi") yield use("vmOptions", 'disk_bus = "scsi"');
  yield* usesOfVolumes(template);
}

function* usesOfVolumes(template: Template): Iterable<FeatureUse> {
  const { volumes } = template;
  const replicated = volumes.filter(({ replication }) => replication !== undefined);
  if (hasVolumeSettings(template)) yield use("volumeSettings", "these settings of volumes");
  if (replicated.some(({ driver }) => driver === "qcow2" || driver === "lvm"))
    yield use("blockReplication", "replicate_every on qcow2 or lvm");
  if (volumes.some(({ driver }) => driver === "drbd")) yield use("drbd", 'driver = "drbd"');
  if (volumes.some(({ path }) => path === "")) yield use("instanceReferences", "a volume without a path");
  if (hasManyVolumes(template)) yield use("manyVolumes", `more than ${plainVolumesMax} volumes`);
  if (replicated.length > 1) yield use("volumeSets", "several replicated volumes");
  if (mountsApplicationVolume(template)) yield use("applicationVolumes", "a volume of the application");
}

function* usesOutsideTemplate(spec: WorkloadSpec): Iterable<FeatureUse> {
  const { schedule, backup } = spec;
  if ([schedule, backup?.schedule, backup?.snapshotSchedule].some(isExtendedSchedule))
    yield use("extendedSchedules", "a schedule with L, W, # or @every");
  // Files of earlier releases have this key, so the command leaves `limitsRollouts` out in a cluster where no rollout runs.
  if (spec.limitsRollouts !== undefined) yield use("rollouts", "a daemon's max_unavailable for rollouts");
  if (spec.imageTag !== undefined) yield use("imageTags", "the tag of an image");
  if (spec.service !== undefined) yield use("applications", "[[services]]");
  if (spec.service !== undefined && spec.type === "daemon") yield use("perNodeServices", "per_node");
  if (spec.application !== undefined) yield use("applicationJobs", "[[jobs]]");
  if ((backup?.volumes?.length ?? 0) > plainVolumesMax)
    yield use("manyVolumes", `more than ${plainVolumesMax} volumes in [backup]`);
  if (spec.shortName !== undefined) yield use("scopedNames", "a job with a name that is used elsewhere");
  if (backup?.isUnscheduled === true) yield use("oneBackupPolicy", 'schedule = "none" in [backup]');
  if (Object.values(backup?.keep ?? {}).includes(0)) yield use("oneBackupPolicy", "a keep_ rule of 0");
  // The command leaves these two out in a cluster that cannot store them.
  if ((backup?.overrides ?? backup?.inheritsRetention) !== undefined) yield use("oneBackupPolicy", "a merged [backup]");
}

function inReleasedOrder(uses: readonly FeatureUse[]): readonly FeatureUse[] {
  const rankOf = ({ name }: FeatureUse): number =>
    featureUseOrder.includes(name) ? featureUseOrder.indexOf(name) : featureUseOrder.length;
  return uses.toSorted((a, b) => rankOf(a) - rankOf(b));
}

/** The template's ways to name a service that an older agent would get wrong. */
export function listScopedNames(template: Template): readonly string[] {
  const fullName = listNames(template).find(({ name }) => /[/.]/.test(name))?.name;
  const bound = fullName ?? template.bindings?.[0]?.written;
  const alias = findReferencedAlias(template);
  return [
    ...(bound === undefined ? [] : [`the name ${bound}`]),
    ...listOnlyAwaited(template).map((name) => `wait_for of ${name} without uses`),
    ...(alias === undefined ? [] : [`\${services:${alias}} for one of host_aliases`]),
  ];
}

/** The other new references need `[peers]`, which has the feature itself. */
function listPeerReferences(template: Template): readonly string[] {
  if (template.references === undefined) return [];
  const found = /(?<!\$)\$\{(instance:(?:name|number)(?=\})|services:[\w/-]+\.peers(?=:))/.exec(JSON.stringify(template))?.[1];
  return found === undefined ? [] : [`\${${found}}`];
}

function findReferencedAlias(template: Template): string | undefined {
  const { references, hostAliases, uses = [] } = template;
  if (references === undefined || hostAliases === undefined) return undefined;
  const referenced = Array.from(JSON.stringify(template).matchAll(/(?<!\$)\$\{services:([\w-]+)[.}]/g), ([, name = ""]) => name);
  return referenced.find((name) => Object.hasOwn(hostAliases, name) && !uses.includes(name));
}
