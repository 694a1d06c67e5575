/** What a dry run says would run. */
import { durationText } from "@aether/core/internal/config/backup-settings";
import { lastingPorts } from "@aether/core/internal/delivery/discovery/address";
import type { ParsedWorkload } from "@aether/core/internal/workloads/file/parse";
import { toSpec } from "@aether/core/internal/workloads/file/to-spec";
import { listChecks, type Check } from "@aether/core/internal/workloads/spec/checks";
import { nextDueTime } from "@aether/core/internal/workloads/spec/schedule";
import type { Template, WorkloadSpec } from "@aether/core/internal/workloads/spec/spec";
import { isDefaultStorage } from "@aether/core/internal/workloads/spec/storage";
import { momentText } from "../../base/terminal/moment.ts";
import { commandText, factLines, specFacts } from "./spec-text.ts";
import { volumeSizeText } from "@aether/core/internal/storage/volume/size-text";

/** Without `artifact` and `image`, which only a cluster or a registry can pin. `sources` has them as the file names them. */
export interface Unpinned {
  readonly spec: WorkloadSpec;
  readonly sources: Readonly<Record<string, string>>;
}

export function unpinned({ file, sources }: ParsedWorkload): Unpinned {
  // The spec itself names the sources of assets.
  const named = sources.filter(({ key }) => !key.startsWith("assets."));
  const shown = named.map(({ key, from, text }) => [key, from === "build" ? `built from ${text}` : text]);
  return { spec: toSpec(file, {}), sources: Object.fromEntries(shown) };
}

const usualPlacing = "pool default, priority 50";
const valueCharsMax = 100;

const restartTexts = { always: "", "on-failure": "after a failure", never: "never" };

/** `more` adds to the facts of the spec, or overrides them. Secrets are shown as their references. */
export function previewText(spec: WorkloadSpec, more: Readonly<Record<string, string>> = {}): string {
  const { template, schedule, backup } = spec;
  const next = schedule && nextDueTime(schedule, Date.now());
  const facts: Record<string, string | undefined> = {
    instances: spec.type === "daemon" ? "one on each matching node" : String(spec.replicas),
    ...specFacts(spec),
    restart: spec.type === "job" ? "" : restartTexts[template.restart.when],
    "next run": next == null ? "" : `${momentText(next)} UTC`,
    before: spec.before?.join(", "),
    uses: template.uses?.join(", "),
    "waits for": template.waitFor?.join(", "),
    ...more,
  };
  const lists = {
    variables: Object.entries(template.environment).map(([name, text]) => `${name}=${shortened(text)}`),
    files: template.files.map(({ path, mode }) => `${path}, mode ${mode.toString(8).padStart(3, "0")}`),
    ports: portLines(spec),
    volumes: template.volumes.map(volumeLine),
    mounts: template.mounts.map(({ source, path, readOnly }) => `${source} at ${path}${readOnly ? ", read-only" : ""}`),
    assets: (template.container?.assets ?? []).map(({ file, path }) => `${file.name} at ${path}`),
    backup: backup?.schedule === undefined ? [] : [`${backup.schedule.cron} (${backup.schedule.timeZone})`],
    ...Object.fromEntries(listChecks(template).map(([kind, check]) => [kind, [checkText(check)]])),
  };
  const listed = Object.entries(lists).flatMap(([key, lines]) =>
    lines.map((line, at) => factLines({ [at === 0 ? key : ""]: line })),
  );
  return factLines(facts["placing"] === usualPlacing ? { ...facts, placing: "" } : facts) + listed.join("");
}

/** The cluster chooses the default storage, and the plan's stakes name a cloud disk. */
function volumeLine(volume: Template["volumes"][number]): string {
  const driver = isDefaultStorage(volume) ? "" : `, ${volume.driver}`;
  return `${volume.name} ${placeText(volume.path)}, ${volumeSizeText(volume.sizeBytes)}${driver}`;
}

const placeText = (path: string): string => (path === "" ? "as a plain disk" : `at ${path}`);

const shortened = (text: string): string =>
  text.length > valueCharsMax ? `${text.slice(0, valueCharsMax).toWellFormed()}…` : text;

/** The port at which the program listens comes first. The service's address has the same, unless a line says otherwise. */
function portLines({ type, template: { ports } }: WorkloadSpec): readonly string[] {
  const lasting = lastingPorts(ports);
  return ports.map((port, at) => {
    const { name, protocol, host, to } = port;
    const own = to ?? host;
    const title = name === `${protocol}-${own}` ? `${own}/${protocol}` : `${name}: ${own ?? "any port"}/${protocol}`;
    const ofService = type === "job" || lasting[at] === own ? [] : `${lasting[at]} at the service's address`;
    return [title, accessText(port), ofService].flat().join(", ");
  });
}

function accessText({ host, private: isPrivate }: Template["ports"][number]): string {
  if (isPrivate === true) return "only inside the cluster";
  return host === undefined ? "at a free port of its node" : `published at port ${host} of its node`;
}

function checkText({ type, command = [], port, path, headers = {}, intervalMs, timeoutMs, graceMs, failures }: Check): string {
  const what = { exec: commandText(command), tcp: `connect to port ${port}`, http: `GET ${path} on port ${port}` }[type];
  const sent = Object.keys(headers).length === 0 ? "" : ` with ${Object.keys(headers).join(", ")}`;
  const times = `every ${durationText(intervalMs)}, timeout ${durationText(timeoutMs)}, grace ${graceMs === 0 ? "0s" : durationText(graceMs)}`;
  return `${what}${sent}; ${times}, failures ${failures}`;
}
