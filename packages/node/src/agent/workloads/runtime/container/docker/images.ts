/** Docker's store of images: the classic one, or containerd's. */
import { succeeds } from "@aether/core/internal/kernel/succeeds";
import type { RegistryLogin } from "@aether/core/internal/workloads/secret/registry-login";
import { pullMsMax, type ImageConfig, type ImageStore } from "../engine.ts";
import { docker, expectSuccess, ifStatus, inspect } from "./api.ts";

const describe = (name: string) =>
  inspect<{ readonly Id: string; readonly Architecture?: string; readonly Config?: ImageConfig | null }>(`/images/${name}/json`);

export const dockerImages: ImageStore = {
  folder: "docker-images",
  saveCommand: "docker save",
  listIds: () => docker("GET", "/images/json?all=1"),
  has: async (id) => (await describe(`sha256:${id}`).catch(ifStatus(404))) !== null,
  remove: async (id) => void (await docker("DELETE", `/images/sha256:${id}`).catch(ifStatus(404))),

  async describe(id) {
    const { Architecture = "", Config } = await describe(`sha256:${id}`);
    return { id, processor: Architecture, config: Config ?? {} };
  },

  async measure() {
    const { LayersSize = 0 } = await inspect<{ readonly LayersSize?: number }>("/system/df?type=image");
    return { path: (await inspect<{ readonly DockerRootDir: string }>("/info")).DockerRootDir, bytes: LayersSize };
  },

  async load(archive, _folder, signal) {
    const { tar, written } = (await import("./rewrite-archive.ts")).rewriteArchive(archive);
    const loading = docker("POST", "/images/load?quiet=1", { tar, signal, timeoutMs: pullMsMax }).finally(() => tar.destroy());
    const [, stream] = await Promise.all([written, loading]);
    const id = /Loaded image ID: sha256:([0-9a-f]{64})/.exec(expectSuccess(stream))?.[1];
    if (id === undefined) throw new Error("Docker has found no image in it");
    return id;
  },

  async pull(reference, login, _task, signal) {
    await expectReadable(reference, login, signal);
    const options = { headers: loginHeaders(reference, login), signal, timeoutMs: pullMsMax };
    expectSuccess(await docker("POST", `/images/create?fromImage=${encodeURIComponent(reference)}`, options));
    return (await describe(reference)).Id.slice("sha256:".length);
  },
};

/**
 * Docker keeps manifests by digest (distribution/manifest.go in moby). It pulls an image that it has without asking the registry, or takes
 * the word of any registry that claims to have it too. So the login must be able to read it where Docker has it from.
 */
async function expectReadable(reference: string, login: RegistryLogin | null, signal: AbortSignal): Promise<void> {
  const digest = reference.slice(reference.indexOf("@"));
  const images = await inspect<readonly { readonly RepoDigests: readonly string[] | null }[]>("/images/json?all=1");
  const origins = images.flatMap(({ RepoDigests }) => RepoDigests ?? []).filter((name) => name.endsWith(digest));
  for (const origin of origins) {
    const headers = loginHeaders(origin, hostOf(origin) === hostOf(reference) ? login : null);
    if (await succeeds(docker("GET", `/distribution/${origin}/json`, { headers, signal }))) return;
  }
  if (origins.length > 0)
    throw new Error("the registry from which this node has the image denies access to it, or does not answer");
}

/** Docker leaves Docker Hub out of a name. */
const hostOf = (name: string): string => /^([^/]*[.:][^/]*|localhost)\//.exec(name)?.[1] ?? "docker.io";

/** The daemon wants the URL-safe alphabet with padding, which Node's base64url lacks. */
function loginHeaders(reference: string, login: RegistryLogin | null): Readonly<Record<string, string>> {
  if (login === null) return {};
  const json = JSON.stringify({ ...login, serveraddress: hostOf(reference) });
  return { "x-registry-auth": Buffer.from(json).toString("base64").replaceAll("+", "-").replaceAll("/", "_") };
}
