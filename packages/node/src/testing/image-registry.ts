/** Debian's docker-registry on loopback, and the example's image. */
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";

export interface ImageRegistry {
  readonly port: number;
  /** With the port. */
  readonly host: string;
  close(): Promise<void>;
}

export const hasRegistry = (): boolean => spawnSync("docker-registry", ["--version"]).status === 0;

/** Registries with the same folder hold the same images. `auth` is that section of its configuration. */
export async function startRegistry(folder: string, auth?: object): Promise<ImageRegistry> {
  const file = join(folder, "registry.yml");
  const storage = { filesystem: { rootdirectory: folder }, delete: { enabled: true } };
  writeFileSync(file, JSON.stringify({ version: "0.1", storage, http: { addr: "127.0.0.1:0" }, auth }));
  const child = spawn("setpriv", ["--pdeathsig", "KILL", "docker-registry", "serve", file], {
    stdio: ["ignore", "ignore", "pipe"],
  });
  const ended = once(child, "exit");
  let log = "";
  const port = await new Promise<number>((resolve, reject) => {
    child.once("exit", () => reject(new Error(`docker-registry has ended: ${log}`)));
    child.stderr.on("data", (chunk: Buffer) => {
      const found = /listening on 127\.0\.0\.1:(\d+)"/.exec((log += chunk.toString()));
      if (found !== null) resolve(Number(found[1]));
    });
  });
  return {
    port,
    host: `127.0.0.1:${port}`,
    close: async () => {
      child.kill("SIGKILL");
      await ended;
    },
  };
}

/** The login of {@link withPassword}. */
export const registryLogin = "reader:pä:ss word";

/** The section `auth` of a registry that wants a password. */
export function withPassword(folder: string): object {
  const path = join(folder, "htpasswd");
  writeFileSync(path, "reader:$2b$04$Zg0UuNR/7kYAEEBZ.dcx5OvL6hFC.4HjrQyqr1.S8gkSSLxSIDgM6\n");
  return { htpasswd: { realm: "test", path } };
}

export function buildExampleImage(archive: string): void {
  execFileSync("sh", [join(import.meta.dirname, "../../../../fixtures/workloads/container-image.sh"), archive]);
}

/** Pushes an OCI archive with the tags `single` (its manifest) and `tag` (an index). Resolves with the registry's digests. */
export async function pushArchive({ host }: ImageRegistry, repository: string, archive: string, tag = "latest") {
  const base = `http://${host}/v2/${repository}`;
  const file = (path: string) => execFileSync("tar", ["-xOf", archive, path], { maxBuffer: 2 ** 26 });
  const blob = ({ digest }: Descriptor) => file(`blobs/${digest.replace(":", "/")}`);
  async function put(url: string, type: string, body: Buffer): Promise<string> {
    const answer = await fetch(url, { method: "PUT", headers: { "content-type": type }, body: new Uint8Array(body) });
    if (answer.status !== 201) throw new Error(`PUT ${url}: ${await answer.text()}`);
    return answer.headers.get("docker-content-digest") ?? "";
  }
  const index = JSON.parse(file("index.json").toString()) as { mediaType: string; manifests: [Descriptor] };
  const [manifest] = index.manifests;
  const { config, layers } = JSON.parse(blob(manifest).toString()) as { config: Descriptor; layers: Descriptor[] };
  for (const part of [config, ...layers]) {
    const upload = (await fetch(`${base}/blobs/uploads/`, { method: "POST" })).headers.get("location");
    await put(`${upload}&digest=${part.digest}`, "application/octet-stream", blob(part));
  }
  return {
    single: await put(`${base}/manifests/single`, manifest.mediaType, blob(manifest)),
    latest: await put(`${base}/manifests/${tag}`, index.mediaType, file("index.json")),
  };
}

interface Descriptor {
  readonly mediaType: string;
  readonly digest: string;
}
