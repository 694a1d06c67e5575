/** Reads the images of a project that has been converted once, so that the next conversion can follow their settings. */
import type { Blueprint } from "@aether/core/internal/delivery/blueprint/parse";
import type { ParsedWorkload } from "@aether/core/internal/workloads/file/parse";
import { toSpec } from "@aether/core/internal/workloads/file/to-spec";
import type { ImageSettings } from "@aether/core/internal/workloads/spec/image-settings";
import { Failure, usage } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { buildForNodes, readArchiveSettings } from "../../workloads/artifact/image-processors.ts";
import { readKnownProcessors } from "../../workloads/artifact/processors.ts";
import { readRegistrySettings, type AskingCluster } from "../../workloads/registry/image-settings.ts";
import { pinTag, type Pins } from "../../workloads/workload/pin.ts";
import type { ServiceImage, ServiceImages } from "@aether/node/internal/delivery/compose/convert/conversion";

interface Cluster extends AskingCluster {
  /** Of the deployment that follows. It then asks for no tag again, and runs the very images whose settings were read. */
  readonly pins: Pins | undefined;
}

const partsOf = ({ services, jobs = [] }: Blueprint) => [...services, ...jobs];

export const unreadImages = (blueprint: Blueprint, fault: string): ServiceImages =>
  new Map(partsOf(blueprint).map(({ name }) => [name, { fault }]));

/** The blueprint's paths are absolute. A build that fails ends a deployment, and is only a fault of an import. */
export async function readImages(blueprint: Blueprint, shell: Shell, cluster?: Cluster): Promise<ServiceImages> {
  const readings = new Map<string, Promise<ServiceImage>>();
  const readOnce = (source: string, read: () => Promise<ImageSettings>): Promise<ServiceImage> => {
    return readings.getOrInsertComputed(source, () => read().then((settings) => ({ settings }), asFault));
  };
  const readFromRegistry = async (name: string): Promise<ImageSettings> => {
    const pinned = cluster?.pins && (await pinTag(name, cluster.tenant, cluster.api, shell, cluster.pins));
    return readRegistrySettings(pinned ?? name, shell, cluster);
  };
  const readImage = async ({ file, sources }: ParsedWorkload): Promise<ServiceImage> => {
    const { from, text = "" } = sources.find(({ key }) => key === "image") ?? {};
    if (from === "registry") return readOnce(text, () => readFromRegistry(text));
    if (from === "file") return readOnce(text, () => readArchiveSettings(text));
    if (from !== "build") return asFault(usage("it is a stored artifact", ""));
    const nodes = async () =>
      cluster === undefined ? null : readKnownProcessors(cluster.api, toSpec(file, {}).constraints.pool);
    const archive = await buildForNodes(text, file, nodes, shell);
    return readOnce(archive, () => readArchiveSettings(archive));
  };
  const parts = partsOf(blueprint);
  // Registries are asked all at once. Builds take turns, so that their output can be read.
  await Promise.all(parts.flatMap(({ workload }) => (workload.file.build === undefined ? readImage(workload) : [])));
  const images = new Map<string, ServiceImage>();
  for (const { name, workload } of parts)
    images.set(name, await (cluster === undefined ? readImage(workload).catch(asFault) : readImage(workload)));
  return images;
}

function asFault(error: unknown): ServiceImage {
  if (!(error instanceof Failure)) throw error;
  return { fault: error.message.replace(/^cannot find the digest of \S+: /, "") };
}
