/** What a restore would change, or what differs between two commits, for people. */
import type { NounName } from "@aether/core/internal/catalog";
import { formatVolumeAtStake } from "@aether/core/internal/storage/consent/text";
import { shortDigest } from "@aether/core/internal/workloads/artifact/names";
import type { RevertedSecret } from "@aether/core/internal/workloads/secret/restore-impact";
import type { RestorePlan } from "../../base/context/api.ts";
import { counted } from "../../base/terminal/counted.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Paint } from "../../base/terminal/shell.ts";
import { nameInPlan, releaseTitle } from "@aether/core/internal/workloads/names/words";

export interface ShownField {
  readonly field: string;
  readonly from?: unknown;
  readonly to?: unknown;
}

export interface ShownThing {
  readonly noun: string;
  readonly id: string;
  readonly name?: string;
  readonly kind: "created" | "changed" | "removed";
  readonly fields: readonly ShownField[];
}

/** The part of a plan that is shown. `things` may hold only the first of them. */
export interface ShownPlan extends Pick<
  RestorePlan,
  | "goesOn"
  | "disrupted"
  | "deployments"
  | "missingVolumes"
  | "names"
  | "missingArtifacts"
  | "stakes"
  | "revertedSecrets"
  | "closedEntrances"
> {
  readonly created: number;
  readonly changed: number;
  readonly removed: number;
  readonly unchanged: number;
  readonly kept: RestorePlan["kept"];
  readonly things: readonly ShownThing[];
}

const thingsMax = 50;
const keptMax = 20;
const fieldsMax = 4;
const valueCharsMax = 40;

/** One line a thing, then what is kept with its reason, then the counts; line feeds after each. */
export function renderPlan(plan: ShownPlan, paint: Paint): string {
  const shown = plan.things.slice(0, thingsMax);
  const names = shown.filter(({ kind }) => kind !== "removed").map((thing) => formatName(thing).length);
  const room = Math.min(Math.max(0, ...names), 48);
  const total = plan.created + plan.changed + plan.removed;
  const kept = plan.kept.slice(0, keptMax).map((thing) => `= ${formatName(thing)} stays as it is: ${printable(thing.why)}\n`);
  return [
    ...shown.map((thing) => formatChange(thing, room, paint)),
    moreLine(total - shown.length),
    ...kept,
    moreLine(plan.kept.length - kept.length),
    ...formatWarnings(plan, paint),
    `${formatSummary(plan)}\n`,
  ].join("");
}

const effects = {
  stopped: "is stopped",
  replaced: "has its instances replaced",
  reduced: "loses instances",
  moved: "leaves the nodes that no longer match",
};

function formatWarnings(plan: ShownPlan, paint: Paint): readonly string[] {
  const { disrupted = [], deployments = [], missingVolumes = [], missingArtifacts = [] } = plan;
  const nameOf = (id: string): string => nameInPlan(plan, id);
  const lists = [
    (plan.goesOn ?? []).map(({ what }) => printable(what)),
    deployments.flatMap(({ service, rolledBack, returnsTo }) => [
      ...(rolledBack === null ? [] : [`${releaseTitle(nameOf(rolledBack))} is rolled back`]),
      ...(returnsTo === null ? [] : [`service ${nameOf(service)} returns to ${printable(returnsTo)} by a deployment`]),
    ]),
    disrupted.map(({ name, effect }) => `workload ${nameOf(name)} ${effects[effect]}`),
    (plan.closedEntrances ?? []).map((node) => `entrance ${node} closes, and serves no more visitors`),
    (plan.revertedSecrets ?? []).map(formatRevertedSecret),
    (plan.stakes?.volumes ?? []).map(formatVolumeAtStake),
    missingVolumes.map((id) => `volume ${nameOf(id)}: a backup holds no data, and its instance waits without it`),
    missingArtifacts.map(({ digest, file }) => `artifact ${shortDigest(digest)} (${printable(file)}) is on no member`),
  ];
  return [
    ...lists.flatMap((lines) => [
      ...lines.slice(0, thingsMax).map((line) => `${paint("yellow", "!")} ${line}\n`),
      moreLine(lines.length - thingsMax),
    ]),
    missingArtifacts.length === 0 ? "" : "  members fetch what the remote has; for the rest: aether artifact upload FILE\n",
  ];
}

