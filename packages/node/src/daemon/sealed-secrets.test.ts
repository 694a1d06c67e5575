import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { TaskSecrets } from "../agent/workloads/resources/task-secrets.ts";
import { dataDirOf, taskOf } from "../agent/workloads/runtime/testing/task.ts";
import { agentFolder } from "../cluster/configuration/agent-folder.ts";

function box(template: Parameters<typeof taskOf>[0] = { stay: true }) {
  const task = taskOf(template);
  const warnings = new Array<string>();
  onTestFinished(() => rmSync(dataDirOf(task), { recursive: true }));
  const log = { info: () => undefined, warn: (event: string) => void warnings.push(event) };
  /** `value`: what the source has. */
  async function start(value: string | null, { key = "key", id = task.id } = {}): Promise<string> {
    const source = join(dataDirOf(task), "secrets");
    mkdirSync(source, { recursive: true });
    if (value === null) rmSync(join(source, "db"), { force: true });
    else writeFileSync(join(source, "db"), value);
    const secrets = await new TaskSecrets({ folder: agentFolder(dataDirOf(task)), key, log }).of({ ...task, id });
    const text = secrets.read("db", {}).toString();
    await secrets.seal();
    return text;
  }
  return { folder: task.folder, warnings, start };
}

it("a start without the source gets the secret of the last start with it", async () => {
  const { start, folder, warnings } = box();
  expect([await start("old"), await start("new wörd"), await start(null)]).toEqual(["old", "new wörd", "new wörd"]);
  expect(warnings).toEqual(["sealed-secret-used"]);
  const { content } = JSON.parse(readFileSync(join(folder, "sealed.json"), "utf8")) as { content: string };
  expect(Buffer.from(content, "base64").includes("new wörd")).toBe(false);
});

it("a seal opens for no other key or task, and is written anew from the source", async () => {
  const { start, folder } = box();
  await start("word");
  cpSync(folder, join(folder, "../other"), { recursive: true });
  await expect(start(null, { id: "other" })).rejects.toThrow("is not in the agent's data folder");
  await expect(start(null, { key: "other" })).rejects.toThrow("is not in the agent's data folder");
  await start("word", { key: "other" });
  expect(await start(null, { key: "other" })).toBe("word");
});

it("nothing is sealed for a task that does not stay", async () => {
  const { start, folder } = box({});
  await start("word");
  expect(readdirSync(folder)).toEqual([]);
});
