/** From a stored spec back to a workload file: the inverse of to-spec.ts. */
import { withoutDefaults, withoutUndefined } from "../../config/toml/defaults.ts";
import { isTable, type Table } from "../../config/toml/file.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { loadBackupKeys } from "../spec/backup-keys.ts";
import { firmwareVolumes } from "../spec/firmware.ts";
import { takesImageSignal } from "../spec/image-signal.ts";
import { withImageTag } from "../spec/image-tag.ts";
import { containerKeys, containerSections } from "../spec/keys/container.ts";
import { loadKeys } from "../spec/keys/convert.ts";
import type { Declarations, WorkloadSection } from "../spec/keys/declaration.ts";
import { machineKeys } from "../spec/keys/machine.ts";
import { exportOrder, inOrder } from "../spec/keys/released-order.ts";
import { rootKeys } from "../spec/keys/table.ts";
import { referenceForm } from "../spec/references.ts";
import { requiresVolumesByDefault } from "../spec/required-volumes.ts";
import type { Template, WorkloadSpec } from "../spec/spec.ts";
import { sections, sectionsByName, topKeys, type Key, type Keys, type WorkloadFile } from "./schema.ts";
import { toSpec, type Pinned } from "./to-spec.ts";

type Artifact = NonNullable<Template["artifact"]>;

export interface WriteOptions {
  /** What a file writes to name this artifact. */
  readonly nameOf: (artifact: Artifact) => string;
  /** Also writes the keys that have their default. */
  readonly withDefaults?: boolean;
  /** The file must give the same spec in a new cluster, where a container gets `require_volumes` unless its file opts out. */
  readonly isExport?: boolean;
}

/** The keys of a process whose file says nothing. */
let usualKeys: Table | undefined;

/** Without `name`. Keys that only the cluster sets, such as `service`, are left out. */
export function writeWorkload(spec: WorkloadSpec, { nameOf, withDefaults = false, isExport = false }: WriteOptions): Table {
  const pinned: Record<string, Pinned["image"]> = {};
  const source = (key: string, pin: Pinned["image"]): string | undefined => {
    pinned[key] = pin;
    return pin && ("reference" in pin ? withImageTag(pin.reference, spec.imageTag) : nameOf(pin));
  };
  const usual = (usualKeys ??= withoutUndefined(toFile(toSpec({}, {}), () => undefined)));
  const full = withoutUndefined(toFile(spec, source)) as WorkloadFile;
  // In a section, the keys that the reader demands. In a table of free names, such as `environment`, all.
  const isKept = (key: string, parent: string): boolean =>
    parent === ""
      ? key in pinned || key === "references" || key === "commandSecrets" || (key === "kind" && full.kind === "vm")
      : ["image", "seed", "content"].includes(key) || (sectionsByName.get(parent)?.keys[key]?.otherwise ?? null) === null;
  const { references, commandSecrets, ...file } = withDefaults
    ? full
    : withoutDefaults(full, (each) => toSpec(each, pinned as Pinned), isKept, usual);
  const optsOut = isExport && requiresVolumesByDefault(spec) && spec.template.container?.requireVolumes !== true;
  return Object.fromEntries(
    Object.entries({ ...file, ...(optsOut && { require_volumes: false }) }).map(([name, value]): [string, unknown] => {
      const keys = sectionsByName.get(name)?.keys;
      if (keys === undefined) return [name, writeValue(value, (topKeys as Keys)[name], { references, commandSecrets })];
      const write = (entry: unknown) => writeKeys(entry as Table, keys, { references, commandSecrets });
      return [name, Array.isArray(value) ? value.map(write) : write(value)];
    }),
  );
}

const withKeyOrder = (section: WorkloadSection, order: readonly string[]): WorkloadSection => ({
  ...section,
  keys: inOrder(order, section.keys),
});