function formatRevertedSecret({ name, removed, usedBy, heldBy }: RevertedSecret): string {
  const parts = [`secret ${name} ${removed ? "is removed" : "gets its earlier value"}`];
  if (usedBy.length > 0) parts.push(`used by ${usedBy.join(", ")}`);
  if (heldBy !== undefined) parts.push(`the data in ${heldBy.join(", ")} stays, and may need the present value`);
  return printable(parts.join("; "));
}

const moreLine = (count: number): string => (count <= 0 ? "" : `… and ${count} more (-o json shows up to 10,000)\n`);

/** "1 created, 2 changed, 14 unchanged"; what is alike in two commits is not counted. */
export function formatSummary(plan: Omit<ShownPlan, "things">): string {
  const { created, changed, removed, unchanged, kept } = plan;
  const counts = [
    [created, "created"],
    [changed, "changed"],
    [removed, "removed"],
    [kept.length, "kept"],
  ] as const;
  const parts = counts.filter(([count]) => count > 0).map(([count, word]) => `${count} ${word}`);
  const differing = parts.length === 0 ? "no difference" : parts.join(", ");
  return unchanged === 0 ? differing : `${differing}, ${unchanged} unchanged`;
}

export const isEmpty = ({ created, changed, removed }: Pick<ShownPlan, "created" | "changed" | "removed">): boolean =>
  created + changed + removed === 0;

const formatName = ({ noun, id, name = id }: Pick<ShownThing, "noun" | "id" | "name">): string =>
  `${noun} ${printable(noun === ("artifact" satisfies NounName) ? shortDigest(id) : name)}`;

const signs = { created: ["green", "+"], changed: ["yellow", "~"], removed: ["red", "-"] } as const;

function formatChange(thing: ShownThing, room: number, paint: Paint): string {
  const [color, sign] = signs[thing.kind];
  const fieldChanges = thing.kind === "removed" ? "" : fieldsText(thing);
  const name = fieldChanges === "" ? formatName(thing) : `${formatName(thing).padEnd(room)}  ${fieldChanges}`;
  return `${paint(color, sign)} ${name}\n`;
}

/** `value 0.9 → 0.8, description "" → "why"`; of something new only what it becomes. */
function fieldsText({ noun, kind, fields }: ShownThing): string {
  const all = kind === "created" ? fields.flatMap(({ field, to }) => unpackCreated(field, to)) : fields;
  const flat = noun === ("app-service" satisfies NounName) ? releaseFirst(all) : all;
  const shown = flat.slice(0, fieldsMax).map(({ field, from, to }) => {
    const name = field === "" ? "" : `${printable(field)} `;
    return kind === "created" ? `${name}${valueText(to)}` : `${name}${valueText(from)} → ${valueText(to)}`;
  });
  const hidden = flat.length - shown.length;
  return [...shown, ...(hidden === 0 ? [] : [`… ${counted(hidden, "more field")}`])].join(", ");
}

/**
 * Shows a service's change of release as one field, first: by its version, or else by its number. What differs inside the release follows
 * from that and is left out, as are other fields whose values are objects.
 */
function releaseFirst(fields: readonly ShownField[]): readonly ShownField[] {
  const named = (name: string) => fields.find(({ field }) => field === name);
  const nameIn = (release: unknown): unknown => {
    const { version, number } = Object(release) as { readonly version?: unknown; readonly number?: unknown };
    return version || number;
  };
  const whole = named("release");
  const change = whole
    ? { from: nameIn(whole.from), to: nameIn(whole.to) }
    : (named("release.version") ?? named("release.number"));
  if (change === undefined) return fields;
  const others = fields.filter(({ field, from, to }) => !/^release\b/.test(field) && typeof (from ?? to) !== "object");
  return [{ ...change, field: "release" }, ...others];
}

/** A new thing comes as one field named "", whose value holds all its fields. This lists them, without those that are empty texts. */
function unpackCreated(field: string, to: unknown): readonly ShownField[] {
  if (field !== "" || typeof to !== "object" || to === null || Array.isArray(to)) return [{ field, to }];
  return Object.entries(to)
    .filter(([, value]) => value !== "")
    .map(([name, value]) => ({ field: name, to: value as unknown }));
}

/** JSON on one line, shortened; "(none)" for a value that is absent. */
function valueText(value: unknown): string {
  if (value === undefined) return "(none)";
  const text = printable(JSON.stringify(value));
  return text.length <= valueCharsMax ? text : `${text.slice(0, valueCharsMax)}…`;
}
