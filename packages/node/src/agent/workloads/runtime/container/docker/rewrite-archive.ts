/**
 * An image's archive as every Docker loads it: with a manifest.json of our own. Docker's classic store does not read an OCI layout. And the
 * names that an archive brings would replace those of the node's own images, so they are left out.
 */
import { Readable, type Writable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import { pack } from "tar-stream";
import { parseJson } from "@aether/core/internal/kernel/json";
import { processorName } from "@aether/core/internal/workloads/spec/processors";
import type { ArchiveEntry } from "../../../archive/entries.ts";
import { readArchive } from "../../../archive/read.ts";

interface Descriptor {
  readonly digest?: string;
  readonly platform?: { readonly os?: string; readonly architecture?: string };
}

/** An index or a manifest, after the OCI image specification. */
interface Document {
  readonly manifests?: readonly Descriptor[];
  readonly config?: Descriptor;
  readonly layers?: readonly Descriptor[];
}

const replaced = new Set(["manifest.json", "index.json", "oci-layout", "repositories"]);
/** Files up to `file` are read as JSON, until `all` have been kept. */
const documentBytesMax = { file: 2 ** 20, all: 16 * 2 ** 20 };
const nestingMax = 4;
const architecture = processorName(process.arch);

/** `written` rejects with what is wrong with the file. Destroy `tar` to end early. */
export function rewriteArchive(file: string): { readonly tar: Readable; readonly written: Promise<void> } {
  const packer = pack();
  const documents = new Map<string, unknown>();
  let room = documentBytesMax.all;
  const copyEntry = async ({ path: name, type, bytes: size, target: linkname, content }: ArchiveEntry): Promise<void> => {
    if (type !== "file") {
      packer.entry(
        type === "folder" ? { name, type: "directory" } : { name, type: type === "link" ? "symlink" : "link", linkname },
      );
      return;
    }
    const small = size <= documentBytesMax.file ? await buffer(await content()) : undefined;
    const document = small && room > 0 ? parseJson(small.toString()) : undefined;
    if (document !== undefined) {
      documents.set(name, document);
      room -= size;
    }
    if (!replaced.has(name))
      await pipeline(small ? [small] : await content(), packer.entry({ name, size }) as unknown as Writable);
  };
  const write = async (): Promise<void> => {
    await readArchive(file, copyEntry, { isStored: true });
    packer.entry({ name: "manifest.json" }, JSON.stringify([findImage(documents)]));
    packer.finalize();
  };
  const written = write();
  written.catch((error: unknown) => packer.destroy(error as Error));
  return { tar: Readable.from(packer as AsyncIterable<Buffer>, { objectMode: false }), written };
}

function findImage(documents: ReadonlyMap<string, unknown>): { readonly Config: unknown; readonly Layers: unknown } {
  const listed = documents.get("manifest.json");
  if (Array.isArray(listed)) {
    if (listed.length !== 1) throw new Error(`it has ${listed.length} images, and must have one`);
    const { Config, Layers } = (listed[0] ?? {}) as Record<string, unknown>;
    return { Config, Layers };
  }
  const pathOf = ({ digest = "" }: Descriptor): string => `blobs/${digest.replace(":", "/")}`;
  let document = documents.get("index.json") as Document | undefined;
  for (let depth = 0; depth < nestingMax && document?.manifests !== undefined; depth++) {
    const own = document.manifests.find(
      ({ platform }) => platform === undefined || (platform.os === "linux" && platform.architecture === architecture),
    );
    document = own && (documents.get(pathOf(own)) as Document | undefined);
  }
  if (document?.config === undefined) throw new Error(`it has no image for linux/${architecture}`);
  return { Config: pathOf(document.config), Layers: (document.layers ?? []).map(pathOf) };
}
