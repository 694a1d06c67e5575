import { join } from "node:path";
import { expect, it } from "vitest";
import type { Shell } from "../../base/terminal/shell.ts";
import { thisComputer } from "../../delivery/compose/computer.ts";
import { prepareProject } from "../../delivery/compose/deploy.ts";
import { readInput } from "../../delivery/compose/load.ts";
import { projectWith } from "../../delivery/compose/testing/folder.ts";
import type { MadePlan } from "../plan.ts";
import { requireProposable } from "./create.ts";

/** Checks the plan of a project with this service, and returns what is printed. */
async function propose(keys: string, reasons: readonly string[] = []): Promise<string> {
  const compose = `name: shop\nservices:\n  web: { image: "site:1", ${keys} }\n`;
  const folder = projectWith({ "compose.yaml": compose, "data/PG_VERSION": "17" });
  const named = { files: [join(folder, "compose.yaml")], envFiles: [], profiles: [] };
  let printed = "";
  const shell = { err: (text: string): void => void (printed += text), inIsTerminal: false } as Shell;
  const project = prepareProject(readInput(named, thisComputer({}), {}), shell, () => false);
  const plan = {
    changes: [{ kind: "application", name: "shop", deployments: ["web.1"] }],
    fit: { waiting: [{ name: "web", reasons }] },
  };
  await requireProposable({ plan, projects: [project], changedSecrets: [] } as unknown as MadePlan);
  return printed;
}

it("a project is proposed only if a node has its port free", async () => {
  expect(await propose('ports: ["9100:80"]')).toBe("");
  await expect(propose('ports: ["9100:80"]', ["port: 9100/tcp is in use"])).rejects.toThrow("no node has the ports of web free");
});

it("a script cannot propose a folder that would start empty without saying so", async () => {
  await expect(propose('volumes: ["./data:/data"]')).rejects.toMatchObject({ hint: expect.stringContaining("--start-empty") });
});
