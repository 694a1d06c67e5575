/** The probe's images: this computer's static BusyBox, the script, and a few files with known owners. */
import { execFileSync } from "node:child_process";
import { hash } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { pushArchive, startRegistry } from "@aether/node/internal/testing/image-registry";
import { probeFolder } from "./projects.ts";

const layerScript = `umask 022; mkdir root; cd root
mkdir -p bin etc run data home/app; mkdir -m 1777 tmp
cp "$(command -v busybox)" bin/; install "$1/probe.sh" probe
for program in ash env wget $2; do ln -s busybox bin/$program; done
printf 'root:x:0:0::/root:\\napp:x:1000:1000::/home/app:\\n' >etc/passwd
printf 'root:x:0:\\nvideo:x:44:\\nstaff:x:50:app\\napp:x:1000:\\n' >etc/group
echo seed >data/seed; chmod 750 data; chown -R 1000:1000 data home/app
tar --numeric-owner -c .`;

const settingsByTag = {
  latest: {},
  bare: {},
  settings: {
    User: "app",
    Cmd: ["of", "image"],
    WorkingDir: "/home/app",
    Volumes: { "/data": {} },
    ExposedPorts: { "8000/tcp": {} },
    StopSignal: "SIGINT",
    Healthcheck: { Test: ["CMD", "wget", "-q", "-O", "-", "127.0.0.1:8000"], Interval: 10e9 },
  },
};

/** Makes `storage` the folder of a registry that has them. */
export async function buildProbeImages(storage: string): Promise<void> {
  mkdirSync(storage);
  const registry = await startRegistry(storage);
  try {
    for (const [tag, settings] of Object.entries(settingsByTag))
      await pushArchive(registry, "library/probe", writeArchive(join(storage, tag), tag === "bare" ? "" : "sh", settings), tag);
  } finally {
    await registry.close();
  }
}

function writeArchive(folder: string, shell: string, settings: object): string {
  mkdirSync(join(folder, "blobs/sha256"), { recursive: true });
  const typeOf = (kind: string): string => `application/vnd.oci.image.${kind}`;
  const store = (kind: string, content: Buffer | string) => {
    writeFileSync(join(folder, "blobs/sha256", hash("sha256", content)), content);
    return { mediaType: typeOf(kind), digest: `sha256:${hash("sha256", content)}`, size: content.length };
  };
  const layer = execFileSync("sh", ["-ec", layerScript, "sh", probeFolder, shell], { cwd: folder, maxBuffer: 2 ** 26 });
  const platform = { os: "linux", architecture: process.arch === "x64" ? "amd64" : process.arch };
  const config = {
    ...platform,
    rootfs: { type: "layers", diff_ids: [`sha256:${hash("sha256", layer)}`] },
    history: [{ created: "2026-01-01T00:00:00Z" }],
    config: { Entrypoint: ["/probe"], Env: ["PATH=/bin"], ...settings },
  };
  const manifest = {
    schemaVersion: 2,
    mediaType: typeOf("manifest.v1+json"),
    config: store("config.v1+json", JSON.stringify(config)),
    layers: [store("layer.v1.tar+gzip", gzipSync(layer))],
  };
  const manifests = [{ ...store("manifest.v1+json", JSON.stringify(manifest)), platform }];
  writeFileSync(join(folder, "index.json"), JSON.stringify({ schemaVersion: 2, mediaType: typeOf("index.v1+json"), manifests }));
  execFileSync("tar", ["-cf", "image.tar", "index.json", "blobs"], { cwd: folder });
  return join(folder, "image.tar");
}
