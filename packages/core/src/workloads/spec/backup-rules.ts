/** The rules of a backup policy that span fields. Paths name the keys of the file's `[backup]`. */
import { parseSecretReference } from "../../config/references.ts";
import { backendOf, type BackupPolicy, type Repository } from "./backup.ts";
import type { SpecFault } from "./fault.ts";
import { cronFault, isTimeZone } from "./schedule.ts";
import { referencesIn, referencesOf, referenceText } from "./secrets.ts";
import type { Template, WorkloadSpec } from "./spec.ts";

const fault = (key: string, message: string, hint: string): SpecFault => ({ path: ["backup", key], message, hint });

export function* backupFaults({ backup, template }: WorkloadSpec): Iterable<SpecFault> {
  if (backup === undefined) return;
  const { drillCheck, before, after } = backup;
  const names = template.volumes.map(({ name }) => name);
  if (names.length === 0) yield { path: ["backup"], message: "there is no volume to back up", hint: "add one to [[volumes]]" };
  else if (backup.volumes?.some((name) => !names.includes(name)) === true)
    yield fault("volumes", "the workload has no such volume", `write some of ${names.join(", ")}`);
  for (const path of backup.exclude ?? []) yield* exclusionFaults(path, names, template.kind === "vm");
  yield* scheduleFaults(backup);
  for (const [key, words] of Object.entries({ before, after, drill_check: drillCheck })) {
    if (words !== undefined && ((words[0] ?? "") === "" || words.join("").includes("\0")))
      yield fault(key, "a hook needs a command without NUL characters", "name a program");
  }
  yield* hookSecretFaults(backup, template);
  yield* drillFaults(backup, template);
  yield* repositoryFaults(backup);
}

/** A node gets the secrets that the template names, and a policy changes without its template. */
function* hookSecretFaults({ before = [], after = [] }: BackupPolicy, template: Template): Iterable<SpecFault> {
  if (template.commandSecrets !== true) return;
  const given = new Set(referencesOf(template, null).map(referenceText));
  for (const [key, words] of Object.entries({ before, after })) {
    const lacking = referencesIn(words, null)
      .map(referenceText)
      .find((secret) => !given.has(secret));
    if (lacking !== undefined)
      yield fault(key, `the instance does not get the secret ${lacking}, so its hook cannot`, "name it in environment too");
  }
}

export function* scheduleFaults({ schedule, snapshotSchedule, drillSchedule, overrides }: BackupPolicy): Iterable<SpecFault> {
  const zones = new Set([overrides?.timeZone]);
  for (const [key, given] of Object.entries({ schedule, snapshot_schedule: snapshotSchedule, drill_schedule: drillSchedule })) {
    const wrong = given && cronFault(given.cron);
    if (wrong !== undefined) yield fault(key, wrong.message, wrong.hint);
    else zones.add(given?.timeZone);
  }
  if ([...zones].some((zone) => zone !== undefined && !isTimeZone(zone)))
    yield fault("time_zone", "the time zone is not known", 'write an IANA name, such as "Europe/Berlin"');
}

export function* repositoryFaults({ repository }: BackupPolicy): Iterable<SpecFault> {
  if (repository?.location === "")
    yield fault("repository", "repository is missing", 'for example: repository = "/mnt/backups/web"');
  else if (repository !== undefined) yield* credentialFaults(repository);
}

function* drillFaults(backup: BackupPolicy, { vm }: Template): Iterable<SpecFault> {
  const keys = {
    drill_schedule: backup.drillSchedule,
    drill_check: backup.drillCheck,
    drill_console: backup.drillConsole,
    drill_timeout: backup.drillTimeoutMs,
  };
  const [key] = Object.entries(keys).find(([, value]) => value !== undefined) ?? [];
  if (key === undefined) return;
  if (vm?.engine !== "qemu") yield fault(key, "only a virtual machine under QEMU has drills", `leave ${key} out`);
  else if (backup.drillConsole?.trim() === "")
    yield fault("drill_console", "any guest would pass with a blank text", 'for example: drill_console = "login:"');
}

function* exclusionFaults(path: string, volumeNames: readonly string[], isMachine: boolean): Iterable<SpecFault> {
  const [volume = "", ...parts] = path.split("/");
  const example = `for example: exclude = ["${volumeNames[0] ?? "data"}/cache"]`;
  if (isMachine) yield fault("exclude", "a machine's disk is backed up as a whole", "leave exclude out");
  else if (!volumeNames.includes(volume))
    yield fault("exclude", `${JSON.stringify(path)} does not begin with a volume's name`, example);
  else if (parts.length === 0) yield fault("exclude", `${volume} is a whole volume`, "name the volumes to back up in volumes");
  else if (parts.some((part) => ["", ".", ".."].includes(part)) || path.includes("\0"))
    yield fault("exclude", `${JSON.stringify(path)} is no plain path of a folder`, example);
  // A pattern would match nothing, without a word.
  else if (path.includes("*")) yield fault("exclude", "exclude takes folders, and no patterns", example);
}

const keysOfBackend = { folder: [], sftp: ["ssh_key", "host_key"], s3: ["access_key", "secret_key", "region"] };

/** All are required, so that restic never falls back on the node's own keys or its cloud's metadata service. */
function* credentialFaults(repository: Repository): Iterable<SpecFault> {
  const { password, accessKey, secretKey, region, sshKey, hostKey } = repository;
  const given = { password, access_key: accessKey, secret_key: secretKey, region, ssh_key: sshKey, host_key: hostKey };
  const backend = backendOf(repository);
  for (const [key, value] of Object.entries(given)) {
    const example = key === "host_key" ? "ssh-ed25519 AAAA…" : `\${secrets:backup/${key.replace("_", "-")}}`;
    if (!["password", ...keysOfBackend[backend]].includes(key)) {
      if (value !== undefined) yield fault(key, `a repository of the kind ${backend} has no ${key}`, "leave it out");
    } else if (value === undefined) {
      if (key !== "region") yield fault(key, `${key} is missing`, `for example: ${key} = "${example}"`);
    } else if (value.startsWith("${") && parseSecretReference(value.slice("${secrets:".length, -1)) === null)
      yield fault(key, "the reference to a secret is malformed", `for example: ${example}`);
  }
}
