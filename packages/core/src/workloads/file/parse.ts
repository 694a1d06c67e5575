/** Reads a workload file (docs/reference/workload-toml.md). Pure. All errors are reported at once, each with its place and a remedy. */
import type { Path } from "../../config/toml/positions.ts";
import { locateFaults, parseTomlFile, remedies, type ConfigError } from "../../config/toml/file.ts";
import { splitZone } from "../spec/cron.ts";
import type { SpecFault } from "../spec/fault.ts";
import { isName } from "../spec/keys/values.ts";
import { resolves } from "../spec/references.ts";
import { specFaults } from "../spec/rules.ts";
import { refuseBothSpellings } from "./count-key.ts";
import { locateKey } from "./locate-key.ts";
import { misspelling } from "./misspelt-reference.ts";
import { WorkloadReader, type FileEnvironment } from "./reader.ts";
import type { WorkloadFile } from "./schema.ts";
import { slippedKeyWarnings } from "./slipped-keys.ts";
import { toSpec, type Pinned } from "./to-spec.ts";
import { wantsKeptRootDisk, inferKind } from "./dependent-defaults.ts";

/** Something that the file names, and that has to be pinned to a digest for `toSpec`. */
export interface Source {
  readonly key: keyof Pinned;
  /** With "build", `text` is the folder to build, and the file's `[build]` says how. */
  readonly from: "file" | "artifact" | "registry" | "build";
  readonly text: string;
}

export interface ParsedWorkload {
  readonly name: string;
  readonly file: WorkloadFile;
  readonly sources: readonly Source[];
  /** The images that the running workload has for these sources. They stand in for a file or an artifact that is gone. */
  readonly knownImages?: Pinned;
  /** The digests of those that no volume needs any more. They are not uploaded again. */
  readonly unneededImages?: readonly string[];
  /** The file gives its root volume no size, so whoever can read the image may make the volume larger. */
  readonly hasDefaultRootSize?: boolean;
  /** What is valid, and probably not meant. */
  readonly warnings?: readonly string[];
}
type Parsed = { readonly ok: ParsedWorkload } | { readonly errors: readonly ConfigError[] };

/** `defaultName` counts when the file names none. An error's `expected` is its remedy. */
export function parseWorkloadFile(text: string, around: FileEnvironment, defaultName = ""): Parsed {
  const parsed = parseTomlFile(text, remedies('name = "web"'));
  if ("error" in parsed) return { errors: [parsed.error] };
  const { workload, faults } = readWorkloadTree(parsed.tree, around, defaultName);
  return faults.length === 0 ? { ok: workload } : { errors: locateFaults(faults, parsed.positions) };
}

/** The same of a parsed table, which may be a part of a larger file. The workload counts only if there are no faults. */
export function readWorkloadTree(tree: Record<string, unknown>, around: FileEnvironment, defaultName: string) {
  const { instances, ...others } = tree;
  const writesInstances = instances !== undefined && !("replicas" in tree);
  const { reader, file } = readWithReferences(writesInstances ? { ...others, replicas: instances } : others, around);
  refuseBothSpellings(reader, tree, []);
  const warnings = [...reader.notes, ...(around.isGenerated === true ? [] : slippedKeyWarnings(file))];
  if (file.cloud_init?.user_data?.replaceAll("$${", "").includes("${secrets:") === true)
    warnings.push("cloud-init copies user_data, and its secret, to the machine's disk; environment and files stay in memory");
  const workload: ParsedWorkload = { name: file.name ?? defaultName, file, sources: collectSources(file, around), warnings };
  checkFile(workload, around, reader);
  checkSpec(workload, reader);
  return { workload, faults: writesInstances ? reader.faults.map(respellAsInstances) : reader.faults };
}

/** A fault names the key as the file has written it. */
function respellAsInstances(fault: SpecFault): SpecFault {
  if (fault.path[0] !== "replicas") return fault;
  const respell = (text: string): string => text.replaceAll("replicas", "instances");
  return { ...fault, path: ["instances"], message: respell(fault.message), hint: respell(fault.hint) };
}