/** The key table, in the order of an exported file. */
const exportedKeys: Declarations = inOrder(
  [
    ...exportOrder.beforeContainerKeys,
    ...Object.keys({ ...containerKeys, ...containerSections, ...machineKeys }),
    ...exportOrder.afterMachineKeys,
  ],
  {
    ...rootKeys,
    volumes: withKeyOrder(sections.volumes, exportOrder.volume),
    health: withKeyOrder(sections.health, exportOrder.check),
    readiness: withKeyOrder(sections.readiness, exportOrder.check),
  },
);

/** Every key, as the reader would have decoded it. The key table gives all but those that to-spec.ts converts by code. */
function toFile(spec: WorkloadSpec, source: (key: string, pin: Pinned["image"]) => string | undefined): Table {
  const { template, constraints } = spec;
  const { "failure-domain": failureDomain, ...labels } = constraints.labels;
  const asWritten = {
    ...spec,
    constraints: { ...constraints, labels },
    template: { ...template, volumes: ownVolumes(template) },
  };
  // A daemon's `max_unavailable = 1` also limits host rollouts, so it is written only if the original file had it.
  const writesMaxUnavailable = spec.type !== "daemon" || spec.maxUnavailable > 1 || spec.limitsRollouts === true;
  const loaded = loadKeys(exportedKeys, asWritten, source);
  return {
    ...loaded,
    // A written SIGTERM would take the place of the image's signal.
    ...(takesImageSignal(template) && { stop: { ...(loaded["stop"] as Table), signal: undefined } }),
    schedule: spec.schedule?.cron,
    time_zone: spec.schedule?.timeZone,
    failure_domain: failureDomain,
    max_unavailable: writesMaxUnavailable ? spec.maxUnavailable : undefined,
    backup: spec.backup && loadBackupKeys(spec.backup),
    // The defaults of these three depend on other keys, so a field that is not stored must be spelled out.
    unpack: template.unpack === true,
    firmware: template.vm && (template.vm.firmware ?? "bios"),
    display: template.vm && template.vm.display === true,
    references: template.references,
    commandSecrets: template.commandSecrets,
  };
}

/** Without the volume for the firmware's files, which the reader adds. */
function ownVolumes(template: Template): Template["volumes"] {
  const volumes = template.volumes.slice(0, -1);
  return isSameJson([...volumes, ...firmwareVolumes({ ...template, volumes })], template.volumes) ? volumes : template.volumes;
}

/** How the template's texts are stored. */
type TextForm = { readonly [Flag in "references" | "commandSecrets"]?: true | undefined };

/** Decoded keys as a file has them. */
export const writeKeys = (decoded: object, keys: Keys, form: TextForm = {}): Table =>
  Object.fromEntries(
    Object.entries(withoutUndefined(decoded)).map(([name, value]) => [name, writeValue(value, keys[name], form)]),
  );

function writeValue(value: unknown, key: Key | undefined, { references, commandSecrets }: TextForm): unknown {
  if (key?.write !== undefined) return key.write(value as never);
  // A text that may hold secrets is stored as it is written, with its escapes.
  if (key?.secret === true || (key?.isCommand === true && commandSecrets === true)) return value;
  return escaped(value, key?.refers === true && references === true);
}

/** What the reader would take for a reference or for its escape. A shell's `${HOME}` is neither. */
const opening =
  /(?<=\$)\$\{|\$\{(?=(?:env|secrets?|ports?|volumes?|services?|instance):|peers(?:\.\d{1,2})?:[^{}$]*<(?:name|number|address)>)/g;
const storedReference = new RegExp(String.raw`(\$?\$\{${referenceForm}\})`);

function escaped(value: unknown, keepsReferences: boolean): unknown {
  if (Array.isArray(value)) return value.map((item) => escaped(item, keepsReferences));
  if (isTable(value))
    return Object.fromEntries(Object.entries(value).map(([name, item]) => [name, escaped(item, keepsReferences)]));
  if (typeof value !== "string") return value;
  const pieces = keepsReferences ? value.split(storedReference) : [value];
  return pieces.map((piece, at) => (at % 2 === 1 ? piece : piece.replaceAll(opening, () => "$${"))).join("");
}
