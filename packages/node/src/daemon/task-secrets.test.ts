/** How fetched values reach a task, and what the node keeps of them. */
import { mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import type { FetchedSecret } from "@aether/core/internal/workloads/secret/names";
import { rewriteFile } from "../agent/workloads/resources/rewrite-file.ts";
import { fileWithSecrets, secretsIn, withSecrets } from "../agent/workloads/resources/secrets.ts";
import { TaskSecrets } from "../agent/workloads/resources/task-secrets.ts";
import { runPath } from "../agent/workloads/runtime/launcher.ts";
import { dataDirOf, taskOf } from "../agent/workloads/runtime/testing/task.ts";
import type { SecretOutage } from "../agent/workloads/tasks/ports.ts";
import { agentFolder } from "../cluster/configuration/agent-folder.ts";

const text = "${secrets:cert} ${secrets:key}";
const away = { fault: "no member", isOutage: true };

function box(template: Parameters<typeof taskOf>[0] = {}) {
  const task = taskOf({ environment: { A: text }, ...template }, { tenant: "shop" });
  const reboot = (): void => rmSync(runPath(task), { recursive: true, force: true });
  onTestFinished(() => (reboot(), rmSync(dataDirOf(task), { recursive: true })));
  const outages = new Array<SecretOutage | null>();
  const warnings = new Array<string>();
  /** Each start is that of a new agent process. */
  async function start(cert: string | FetchedSecret, key = cert, stale: FetchedSecret = away): Promise<string> {
    const answerOf = (reference: string) => {
      const answer = { "tenants/shop/cert": cert, "tenants/shop/key": key }[reference]!;
      return typeof answer === "string" ? { value: btoa(answer) } : answer;
    };
    const log = { info: () => undefined, warn: (event: string) => void warnings.push(event) };
    const secrets = new TaskSecrets({
      folder: agentFolder(dataDirOf(task)),
      key: "key",
      log,
      fetchSecrets: async (all) => all.map(answerOf),
      fetchStaleSecrets: async (all) => all.map(() => stale),
    });
    outages.push(await secrets.fetch(task));
    if (outages.at(-1)?.hasCopy === false) return "waits";
    return withSecrets(text, task.tenant, (await secrets.of(task)).read);
  }
  return { task, start, reboot, outages, warnings };
}

it("the copy outlasts the agent but not the boot, and never mixes old and new", async () => {
  const { task, start, reboot } = box();
  expect([await start(away), await start("c1", "k1"), await start("c2", away)]).toEqual(["waits", "c1 k1", "c1 k1"]);
  expect(readdirSync(task.folder)).toEqual([]);
  reboot();
  expect(await start(away)).toBe("waits");
});

it("after a boot it starts with what a member without a quorum has, which never replaces a copy; with none it warns", async () => {
  const { start, reboot, outages, warnings } = box();
  await start("c1", "k1");
  expect(await start(away, away, { value: btoa("stale") })).toBe("c1 k1");
  reboot();
  expect([await start(away), warnings.at(-1)]).toEqual(["waits", "secrets-missing"]);
  expect(await start(away, away, { value: btoa("stale") })).toBe("stale stale");
  expect(outages.at(-1)).toEqual({ why: "no member", hasCopy: true });
});

it("a removed secret fails the next start, unless the task stays; then the copy outlasts the boot too", async () => {
  const plain = box();
  const staying = box({ stay: true });
  const gone = { fault: "there is no secret", isOutage: false };
  for (const { start } of [plain, staying]) await start("c1", "k1");
  await expect(plain.start("c1", gone)).rejects.toThrow("there is no secret");
  expect(await plain.start(away)).toBe("waits");
  staying.reboot();
  expect([await staying.start(away), await staying.start("c1", gone)]).toEqual(["c1 k1", "c1 k1"]);
});

it("a secret that has lost its field holds back an ordered restart, which would stop what cannot start again", async () => {
  const { start, outages } = box();
  await start("c1", "k1");
  await expect(start("c2", { fault: "no such field", isOutage: false })).rejects.toThrow("no such field");
  expect(outages).toEqual([null, { why: "no such field", hasCopy: true }]);
});

it("so does one that is no text any more, unless it is a whole file", async () => {
  const files = [{ path: "key", content: "${secrets:cert}", mode: 0o600 }];
  const variable = box();
  const file = box({ environment: {}, files });
  for (const { start } of [variable, file]) await start("0\x82\0\xff\n", "k1").catch(() => undefined);
  expect([variable.outages, file.outages]).toEqual([[{ why: expect.stringContaining("is no text"), hasCopy: true }], [null]]);
});

it("a missing secret is told with what can help", () => {
  const read = secretsIn("/nonexistent");
  expect(() => read("nope")).toThrow(/^the cluster has no secret nope, .*secret set/);
  expect(() => read("dns/key")).toThrow(/under dns\/, .*use another name$/);
});

it("the node's file comes first, and the log says when it hides another value", async () => {
  const { task, start, warnings } = box();
  mkdirSync(join(dataDirOf(task), "secrets/tenants/shop"), { recursive: true });
  writeFileSync(join(dataDirOf(task), "secrets/tenants/shop/key"), "local\n");
  for (const key of [away, "local"]) expect([await start("c1", key), warnings]).toEqual(["c1 local", []]);
  expect([await start("c1", "k1"), warnings]).toEqual(["c1 local", ["secret-hidden"]]);
});

it("a text gets the value without its last line break; a file of just the reference gets every byte", () => {
  const fill = (content: string, value: Buffer) => fileWithSecrets(content, null, () => value);
  for (const encoding of ["utf8", "utf16le"] as const)
    expect(fill("a=${secrets:x};$${secrets:x}", Buffer.from("\uFEFF$& ${ö}\r\n", encoding)).toString()).toBe(
      "a=$& ${ö};${secrets:x}",
    );
  const binary = Buffer.from([0x30, 0x82, 0, 0xff, 0x0a]);
  expect(fill("${secrets:x}", binary)).toEqual(binary);
  expect(() => fill("a=${secrets:x}", binary)).toThrow("secret x is no text");
});

it.for([true, false])("a rewritten file keeps its mode, and its inode if it is bound (%s)", async (isBound) => {
  const file = join(box().task.folder, "file");
  writeFileSync(file, "a longer one", { mode: 0o440 });
  const before = statSync(file);
  await rewriteFile(file, Buffer.from("short"), isBound);
  expect([readFileSync(file, "utf8"), statSync(file).mode, statSync(file).ino === before.ino]).toEqual([
    "short",
    before.mode,
    isBound,
  ]);
});
