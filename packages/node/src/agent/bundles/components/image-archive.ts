/**
 * One image as a tar archive that both Docker and containerd load: an OCI layout with the `manifest.json` of `docker save` beside it.
 * The layers stay compressed, as the registry had them.
 */
import { createReadStream, createWriteStream } from "node:fs";
import { pipeline } from "node:stream/promises";
import { imageBlobName, type BundledImage } from "@aether/core/internal/bundles/components/images";
import type { Component } from "@aether/core/internal/bundles/format/role-index";
import { padding, tarEnd, tarHeader } from "../../../host/tar.ts";
import type { HostChange } from "../launcher/component.ts";
import { findFile } from "../launcher/steps.ts";

/** A name with a digest is none that Docker can give to a loaded image. */
export const tagsOf = ({ names }: BundledImage): readonly string[] => names.filter((name) => !name.includes("@"));

export async function writeImageArchive(
  path: string,
  image: BundledImage,
  component: Component,
  change: HostChange,
): Promise<void> {
  const { id, manifest, layers, names } = image;
  const size = findFile(component, imageBlobName(manifest.digest)).bytes;
  const documents = {
    "oci-layout": { imageLayoutVersion: "1.0.0" },
    "index.json": {
      schemaVersion: 2,
      manifests: names.map((name) => ({ ...manifest, size, annotations: { "io.containerd.image.name": name } })),
    },
    "manifest.json": [{ Config: imageBlobName(id), RepoTags: tagsOf(image), Layers: layers.map(imageBlobName) }],
  };
  async function* entries(): AsyncGenerator<Buffer> {
    for (const [name, value] of Object.entries(documents)) {
      const bytes = Buffer.from(JSON.stringify(value));
      yield Buffer.concat([tarHeader({ name, size: bytes.length }), bytes, padding(bytes.length)]);
    }
    for (const digest of new Set([manifest.digest, id, ...layers])) {
      const file = findFile(component, imageBlobName(digest));
      yield tarHeader({ name: file.name, size: file.bytes });
      yield* createReadStream(await change.stage(file), { highWaterMark: 1 << 20 });
      yield padding(file.bytes);
    }
    yield tarEnd;
  }
  await pipeline(entries(), createWriteStream(path, { mode: 0o600 }));
}
