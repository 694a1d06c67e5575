import { execFileSync } from "node:child_process";
import { hash } from "node:crypto";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gzipSync } from "node:zlib";

/**
 * Writes an OCI archive. `layers` are tar archives. As in those of Docker 25 to 28, its entries have the time of saving, and so has its
 * index.
 */
export function saveImage(
  archive: string,
  architecture: string,
  config: object = {},
  savedAt = "2026-01-01T00:00:00Z",
  layers: readonly Buffer[] = [],
): void {
  const folder = mkdtempSync(join(tmpdir(), "aether-image-"));
  mkdirSync(join(folder, "blobs/sha256"), { recursive: true });
  const storeBytes = (type: string, bytes: Buffer) => {
    writeFileSync(join(folder, "blobs/sha256", hash("sha256", bytes)), bytes);
    return { mediaType: `application/vnd.oci.image.${type}`, digest: `sha256:${hash("sha256", bytes)}`, size: bytes.length };
  };
  const store = (kind: string, document: object) => storeBytes(`${kind}.v1+json`, Buffer.from(JSON.stringify(document)));
  const rootfs = { type: "layers", diff_ids: layers.map((layer) => `sha256:${hash("sha256", layer)}`) };
  const manifest = store("manifest", {
    schemaVersion: 2,
    mediaType: "application/vnd.oci.image.manifest.v1+json",
    config: store("config", { os: "linux", architecture, config, rootfs }),
    layers: layers.map((layer) => storeBytes("layer.v1.tar+gzip", gzipSync(layer))),
  });
  const annotations = { "org.opencontainers.image.created": savedAt };
  const manifests = [{ ...manifest, annotations, platform: { os: "linux", architecture } }];
  const index = { schemaVersion: 2, mediaType: "application/vnd.oci.image.index.v1+json", manifests };
  writeFileSync(join(folder, "index.json"), JSON.stringify(index));
  writeFileSync(join(folder, "oci-layout"), '{"imageLayoutVersion":"1.0.0"}');
  execFileSync("tar", ["-cf", archive, "-C", folder, "--sort=name", `--mtime=${savedAt}`, "blobs", "index.json", "oci-layout"]);
  rmSync(folder, { recursive: true });
}
