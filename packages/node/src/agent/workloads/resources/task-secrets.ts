/**
 * Gets a task's secrets: from the node's own file, else from a member, else from the encrypted copy of what the task had last. The copy
 * outlasts the agent, and for a task with `stay` also the boot. See docs/internals/workloads.md.
 */
import { isDeepStrictEqual } from "node:util";
import type { SecretReference } from "@aether/core/internal/config/references";
import { referencesIn, referencesOf, referenceText, startTextsOf } from "@aether/core/internal/workloads/spec/secrets";
import type { AgentFolder } from "../../folder.ts";
import type { AgentPorts } from "../../ports.ts";
import type { Task } from "../runtime/runtime.ts";
import type { SecretOutage } from "../tasks/ports.ts";
import { reasonOf } from "../tasks/record.ts";
import { isOutage, type FetchSecrets } from "./fetch-secrets.ts";
import { SecretCopies, type Copy } from "./secret-copies.ts";
import { hasSecretFile, secretsIn, extractSecretText, wholeReference, type SecretOf } from "./secrets.ts";

export interface SecretSources extends Pick<AgentPorts, "log"> {
  readonly folder: AgentFolder;
  /** The agent's private key. */
  readonly key: string;
  readonly fetchSecrets?: FetchSecrets;
  /** Also from a member without a quorum. */
  readonly fetchStaleSecrets?: FetchSecrets;
}

/** What this process knows of one task's secrets. */
interface Kept {
  /** The texts of the node's files by path, for a task that stays; and Base64 of fetched values, by `fetchedKey`. */
  readonly values: Map<string, string>;
  /** Why the last fetch did not give a value, by `fetchedKey`. */
  readonly faults: Map<string, string>;
  /** The values as they are in the stored copy. */
  saved: Copy;
  /** Every value that this process has read for the task, oldest first. The program may still hold an old one. */
  readonly given: Set<string>;
  /** Whether `valuesOf` has read all of the task's secrets into `given`. */
  isNoted?: boolean;
}

const fetchedKey = (reference: SecretReference): string => `member:${referenceText(reference)}`;

/** Why a fetched value cannot go into the text that names it. */
function textFault({ template, tenant }: Task, { values }: Kept): string | undefined {
  const files = template.files.flatMap(({ content }) => (wholeReference.test(content) ? [] : content));
  try {
    for (const reference of referencesIn([...startTextsOf(template), ...files], tenant))
      extractSecretText(reference, Buffer.from(values.get(fetchedKey(reference)) ?? "", "base64"));
    return undefined;
  } catch (error) {
    return reasonOf(error);
  }
}

const givenMax = 1_000;

/** Adds the value to those that must be hidden in the task's output, and returns it. */
function noteGiven({ given }: Kept, reference: SecretReference, value: string | Buffer): string | Buffer {
  try {
    given.add(extractSecretText(reference, value));
  } catch {
    given.add(value.toString());
  }
  for (const oldest of given) if (given.size > givenMax) given.delete(oldest);
  return value;
}

export class TaskSecrets {
  readonly #sources: SecretSources;
  readonly #copies: SecretCopies;
  readonly #kept = new Map<string, Promise<Kept>>();
  /** The tasks that wait for secrets: they have no copy, and no member gives them one. */
  readonly #missed = new Set<string>();

  constructor(sources: SecretSources) {
    this.#sources = sources;
    this.#copies = new SecretCopies(sources.folder, sources.key);
  }

