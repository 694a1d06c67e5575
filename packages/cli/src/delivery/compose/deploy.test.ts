import { expect, it } from "vitest";
import type { Api } from "../../base/context/api.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { readComposeBlueprint } from "./deploy.ts";
import { projectWith } from "./testing/folder.ts";

async function deploy() {
  const folder = projectWith({ "compose.yaml": "services:\n  db: { image: postgres, mem_limit: 1g, cpus: 1 }\n" });
  const call = { args: { file: folder }, texts: () => [], switched: () => false } as unknown as Invocation;
  const warnings: string[] = [];
  const shell = { env: {}, err: (text: string) => warnings.push(text) } as unknown as Shell;
  const noVolumes = Buffer.from(`${JSON.stringify({ index: 1, volumes: [], services: [] })}\n`);
  const api = {
    call: async () => ({ featureLevel: 9, grants: [], isNetworkEnforced: true }),
    bytes: async () => [noVolumes],
  } as unknown as Api;
  const blueprint = readComposeBlueprint(call, shell, {}, async () => new Map());
  // The command asks once for its dry run, and once for the deployment.
  await blueprint.forCluster(api);
  const { services } = await blueprint.forCluster(api);
  return { ports: services[0]?.workload.file.ports, warnings };
}

it("a database that Compose does not publish is deployed with a private port", async () => {
  expect(await deploy()).toEqual({ ports: [{ name: "tcp-5432", protocol: "tcp", to: 5432, private: true }], warnings: [] });
});

it("a project under another name is a preview, with secrets and a peer group of its own", () => {
  const folder = projectWith({
    "compose.yaml": "name: shop\nservices:\n  db: { image: postgres, environment: { POSTGRES_PASSWORD: hunter22 } }\n",
  });
  const call = { args: { file: folder }, texts: () => [], switched: () => false } as unknown as Invocation;
  const { name, copy, services } = readComposeBlueprint(call, { env: {} } as unknown as Shell, { name: "shop-pr-12" });
  expect({ name, copy }).toEqual({ name: "shop-pr-12", copy: { copyOf: "shop", isPreview: true } });
  expect(services[0]?.workload.file).toMatchObject({
    peer_group: "shop-pr-12",
    environment: { POSTGRES_PASSWORD: "${secrets:shop-pr-12/db.POSTGRES_PASSWORD}" },
  });
});