/**
 * Reads the file, twice if it has references to its instance, such as `${ports:web}`. Whether such a text is a reference depends on the
 * file's ports, volumes and `uses`, so the first reading only collects candidates. A file without references gives the spec that it always
 * gave.
 */
function readWithReferences(tree: Record<string, unknown>, around: FileEnvironment) {
  const plain = new WorkloadReader(around);
  const plainFile = plain.read(tree);
  if (plain.candidates.length === 0) return { reader: plain, file: plainFile };
  const { template } = toSpec(plainFile, {});
  const references = new Set(plain.candidates.flatMap(({ inner }) => (resolves(template, inner) ? inner : [])));
  const reader = references.size === 0 ? plain : new WorkloadReader(around, references);
  const file = reader === plain ? plainFile : reader.read(tree);
  for (const { path, inner } of plain.candidates) {
    const fault = references.has(inner) ? undefined : misspelling(template, inner, references.size > 0);
    if (fault?.isDoubtful === false) reader.fault(path, fault.message, fault.hint);
    else if (fault !== undefined) reader.notes.push(`${fault.message}, and stays as text; ${fault.hint}`);
  }
  return { reader, file };
}

/** Decides for each name whether it is a local file, an artifact of the cluster, or a container's tag in a registry. */
function collectSources(file: WorkloadFile, { isFile }: FileEnvironment): readonly Source[] {
  const named = [
    ...(["artifact", "image", "kernel", "initrd", "cdrom"] as const).map((key) => [key, file[key]] as const),
    ...(file.volumes ?? []).map(({ image }, at) => [`volumes.${at}.image`, image] as const),
    ...(file.volumes ?? []).map(({ seed }, at) => [`volumes.${at}.seed`, seed] as const),
    ...(file.assets ?? []).map(({ source }, at) => [`assets.${at}.source`, source] as const),
  ];
  const context = file.build?.context;
  const built: Source[] = context === undefined ? [] : [{ key: "image", from: "build", text: context }];
  const others = named.flatMap(([key, text]): Source[] => {
    if (text === undefined) return [];
    if (/^[./~]/.test(text) || isFile(text)) return [{ key, text, from: "file" }];
    if (!text.includes("/")) return [{ key, text, from: "artifact" }];
    const isTag = key === "image" && inferKind(file) !== "vm" && !/\.(?:tar|tgz|gz)$/.test(text);
    return [{ key, text, from: isTag ? "registry" : "file" }];
  });
  return [...built, ...others];
}

