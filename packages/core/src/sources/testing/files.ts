/** Files as texts, read as the command reads them, for the tests of plans and exports. */
import { featureLevelOf } from "../../cluster/cluster/state.ts";
import type { Choices } from "../../delivery/blueprint/parse.ts";
import { parseDocument } from "../../metal/fleet-file/read.ts";
import { reject } from "../../kernel/command.ts";
import type { Identity } from "../../kernel/event.ts";
import { tenantOf } from "../../kernel/tenancy.ts";
import type { World } from "../../kernel/world.ts";
import { findArtifacts } from "../../workloads/artifact/find.ts";
import { toSpec, type Pinned } from "../../workloads/file/to-spec.ts";
import { fitBackupToLevel } from "../../workloads/spec/backup-keys.ts";
import { readFiles, type Pins, type ReadFiles } from "../file/read.ts";
import { exportObjects } from "../file/write.ts";
import type { DeclaredObject } from "../object/object.ts";
import { listObjects } from "../object/routes.ts";

/** Texts by their names. Those that do not end in .toml lie beside the others. */
export type Texts = Readonly<Record<string, string>>;

export function readTexts(texts: Texts, stage?: string, name?: string): ReadFiles {
  const documents = Object.entries(texts).flatMap(([file, text]) => {
    const document = file.endsWith(".toml") ? parseDocument(file, text) : undefined;
    if (document !== undefined && "message" in document) throw new Error(`${file}: ${document.message}`);
    return document === undefined ? [] : { ...document, text };
  });
  const around = {
    env: {},
    isFile: (path: string) => path in texts,
    readText: (path: string) => texts[path] ?? { cause: "not there" },
  };
  return readFiles(documents, { around: () => around, stage, name });
}

/** Throws on a fault. Artifacts are those of `world`. */
export function objectsIn(texts: Texts, world: World, caller: Identity, choices: Choices = {}): readonly DeclaredObject[] {
  const { objects, faults } = readTexts(texts, choices.stage, choices.name);
  if (faults.length > 0) throw new Error(JSON.stringify(faults));
  const artifactOf = (reference: string) => {
    const found = reference.startsWith("sha256:") ? reject("not_found", "") : findArtifacts(world, reference, caller);
    return "rejected" in found ? { digest: reference, name: "local" } : { digest: found[0].digest, name: found[0].tag.file };
  };
  const tenant = tenantOf(caller);
  const pins: Pins = {
    spec: ({ file, sources }) => {
      const pinned = sources.map(({ key, from, text }) => [key, from === "registry" ? { reference: text } : artifactOf(text)]);
      const spec = fitBackupToLevel(toSpec(file, Object.fromEntries(pinned) as Pinned), featureLevelOf(world));
      return { ...(tenant !== undefined && { tenant }), ...spec };
    },
    policy: ({ policy, model }) => ({ ...policy, model: model === undefined ? null : artifactOf(model.text) }),
  };
  return objects.map(({ kind, name, build }) => ({ kind, name, spec: build(pins) }));
}

/** Throws if the export says that it is not exact. */
export function exportTexts(world: World, caller: Identity): Texts {
  const { files, faults } = exportObjects(listObjects(world, caller).objects, { passwordsApart: true });
  if (faults.length > 0) throw new Error([...faults, ...files.map(({ text }) => text)].join("\n"));
  return Object.fromEntries(files.map(({ name, text }) => [name, text]));
}
