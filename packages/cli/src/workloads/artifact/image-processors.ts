/** Fits a container's image to the processors of its nodes. */
import type { WorkloadFile } from "@aether/core/internal/workloads/file/schema";
import type { ImageSettings } from "@aether/core/internal/workloads/spec/image-settings";
import { processorName, runsOneOf } from "@aether/core/internal/workloads/spec/processors";
import { UnfitArchive } from "@aether/node/internal/agent/workloads/archive/entries";
import { faultText } from "../../base/terminal/machine-fault.ts";
import { Failure, usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { buildImage } from "./build-image.ts";
import type { OnlyOn, Processors } from "./runnable.ts";

/** Without a `platform` it builds for the nodes. Among several processors it prefers this computer's, which needs no emulation. */
export async function buildForNodes(
  context: string,
  { build = {}, processors }: WorkloadFile,
  nodes: Processors,
  shell: Pick<Shell, "env" | "err">,
): Promise<string> {
  if (build.platform !== undefined) return buildImage(context, build, shell);
  const wanted = processors ?? ((await nodes()) ?? []).map(processorName).toSorted();
  const isOwn = wanted.length === 0 || wanted.includes(processorName(process.arch));
  return buildImage(context, isOwn ? build : { ...build, platform: `linux/${wanted[0]}` }, shell);
}

/** Throws a Failure. */
export async function readArchiveSettings(path: string): Promise<ImageSettings> {
  const { readArchivedSettings } = await import("@aether/node/internal/agent/workloads/archive/image");
  return readArchivedSettings(path).catch((error: unknown) => {
    const why = error instanceof UnfitArchive ? error.message : `cannot be read: ${faultText(error)}`;
    throw usage(printable(`its archive ${why}`), "make it with docker save or podman save");
  });
}

/**
 * Refuses an image that no node of its pool can run. What cannot be found out here is left to the nodes. The file's `processors` count in
 * place of the image's, which is how a node that emulates another processor is used.
 */
export async function expectProcessor(
  name: string,
  { processors: written }: WorkloadFile,
  nodes: Processors,
  readSettings: () => Promise<ImageSettings>,
): Promise<OnlyOn> {
  const present = (await nodes())?.map(processorName).toSorted();
  if (present === undefined) return undefined;
  const wanted = written ?? (await readSettings().catch(unlessFailure))?.processors ?? [];
  const able = present.filter((processor) => wanted.length === 0 || runsOneOf(processor, wanted));
  if (able.length === present.length) return undefined;
  if (able.length > 0) return wanted;
  throw usage(
    printable(`${name} is for ${wanted.join(" and ")}, and the nodes of its pool have ${present.join(" and ")}`),
    `use an image for linux/${present[0]}, and check platform; if the nodes emulate it, write processors = ["${present[0]}"]`,
  );
}

/** An image is built for one processor. Its workload names that also while all known nodes have it, since a node with another may join. */
export async function readBuiltProcessors(archive: string): Promise<OnlyOn> {
  const { processors = [] } = (await readArchiveSettings(archive).catch(unlessFailure)) ?? {};
  return processors.length === 0 ? undefined : processors;
}

function unlessFailure(error: unknown): undefined {
  if (!(error instanceof Failure)) throw error;
}
