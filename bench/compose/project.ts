/** Five services in three levels. Each listens only once those below it answer, so the page of `web` shows that all five run. */
import { execFileSync } from "node:child_process";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { processorName } from "@aether/core/internal/workloads/spec/processors";
import { pushArchive, startRegistry } from "@aether/node/internal/testing/image-registry";
import { saveImage } from "../../packages/cli/src/testing/image-archive.ts";

/** Also the text of the image's page. */
export type Tag = "one" | "two";

const dependencies = { db: [], cache: [], api: ["db", "cache"], worker: ["db"], web: ["api", "worker"] };

const layerScript = `mkdir bin etc; cp "$(command -v busybox)" bin/
for program in sh httpd sleep wget timeout; do ln -s busybox bin/$program; done; tar -c bin etc`;

/** Swarm ignores `depends_on`, so the program waits too. */
const serverScript = (tag: Tag): string => `trap exit TERM
for url in $NEEDS; do until timeout 1 wget -q -O /dev/null $url; do sleep 0.1; done; done
echo ${tag} >index.html; httpd -f -p 8000 & wait`;

/** Makes `storage` the folder of a registry that has both tags. */
export async function buildImages(storage: string): Promise<void> {
  mkdirSync(storage);
  const layer = execFileSync("sh", ["-ec", layerScript], { cwd: storage, maxBuffer: 2 ** 26 });
  const archive = join(storage, "image.tar");
  const registry = await startRegistry(storage);
  try {
    for (const tag of ["one", "two"] as const) {
      const settings = { Cmd: ["sh", "-c", serverScript(tag)], Env: ["PATH=/bin"], ExposedPorts: { "8000/tcp": {} } };
      saveImage(archive, processorName(process.arch), settings, undefined, [layer]);
      await pushArchive(registry, "library/site", archive, tag);
    }
  } finally {
    await registry.close();
  }
}

export interface Project {
  readonly name: string;
  readonly port: number;
  /** Of `web`. */
  readonly tag: Tag;
}

/** The keys that Swarm reads as Compose does. */
function describeService(name: string, needs: readonly string[], { tag }: Project): object {
  return {
    image: `site:${name === "web" ? tag : "one"}`,
    environment: { NEEDS: needs.map((other) => `http://${other}:8000/`).join(" ") },
    healthcheck: { test: ["CMD", "wget", "-q", "-O", "/dev/null", "http://127.0.0.1:8000/"], interval: "1s", retries: 60 },
    ...(name === "db" && { volumes: ["data:/data"] }),
  };
}

export function formatComposeFile(project: Project): string {
  const services = Object.entries(dependencies).map(([name, needs]) => [
    name,
    {
      ...describeService(name, needs, project),
      depends_on: Object.fromEntries(needs.map((other) => [other, { condition: "service_healthy" }])),
      ...(name === "web" && { ports: [`${project.port}:8000`] }),
    },
  ]);
  return JSON.stringify({
    name: project.name,
    services: Object.fromEntries(services),
    volumes: { data: {} },
    // Compose takes a container for good at its first passed check.
    "x-aether": { deployment: { healthy_for: "0s" } },
  });
}

/** Without Swarm's virtual addresses and routing mesh, which need a kernel with IPVS. */
export function formatStackFile(project: Project): string {
  const services = Object.entries(dependencies).map(([name, needs]) => [
    name,
    {
      ...describeService(name, needs, project),
      deploy: { endpoint_mode: "dnsrr" },
      ...(name === "web" && { ports: [{ target: 8000, published: project.port, mode: "host" }] }),
    },
  ]);
  return JSON.stringify({ version: "3.8", services: Object.fromEntries(services), volumes: { data: {} } });
}
