import { appendFileSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { logName } from "../runtime/shim.ts";
import { dataDirOf, taskOf } from "../runtime/testing/task.ts";
import { LastLinesReader, readLastLines } from "./last-lines.ts";

function lastLinesOf(log: string, ...secrets: readonly string[]): Promise<readonly string[]> {
  const folder = mkdtempSync(join(tmpdir(), "aether-lines-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, "output.log"), log);
  return readLastLines(join(folder, "output.log"), secrets);
}

it("are the last ten that have text, without colours and control characters", async () => {
  const numbers = Array.from({ length: 50 }, (_, index) => `línea ${index}`);
  expect(await lastLinesOf(`${numbers.join("\r\n")}\n\n\u001B[31mfatal\u001B[0m\u0007`)).toEqual([...numbers.slice(-9), "fatal"]);
  expect(await lastLinesOf("")).toEqual([]);
});

it("hide a secret, also encoded, wrapped, or at the cut of a long line", async () => {
  const secret = "correct-horse-battery";
  const log = [
    `password ${secret} refused`,
    `token ${Buffer.from(secret).toString("base64")}`,
    `wrapped ${secret.slice(0, 17)}\n${secret.slice(17)}.`,
    "cannot reach postgres://shop:hunter2@db/shop",
    `${"x".repeat(196)}${secret}${"y".repeat(200_000)}`,
  ];
  expect(await lastLinesOf(log.join("\n"), secret)).toEqual([
    "password *** refused",
    "token ***",
    "wrapped ***",
    "***.",
    "cannot reach postgres://shop:***@db/shop",
    `${"x".repeat(196)}***…`,
  ]);
});

it("stay within their limit where the masks are longer than a short secret", async () => {
  expect((await lastLinesOf("a ".repeat(100), "a"))[0]).toHaveLength(200);
});

it("leave out the runs of an earlier agent, which may have printed a secret that has been replaced since", async () => {
  const task = taskOf({ environment: { KEY: "${secrets:key}" } });
  onTestFinished(() => rmSync(dataDirOf(task), { recursive: true }));
  const print = (line: string) => appendFileSync(join(task.folder, logName), `${line}\n`);
  const earlierAgent = new LastLinesReader();
  await earlierAgent.beforeStart(task);
  print("first key: old-value");
  expect(await earlierAgent.read(task, ["old-value"])).toEqual(["first key: ***"]);

  const agent = new LastLinesReader();
  expect(await agent.read(task, ["new-value"])).toEqual([]);
  expect(await agent.read({ ...task, template: { ...task.template, environment: {} } }, [])).toHaveLength(1);
  for (const run of ["second", "third"]) {
    await agent.beforeStart(task);
    print(`${run} key: new-value`);
  }
  expect(await agent.read(task, ["new-value"])).toEqual(["second key: ***", "third key: ***"]);
});
