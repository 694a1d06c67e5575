/** Container images, by the OCI distribution API. The lock pins each tag to a digest, which covers all that is downloaded for it. */
import { readFile } from "node:fs/promises";
import { imageBlobName, type BundledImage } from "@aether/core/internal/bundles/components/images";
import type { RoleSpec } from "@aether/core/internal/bundles/spec/sections";
import { isRecord, parseJson } from "@aether/core/internal/kernel/json";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { authorizePull, findRepository, pinImage } from "../../workloads/registry/pin-image.ts";
import { parseReference } from "../../workloads/registry/reference.ts";
import { findChartImages } from "./chart-images.ts";
import { fetchChartTrees } from "./charts.ts";
import type { GatherContext, Gatherer } from "./gatherer.ts";

interface Manifest {
  readonly mediaType?: string;
  readonly manifests?: readonly {
    readonly digest: string;
    readonly platform?: { readonly os?: string; readonly architecture?: string };
  }[];
  readonly config?: { readonly digest: string };
  readonly layers?: readonly { readonly digest: string }[];
}

export const gatherImages: Gatherer = async (spec, context) => {
  if (spec.images === undefined) return undefined;
  const into = spec.images.into ?? (["docker", "rke2"] as const).filter((store) => spec[store] !== undefined);
  const images: BundledImage[] = [];
  const added = new Set<string>();
  const add = async (digest: string, path: string): Promise<void> => {
    if (added.size < added.add(digest).size) await context.addFile(imageBlobName(digest), { path });
  };
  const pins = await pinImages(await listImages(spec, spec.images, context), context);
  for (const [name, pinned] of pins) images.push(await gatherImage(name, pinned, context, add));
  const tags = images.flatMap(({ names }) => names.filter((name) => !name.includes("@")));
  const twice = tags.find((tag, at) => tags.indexOf(tag) !== at);
  if (twice !== undefined)
    throw usage(`${twice} is named with and without a digest, or with two`, "exclude or remove one of them");
  return { into, images };
};

/** With host and tag, so that two spellings of one image are equal. A name with only a digest gets no tag. */
function completeName(name: string): string {
  const { host, repository, tag, digest } = parseReference(name);
  const hasTag = digest === undefined || name.includes(`:${tag}@`);
  return `${host}/${repository}${hasTag ? `:${tag}` : ""}${digest === undefined ? "" : `@${digest}`}`;
}

async function listImages(
  spec: RoleSpec,
  section: NonNullable<RoleSpec["images"]>,
  context: GatherContext,
): Promise<readonly string[]> {
  const trees = section.auto_extract ? await fetchChartTrees(spec, context) : [];
  const found: string[] = [];
  for (const { name, tree } of trees) found.push(...(await findChartImages(tree, (text) => context.warn(`${name}/${text}`))));
  const isExcludedBy = (name: string, pattern: string): boolean =>
    pattern.endsWith("/*")
      ? [name, name.replace(/^docker\.io\//, "")].some((one) => one.startsWith(pattern.slice(0, -1)))
      : name === completeName(pattern);
  return [...new Set([...section.list, ...section.extra, ...found].map(completeName))]
    .filter((name) => !section.exclude.some((pattern) => isExcludedBy(name, pattern)))
    .toSorted();
}

/** All before the first download. Charts name many images, so all that are gone are told at once. */
async function pinImages(names: readonly string[], context: GatherContext): Promise<ReadonlyMap<string, string>> {
  const pins = new Map<string, string>();
  const missing: string[] = [];
  for (const name of names) {
    try {
      pins.set(name, await context.pin(`image ${name}`, async () => (await pinImage(name, context.env)).split("@")[1] ?? ""));
    } catch (error) {
      if (!(error instanceof Failure) || error.code !== exit.notFound) throw error;
      missing.push(name);
    }
  }
  if (missing.length === 0) return pins;
  const message = ["their registries do not have these images:", ...missing].join("\n  ");
  throw new Failure(exit.notFound, message, "correct the names, or list under images.exclude those that you do not need");
}

async function gatherImage(
  name: string,
  pinned: string,
  context: GatherContext,
  add: (digest: string, path: string) => Promise<void>,
): Promise<BundledImage> {
  const image = parseReference(name);
  const { architecture } = context.target;
  const url = await findRepository(image);
  const refuse = (why: string) =>
    new Failure(exit.failed, `the image ${name} ${why}`, "name another image, or list it under exclude");
  const fetch = (kind: "manifests" | "blobs", digest: unknown): Promise<string> => {
    if (typeof digest !== "string" || !/^sha256:[0-9a-f]{64}$/.test(digest)) throw refuse("has a part without a SHA-256 digest");
    return context.download({ url: `${url}/${kind}/${digest}`, digest, headers: () => authorizePull(image, context.env) });
  };
  const read = async <T>(path: string): Promise<T> => {
    const value = parseJson(await readFile(path, "utf8"));
    if (!isRecord(value)) throw refuse("has a manifest or configuration that is not JSON");
    return value as T;
  };
  const { manifests } = await read<Manifest>(await fetch("manifests", pinned));
  const digest = Array.isArray(manifests)
    ? (manifests as NonNullable<Manifest["manifests"]>).find(
        ({ platform }) => platform?.os === "linux" && platform.architecture === architecture,
      )?.digest
    : pinned;
  if (digest === undefined) throw refuse(`is not made for linux/${architecture}`);
  const manifestPath = await fetch("manifests", digest);
  const { config, layers, mediaType = "application/vnd.oci.image.manifest.v1+json" } = await read<Manifest>(manifestPath);
  if (config === undefined || layers === undefined) throw refuse("has a manifest of Docker's retired schema 1");
  const configPath = await fetch("blobs", config.digest);
  const made = await read<{ readonly architecture?: unknown }>(configPath);
  if (made.architecture !== architecture) throw refuse(`is not made for linux/${architecture}`);
  await add(digest, manifestPath);
  await add(config.digest, configPath);
  for (const layer of layers) await add(layer.digest, await fetch("blobs", layer.digest));
  const repository = `${image.host}/${image.repository}`;
  const purl = `pkg:oci/${image.repository.split("/").at(-1)}@${encodeURIComponent(pinned)}?repository_url=${repository}`;
  context.addToSbom({ type: "container", name: repository, version: image.digest ?? image.tag, purl, digest: pinned });
  const [tagged = name] = name.split("@");
  return {
    names: [...(tagged === repository ? [] : [tagged]), ...(image.digest === undefined ? [] : [`${repository}@${image.digest}`])],
    id: config.digest,
    manifest: { digest, mediaType },
    layers: layers.map((layer) => layer.digest),
  };
}
