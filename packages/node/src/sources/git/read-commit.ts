/** All that `ApplyGitCommit` needs of a commit: its objects with their pins, and its secrets, sealed. */
import { decodeText } from "@aether/core/internal/kernel/text/decode-text";
import { isSopsCiphertext } from "@aether/core/internal/kernel/text/sops-text";
import type { PlacedFault } from "@aether/core/internal/metal/fleet-file/read";
import type { ForeignFile } from "@aether/core/internal/sources/file/foreign";
import { placeAt, type FileObject } from "@aether/core/internal/sources/file/read";
import type { Faults } from "@aether/core/internal/sources/git-source/events";
import type { SourceSpec } from "@aether/core/internal/sources/git-source/spec";
import { idOf, objectText, type DeclaredObject } from "@aether/core/internal/sources/object/object";
import type { CommitSecret } from "@aether/core/internal/sources/git-source/commands";
import type { Sealed } from "@aether/core/internal/workloads/secret/events";
import { secretBytesMax } from "@aether/core/internal/workloads/secret/names";
import { inTenant } from "@aether/core/internal/workloads/spec/secrets";
import { InputFault } from "../../base/process/input-fault.ts";
import { FileReader, type CommitFiles } from "./commit-files.ts";
import { AgeKeyFault, findSecretFault } from "./commit-rules.ts";
import type { CommitTree } from "./commit-tree.ts";
import type { Pinner } from "./pins.ts";

export interface SecretPorts {
  readonly lookUp: (reference: string) => Promise<string>;
  readonly seal: (path: string, value: Uint8Array) => Promise<Sealed>;
}

export interface Reading extends Pick<CommitFiles, "projects"> {
  /** With any, the rest is of no use. */
  readonly faults: Faults;
  readonly objects: readonly DeclaredObject[];
  /** By KIND/NAME. */
  readonly places: ReadonlyMap<string, FileObject>;
  readonly secrets: readonly CommitSecret[];
  readonly notes: readonly string[];
  readonly foreign: readonly ForeignFile[];
}

export const placedText = ({ file, line, column, message, hint }: PlacedFault): Faults[number] => ({
  message: `${file}:${line}:${column}: ${message}`,
  hint,
});

/** Throws an InputFault for the first fault that has no line. */
export async function readCommit(tree: CommitTree, spec: SourceSpec, pinner: Pinner, ports: SecretPorts): Promise<Reading> {
  const files = await new FileReader(tree, spec, pinner.projectPorts).readAll();
  const places = new Map<string, FileObject>();
  const faults = [...files.faults];
  const objects: DeclaredObject[] = [];
  for (const object of files.objects) {
    const first = places.get(idOf(object))?.document.file;
    if (first !== undefined)
      faults.push(placeAt(object, { message: `${objectText(object)} is also in ${first}`, hint: "keep one of the two" }));
    places.set(idOf(object), object);
  }
  for (const object of files.objects) {
    if (faults.length > 0) break;
    try {
      objects.push(await pinner.pin(object));
    } catch (error) {
      if (!(error instanceof InputFault)) throw error;
      faults.push(placeAt(object, { message: error.message, hint: error.hint }));
    }
  }
  if (faults.length > 0)
    return { faults: faults.map(placedText), objects: [], places, secrets: [], notes: [], foreign: [], projects: [] };
  const { secrets, notes } = await readSecrets(tree, files, spec, ports);
  return {
    faults: [],
    objects,
    places,
    secrets,
    notes: [...notes, ...files.notes],
    foreign: files.foreign,
    projects: files.projects,
  };
}

export async function readSecrets(
  tree: CommitTree,
  { sopsFiles, clearSecrets }: CommitFiles,
  { ageKey, tenant }: SourceSpec,
  ports: SecretPorts,
) {
  const secrets = new Map<string, CommitSecret>();
  const notes: string[] = [];
  for (const entry of sopsFiles) {
    try {
      if (ageKey === undefined)
        throw new AgeKeyFault("the source has no key for SOPS files", "give one: aether git set NAME --age-key @FILE");
      const identities = await ports
        .lookUp(ageKey)
        .catch(({ message }: Error) => Promise.reject(new AgeKeyFault(message, "check --age-key")));
      const decoded = decodeText(await tree.read(entry));
      if ("fault" in decoded) throw new InputFault(decoded.fault.message, "save it as UTF-8");
      const { values, skipped } = await (await import("./sops.ts")).openSops(decoded.text, identities);
      if (skipped.length > 0) notes.push(`${entry.path}: empty or not encrypted, and so left out: ${skipped.join(", ")}`);
      for (const [name, value] of values) {
        const path = inTenant(name, tenant);
        const fits = value.length > 0 && value.length <= secretBytesMax;
        const fault = findSecretFault(path, secrets) ?? (fits ? undefined : "is empty, or larger than 64 KiB");
        if (isSopsCiphertext(value)) throw new InputFault(`the secret ${name} is encrypted twice`, "sops edit FILE shows it");
        if (fault !== undefined) throw new InputFault(`the secret ${name} ${fault}`, "see docs/handbook/git.md");
        secrets.set(path, { path, sealed: await ports.seal(path, value) });
      }
    } catch (error) {
      if (error instanceof InputFault) error.message = `${entry.path}: ${error.message}`;
      throw error;
    }
  }
  for (const [path, { value, project }] of clearSecrets) {
    if (secrets.has(path)) continue;
    const fault = findSecretFault(path, secrets);
    if (fault !== undefined) throw new InputFault(`the secret ${path} ${fault}`, "see docs/guides/sources/git-compose.md");
    secrets.set(path, { path, sealed: await ports.seal(path, value), ...(project !== undefined && { project }) });
  }
  return { secrets: [...secrets.values()], notes };
}
