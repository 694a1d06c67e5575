/**
 * The settings of the component `images`. Its files are each image's manifest, configuration and layers as the registry has them, named as
 * in an OCI layout. So images, versions and roles that share a layer store and fetch it once.
 */
import { choice, digest, list, record, text, type TypeOf } from "../format/shape.ts";

export const imageStores = list(choice("docker", "rke2"), { least: 1, most: 2, unique: (store) => store });

const image = record({
  /** HOST/REPOSITORY:TAG, HOST/REPOSITORY@DIGEST, or both. */
  names: list(text(/^[a-z0-9[][\w.:/@[\]-]*$/, "the name of an image", 512), { least: 1, most: 2 }),
  /** The digest of its configuration, which holds the digests of its unpacked layers. */
  id: digest,
  /** The manifest for the host's processor. */
  manifest: record({ digest, mediaType: text(/^application\/[\w.+-]+$/, "a media type", 128) }),
  layers: list(digest, { most: 256 }),
});
export type BundledImage = TypeOf<typeof image>;

export const imagesSettings = record({ into: imageStores, images: list(image) });

export const imageBlobName = (of: string): string => `blobs/${of.replace(":", "/")}`;