/** Checks the rules that need the file as it was written, because the stored spec no longer shows what they test. */
function checkFile({ name, file, sources }: ParsedWorkload, around: FileEnvironment, reader: WorkloadReader): void {
  // A key that is wrong has its fault already, and is not reported as missing too.
  const lacks = (value: unknown, ...path: Path): boolean => value === undefined && !reader.isBroken(path);
  if (lacks(file.name, "name") && !isName(name)) reader.fault(["name"], "name is missing", 'for example: name = "web"');
  if (file.type === "daemon" && file.replicas !== undefined)
    reader.fault(["replicas"], "a daemon has one instance on each matching node", "leave replicas out");
  if (file.time_zone !== undefined && lacks(file.schedule, "schedule"))
    reader.fault(["time_zone"], "there is no schedule", "for the program's own time zone, set TZ in [environment]");
  const [zone] = splitZone(file.schedule ?? "");
  if (zone !== undefined && file.time_zone !== undefined && zone !== file.time_zone)
    reader.fault(["time_zone"], `the schedule names the time zone ${zone}`, "write only one of the two");
  if (inferKind(file) === "container" && lacks(file.kind, "kind") && /\.(?:qcow2|img|raw|ext4)$/i.test(file.image ?? ""))
    reader.fault(["image"], "this looks like a machine's disk", 'add kind = "vm"');
  for (const [at, { content, source }] of (file.files ?? []).entries()) {
    if (lacks(content, "files", at, "content") && lacks(source, "files", at, "source"))
      reader.fault(["files", at, "content"], "the file has no content", 'write content = "TEXT", or source = "./FILE"');
  }
  for (const [at, { name: volumeName, path }] of (file.volumes ?? []).entries()) {
    const hasMounts = file.volume_mounts?.some(({ volume }) => volume === volumeName) === true;
    if (inferKind(file) !== "vm" && !hasMounts && lacks(path, "volumes", at, "path"))
      reader.fault(["volumes", at, "path"], "path is missing", 'for example: path = "data"');
  }
  if (file.build !== undefined && (file.image !== undefined || inferKind(file) !== "container"))
    reader.fault(["build"], "[build] makes a container's image", `leave ${file.image === undefined ? "it" : "image"} out`);
  for (const { key, from, text } of sources) {
    if (from === "build" && around.isFolder?.(text) === false)
      reader.fault(["build", "context"], `there is no folder ${text}`, "write its path relative to the workload file");
    if (from !== "file" || around.isFile(text)) continue;
    if (around.mayLackImages === true && isDiskImage(file, key) && around.isFolder?.(text) !== true) continue;
    const place = key.split(".").map((part) => (/^\d/.test(part) ? Number(part) : part));
    if (around.isFolder?.(text) !== true)
      reader.fault(place, `there is no file ${text}`, "write its path relative to the workload file");
    else if (place[0] === "assets" || place[2] === "seed") continue;
    else if (key !== "artifact")
      reader.fault(place, `${text} is a folder`, `name one file; a process takes a folder as its artifact`);
    else if (file.unpack === false) reader.fault(["unpack"], "a folder is always unpacked", "leave unpack out");
    else if (lacks(file.command, "command"))
      reader.fault(
        [key],
        `${text} is a folder, and no command says what in it to run`,
        'for example: command = ["python3", "app.py"]',
      );
  }
  for (const [key, words = []] of Object.entries({
    command: file.command,
    args: file.args,
    "init.command": file.init?.command,
    "stop.before": file.stop?.before,
    "peers.join": file.peers?.join,
    "peers.leave": file.peers?.leave,
    "health.command": file.health?.command,
    "readiness.command": file.readiness?.command,
  })) {
    // The word after an option such as -c or -e is a script, which its interpreter expands.
    const word = words.find((each, at) => needsShell.test(each) && !/^-\w*[ce]$/.test(words[at - 1] ?? ""));
    if (word !== undefined)
      reader.fault(
        key.split("."),
        `no shell expands ${word} in a list`,
        'write ${ports:NAME}, or the command as one text, such as "exec server --port $PORT"',
      );
  }
}

/** Whether the key names an image that is only copied into a new volume of a machine. */
export const isDiskImage = (file: WorkloadFile, key: Source["key"]): boolean =>
  inferKind(file) === "vm" &&
  (key === "image" ? wantsKeptRootDisk(file) || file.volumes?.some(({ path }) => path === "/") === true : key.endsWith(".image"));

/** An argument such as "--port=$PORT", as opposed to a script. */
const needsShell = /^[\w=:/.-]{0,200}\$[{(]?(?:PORT\b|AETHER_)\S*$/;

/** The leader's rules, on a spec with stand-ins for the digests. */
function checkSpec({ file, sources }: ParsedWorkload, reader: WorkloadReader): void {
  const pinned = Object.fromEntries(sources.map(({ key }) => [key, { digest: `sha256:${"0".repeat(64)}`, name: `the ${key}` }]));
  const isLost = (key: keyof WorkloadFile): boolean => file[key] === undefined && reader.isBroken([key]);
  const isKindInDoubt =
    (["kind", "image", "artifact", "engine", "build"] as const).some(isLost) || reader.isBroken(["build", "context"]);
  const isCheckInDoubt = isLost("ports") || ["health", "readiness"].some((kind) => reader.isBroken([kind, "command"]));
  for (const { path, message, hint } of specFaults(toSpec(file, pinned))) {
    const place = locateKey(path, file);
    const followsFromOtherFault =
      (isKindInDoubt && /\ba (?:process|container|vm)\b/.test(message)) || (place.at(-1) === "port" && isCheckInDoubt);
    if (place[0] === "tpm" && isLost("tpm_key")) continue;
    if (!followsFromOtherFault && !reader.isBroken(place)) reader.faults.push({ path: place, message, hint });
  }
}
