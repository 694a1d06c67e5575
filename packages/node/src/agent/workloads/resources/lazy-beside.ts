/** Stands in for runtime/beside.ts, so that an agent without a database loads none of it. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import type { AgentFolder } from "../../folder.ts";
import type { ArtifactCache } from "../artifacts/cache.ts";
import type { OpenBeside } from "../runtime/beside.ts";
import type { Runtimes } from "../runtime/list.ts";
import type { FetchSecrets } from "./fetch-secrets.ts";

interface Node {
  readonly folder: Pick<AgentFolder, "path">;
  readonly artifacts: Pick<ArtifactCache, "fetch">;
  readonly fetchSecrets?: FetchSecrets;
}

export const lazyBeside =
  ({ folder, artifacts, fetchSecrets }: Node, runtimes: Runtimes): OpenBeside =>
  async (request) => {
    const { besideOn } = await import("./beside-inputs.ts");
    const fetchArtifact = (digest: string, signal: AbortSignal) => artifacts.fetch(digest, signal);
    return besideOn({ dataDir: folder.path, runtimes, fetchArtifact, fetchSecrets })(request);
  };

export async function removeLeftBeside(dataDir: string, runtimes: Runtimes): Promise<void> {
  if (existsSync(join(dataDir, "beside"))) await (await import("../runtime/beside.ts")).removeAllBeside(dataDir, runtimes);
}
