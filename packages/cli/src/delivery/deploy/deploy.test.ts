import { once } from "node:events";
import { chmodSync, readFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import type { Api } from "../../base/context/api.ts";
import type { Connection } from "../../base/context/connection.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { parseEverydayLine } from "../../everyday-commands.ts";
import { saveImage } from "../../testing/image-archive.ts";
import { projectWith } from "../compose/testing/folder.ts";
import { prepareRequests, readBlueprint } from "./deploy.ts";

/** Its tag moves to another digest after each question. */
async function serveMovingTag(): Promise<string> {
  let count = 0;
  const server = createServer((_request, response) => {
    const digest = `sha256:${String(++count).padStart(64, "0")}`;
    response.writeHead(200, { "content-type": "application/vnd.oci.image.index.v1+json", "docker-content-digest": digest }).end();
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  onTestFinished(() => void server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}/site:1`;
}

async function prepareFolder(folder: string, api: object, file = "blueprint.toml") {
  const connection = { api: api as Api, context: { certificate: "" } } as Connection;
  const shell = { env: { PATH: folder }, home: folder, err: () => undefined } as unknown as Shell;
  const parsed = parseEverydayLine(["deploy", join(folder, file)]);
  if (parsed?.kind !== "run") throw new Error("the line was not understood");
  const read = await readBlueprint(parsed.call, shell);
  const pins = new Map();
  const blueprint = "forCluster" in read ? await read.forCluster(connection.api, undefined, pins) : read;
  return prepareRequests(blueprint, { connection, call: parsed.call, shell }, pins);
}

it("a tag is one digest for all services, in the plan and in the deployment", async () => {
  const image = await serveMovingTag();
  const services = ["web", "api"].map((name) => `[[services]]\nname = "${name}"\nimage = "${image}"\n`);
  const folder = projectWith({ "blueprint.toml": `name = "shop"\n${services.join("")}` });
  const api = {
    call: async () => ({ featureLevel: 8, names: [] }),
    bytes: async () => [Buffer.from('{"index":1,"nodes":[]}\n')],
  };
  const requests = await prepareFolder(folder, api);

  const digests = JSON.stringify([await requests.forPlan(), await requests.forDeployment()]).match(/sha256:\d+/g);

  expect(digests).toHaveLength(4);
  expect(new Set(digests).size).toBe(1);
});

it("a Compose project is deployed with the digest that its tag had when the image's settings were read", async () => {
  const folder = projectWith({ "compose.yaml": `services:\n  web: { image: "${await serveMovingTag()}" }\n` });
  const api = {
    call: async () => ({ featureLevel: 9, names: [], grants: [], isNetworkEnforced: true }),
    bytes: async () => [Buffer.from('{"index":1,"nodes":[],"volumes":[],"services":[]}\n')],
  };
  const requests = await prepareFolder(folder, api, "compose.yaml");

  expect(JSON.stringify(await requests.forPlan()).match(/sha256:\d+/g)).toEqual([`sha256:${"1".padStart(64, "0")}`]);
});

/** Each service runs on a node of its own name, which has this processor. */
function clusterRunning(processors: Readonly<Record<string, string>>) {
  const nodes = Object.entries(processors).map(([name, processor]) => {
    const agent = { joined: true, level: 8, pool: "default", release: { platform: `linux-${processor}` } };
    return { name, roles: ["agent"], agent };
  });
  const call = async (_method: string, path: string) => {
    const name = Object.keys(processors).find((service) => path.includes(service));
    const workload = { spec: { template: {} }, instances: [{ node: name }] };
    return { featureLevel: 8, names: [{ matches: [{ id: name }] }], sides: [{ workload: name }], ...workload };
  };
  return { call, bytes: async () => [Buffer.from(`${JSON.stringify({ index: 1, nodes })}\n`)] };
}

it("services with one build context are each built for the processor that they run on", async () => {
  const services = ["front", "back"].map((name) => `[[services]]\nname = "${name}"\nbuild = { context = "." }\n`);
  const docker = '#!/bin/sh\necho "$*" >>"${0%/*}/calls"\ncase $1 in save) /bin/cat "${0%/*}/image.tar";; esac\n';
  const folder = projectWith({ "blueprint.toml": `name = "shop"\n${services.join("")}`, docker });
  chmodSync(join(folder, "docker"), 0o755);
  saveImage(join(folder, "image.tar"), "s390x", {});
  const requests = await prepareFolder(folder, clusterRunning({ front: "s390x", back: "riscv64" }));

  await requests.forPlan();

  expect(readFileSync(join(folder, "calls"), "utf8").match(/linux\/\w+/g)).toEqual(["linux/s390x", "linux/riscv64"]);
});