  /**
   * Fetches the secrets that the node has no file for, so that `of` can read them. Returns null if the task has the newest values. Otherwise
   * it returns why not, and `hasCopy` says that a start need not wait: it uses the copy, or fails for a secret that is gone.
   */
  async fetch(task: Task): Promise<SecretOutage | null> {
    const { folder, fetchSecrets } = this.#sources;
    if (fetchSecrets === undefined) return null;
    const all = new Map(referencesOf(task.template, task.tenant).map((reference) => [fetchedKey(reference), reference]));
    const { here, wanted = [] } = Object.groupBy(all.values(), (one) => (hasSecretFile(folder.path, one) ? "here" : "wanted"));
    // A start waits for no member that it does not need.
    if (here !== undefined) this.#warnOfHidden(task, here, fetchSecrets).catch(() => undefined);
    if (wanted.length === 0) return null;
    const [kept, answers] = await Promise.all([this.#keptOf(task), fetchSecrets(wanted.map(referenceText))]);
    const outage = answers.find(isOutage);
    const isKept = (reference: SecretReference) => kept.values.has(fetchedKey(reference)) || kept.values.has(reference.path);
    kept.faults.clear();
    for (const [at, reference] of wanted.entries()) {
      // All or nothing, so that a new certificate never meets its old key.
      const key = fetchedKey(reference);
      const answer = outage ?? answers[at];
      if (answer === undefined) continue;
      if ("value" in answer) kept.values.set(key, answer.value);
      else kept.faults.set(key, answer.fault);
      // A secret that is refused or gone is dropped from the copy, unless the task stays.
      if ("fault" in answer && !answer.isOutage && task.template.stay !== true) kept.values.delete(key);
    }
    // Without a quorum and without a whole copy, ask a member for stale values. They count as a copy: a start takes them, and an ordered
    // restart still waits.
    const staleFault = outage !== undefined && !wanted.every(isKept) ? await this.#fetchStale(wanted, kept) : undefined;
    await this.#save(task, kept);
    const lacking = wanted.find((reference) => !isKept(reference));
    const outageText = outage && (staleFault ?? outage.fault);
    this.#noteMissing(task, lacking && outageText);
    if (outageText !== undefined) return { why: outageText, hasCopy: lacking === undefined };
    const why = lacking === undefined ? textFault(task, kept) : kept.faults.get(fetchedKey(lacking));
    return why === undefined ? null : { why, hasCopy: true };
  }

  /**
   * Returns a reader of the task's secrets. `seal` stores what was read in the copy, and never rejects: a full disk must not prevent a
   * start.
   */
  async of(task: Task): Promise<{ readonly read: SecretOf; seal(): Promise<void> }> {
    const kept = await this.#keptOf(task);
    const dataDir = this.#sources.folder.path;
    const files = new Map<string, string>();
    const read: SecretOf = (path, part) => {
      const key = fetchedKey({ ...part, path });
      const isHere = hasSecretFile(dataDir, { ...part, path });
      const fetched = isHere ? undefined : kept.values.get(key);
      const fault = isHere ? undefined : kept.faults.get(key);
      if (fetched !== undefined) {
        if (fault !== undefined) this.#warn("sealed-secret-used", task, fault);
        return Buffer.from(fetched, "base64");
      }
      try {
        if (fault !== undefined) throw new Error(fault);
        const text = files.getOrInsertComputed(path, () => secretsIn(dataDir)(path));
        if (task.template.stay === true) kept.values.set(path, text).delete(key);
        return text;
      } catch (error) {
        const text = kept.values.get(path);
        if (text === undefined) throw error;
        this.#warn("sealed-secret-used", task, error);
        return text;
      }
    };
    const readAndNote: SecretOf = (path, part) => noteGiven(kept, { ...part, path }, read(path, part));
    return { read: readAndNote, seal: () => this.#save(task, kept) };
  }

  /** What must be hidden in the task's output. Rejects if one of its secrets cannot be read. */
  async valuesOf(task: Task): Promise<readonly string[]> {
    const kept = await this.#keptOf(task);
    const { read } = await this.of(task);
    // An earlier agent may have started it.
    if (kept.isNoted !== true) for (const reference of referencesOf(task.template, task.tenant)) read(reference.path, reference);
    kept.isNoted = true;
    return [...kept.given];
  }

  forget(id: string): void {
    if (this.#missed.delete(id)) this.#sources.log.info("secrets-not-missing", { task: id });
    this.#kept.delete(id);
  }

  /** Asks for values that no quorum has confirmed, and keeps them only if all are given. Otherwise it returns the first fault. */
  async #fetchStale(wanted: readonly SecretReference[], { values }: Kept): Promise<string | undefined> {
    const answers = (await this.#sources.fetchStaleSecrets?.(wanted.map(referenceText))) ?? [];
    for (const answer of answers) if ("fault" in answer) return answer.fault;
    for (const [at, answer] of answers.entries()) if ("value" in answer) values.set(fetchedKey(wanted[at]!), answer.value);
    return undefined;
  }

  #noteMissing(task: Task, why: string | undefined): void {
    if (why === undefined) {
      if (this.#missed.delete(task.id)) this.#sources.log.info("secrets-not-missing", { task: task.id });
    } else if (!this.#missed.has(task.id)) {
      this.#missed.add(task.id);
      this.#warn("secrets-missing", task, `it waits for its secrets, which are not kept on disk: ${why}`);
    }
  }

  /** Warns where the node's file hides a different value that the cluster has for the same secret. */
  async #warnOfHidden(task: Task, references: readonly SecretReference[], fetchSecrets: FetchSecrets): Promise<void> {
    const answers = await fetchSecrets(references.map(referenceText));
    for (const [at, reference] of references.entries()) {
      const answer = answers[at];
      if (answer === undefined || !("value" in answer)) continue;
      const own = extractSecretText(reference, secretsIn(this.#sources.folder.path)(reference.path));
      if (own !== extractSecretText(reference, Buffer.from(answer.value, "base64")))
        this.#warn(
          "secret-hidden",
          task,
          `the node's file secrets/${reference.path} hides another value of the cluster; delete it`,
        );
    }
  }

  #keptOf(task: Task): Promise<Kept> {
    const load = async (): Promise<Kept> => {
      const saved =
        (await this.#copies.load(task).catch((error: unknown) => this.#warn("seal-damaged", task, error))) ??
        new Map<string, string>();
      return { values: new Map(saved), faults: new Map(), saved, given: new Set() };
    };
    return this.#kept.getOrInsertComputed(task.id, () => load());
  }

  async #save(task: Task, kept: Kept): Promise<void> {
    const copy = new Map(kept.values);
    if (isDeepStrictEqual(copy, kept.saved)) return;
    await this.#copies.save(task, copy).then(
      () => (kept.saved = copy),
      (error: unknown) => this.#warn("secrets-not-sealed", task, error),
    );
  }

  #warn(event: string, { id }: Task, why: unknown): undefined {
    this.#sources.log.warn(event, { task: id, why: reasonOf(why) });
  }
}
