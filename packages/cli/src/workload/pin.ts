/** Turns the paths, names and tags of a workload file into digests. */
import { basename } from "node:path";
import type { ParsedWorkload, Source } from "@aether/core/workload-file/parse";
import { kindOf, toSpec, type Pinned } from "@aether/core/workload-file/to-spec";
import type { WorkloadSpec } from "@aether/core/workload-spec/spec";
import { digestOfFile } from "@aether/node/agent/artifact-folder";
import { resolveArtifact, uploadArtifact } from "../artifact/artifacts.ts";
import type { Connection } from "../context/connection.ts";
import { ownTenant } from "../identity/person.ts";
import { Failure } from "../shell/failure.ts";
import type { Shell } from "../shell/shell.ts";

export async function pinnedSpec(
  { file, sources }: ParsedWorkload,
  connection: Connection,
  shell: Shell,
  uploads: boolean,
): Promise<WorkloadSpec> {
  const pin = async ({ from, text }: Source): Promise<Pinned["image"]> => {
    if (from === "file")
      return uploads ? uploadArtifact(connection, shell, text) : { digest: await digestOfFile(text), name: basename(text) };
    if (from === "registry") return { reference: await (await import("../registry/pin-image.ts")).pinImage(text, shell.env) };
    return resolveArtifact(connection, text).catch((error: unknown) => {
      if (!(error instanceof Failure) || error.reason !== "not_found") throw error;
      const other =
        kindOf(file) === "container" ? `for Docker Hub's image, write docker.io/library/${text}` : "no file has that name either";
      throw new Failure(error.code, error.message, `${other}; see: aether artifact list`, error.reason);
    });
  };
  const pinned: Pinned = {};
  // Uploads take longest, so a wrong name is found before them.
  for (const source of sources.toSorted((a, b) => Number(a.from === "file") - Number(b.from === "file")))
    Object.assign(pinned, { [source.key]: await pin(source) });
  const tenant = await ownTenant(connection.context);
  return { ...(tenant !== undefined && { tenant }), ...toSpec(file, pinned) };
}
