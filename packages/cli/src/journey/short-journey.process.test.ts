/** The journey of `npm test`, which needs no program but Node. */
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import type { StatusView } from "../cluster/cluster/status.ts";
import { exit } from "../base/terminal/failure.ts";
import { expectExit } from "../testing/expect-exit.ts";
import { Operator } from "../testing/operator.ts";

/** With `[members]`, the members keep their agents and entrances. */
const toml = '[cluster]\nname = "{name}"\nsize = 3\n\n[cloud]\nprovider = "local"\n\n[members]\n';
const patiently = { timeout: 90_000, interval: 500 };

it("a deployed application answers, also after the leader is killed, and a backup is made", { timeout: 300_000 }, async () => {
  const operator = new Operator("dev", toml);
  onTestFinished(() => operator.dispose(), 60_000);
  const folder = join(operator.folder, "shop");
  expectExit(await operator.bootstrap(), exit.done);
  expectExit(await operator.run("init", folder), exit.done);
  const deployed = await operator.run("deploy", join(folder, "blueprint.toml"));
  expectExit(deployed, exit.done);
  const url = deployed.stdout.trim().split("\n").at(-1) ?? "";
  const visit = async (): Promise<string> => (await fetch(url)).text();
  expect(await visit()).toContain("Hello from");

  const findLeader = async () => (await operator.json<StatusView>("cluster", "status")).leader;
  await expect.poll(findLeader, patiently).not.toBeNull();
  const first = (await findLeader()) ?? "";
  await operator.killMember(first);
  await expect.poll(async () => ((await findLeader()) ?? first) !== first, patiently).toBe(true);
  await expect.poll(visit, patiently).toContain("Hello from");

  await expect.poll(async () => (await operator.run("backup", "trigger")).stdout, patiently).toMatch(/commit \w+/);
  expectExit(await operator.run("backup", "verify"), exit.done);
});
