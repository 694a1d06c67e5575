import { execFileSync } from "node:child_process";
import { hash } from "node:crypto";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

/** Writes an OCI archive without layers. As in those of Docker 25 to 28, its entries have the time of saving, and so has its index. */
export function saveImage(archive: string, architecture: string, config: object = {}, savedAt = "2026-01-01T00:00:00Z"): void {
  const folder = mkdtempSync(join(tmpdir(), "aether-image-"));
  mkdirSync(join(folder, "blobs/sha256"), { recursive: true });
  const store = (kind: string, document: object) => {
    const text = JSON.stringify(document);
    writeFileSync(join(folder, "blobs/sha256", hash("sha256", text)), text);
    const mediaType = `application/vnd.oci.image.${kind}.v1+json`;
    return { mediaType, digest: `sha256:${hash("sha256", text)}`, size: Buffer.byteLength(text) };
  };
  const manifest = store("manifest", {
    schemaVersion: 2,
    mediaType: "application/vnd.oci.image.manifest.v1+json",
    config: store("config", { os: "linux", architecture, config, rootfs: { type: "layers", diff_ids: [] } }),
    layers: [],
  });
  const annotations = { "org.opencontainers.image.created": savedAt };
  const manifests = [{ ...manifest, annotations, platform: { os: "linux", architecture } }];
  const index = { schemaVersion: 2, mediaType: "application/vnd.oci.image.index.v1+json", manifests };
  writeFileSync(join(folder, "index.json"), JSON.stringify(index));
  writeFileSync(join(folder, "oci-layout"), '{"imageLayoutVersion":"1.0.0"}');
  execFileSync("tar", ["-cf", archive, "-C", folder, "--sort=name", `--mtime=${savedAt}`, "blobs", "index.json", "oci-layout"]);
  rmSync(folder, { recursive: true });
}
