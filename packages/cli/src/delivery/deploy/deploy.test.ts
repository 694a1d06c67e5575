import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import type { Api } from "../../base/context/api.ts";
import type { Connection } from "../../base/context/connection.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { parseEverydayLine } from "../../everyday-commands.ts";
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

it("a tag is one digest for all services, in the plan and in the deployment", async () => {
  const image = await serveMovingTag();
  const services = ["web", "api"].map((name) => `[[services]]\nname = "${name}"\nimage = "${image}"\n`);
  const folder = projectWith({ "blueprint.toml": `name = "shop"\n${services.join("")}` });
  const api = {
    call: async () => ({ featureLevel: 8, names: [] }),
    bytes: async () => [Buffer.from('{"index":1,"nodes":[]}\n')],
  };
  const connection = { api: api as unknown as Api, context: { certificate: "" } } as Connection;
  const shell = { env: {}, home: folder, err: () => undefined } as unknown as Shell;
  const parsed = parseEverydayLine(["deploy", join(folder, "blueprint.toml")]);
  if (parsed?.kind !== "run") throw new Error("the line was not understood");
  const requests = prepareRequests(await readBlueprint(parsed.call, shell), { connection, call: parsed.call, shell });

  const digests = JSON.stringify([await requests.forPlan(), await requests.forDeployment()]).match(/sha256:\d+/g);

  expect(digests).toHaveLength(4);
  expect(new Set(digests).size).toBe(1);
});
