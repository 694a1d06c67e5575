/** docs/handbook/alerts.md on a real cluster: three members, one agent, a web server and a program. */
import { createHmac } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Verdict } from "@aether/core/internal/monitoring/health/shapes";
import type { NotificationJson } from "@aether/core/internal/monitoring/receiver/text";
import { startHook } from "@aether/node/internal/monitoring/alerts/testing/hook";
import { afterAll, beforeAll, expect, it } from "vitest";
import { exit } from "../../base/terminal/failure.ts";
import { expectExit } from "../../testing/expect-exit.ts";
import { Operator } from "../../testing/operator.ts";

const operator = new Operator("told", '[cluster]\nname = "{name}"\nsize = 3\n[cloud]\nprovider = "local"\n');
const hook = await startHook();
const signingKey = "key-of-the-hook";
const hiddenPath = "/hidden-path";
const patiently = { timeout: 90_000, interval: 200 };

/** No word has a space. */
async function typed(line: string, code: number = exit.done) {
  const ended = await operator.run(...line.split(" "));
  expectExit(ended, code);
  return ended;
}
const messages = () =>
  hook.received.filter(({ path }) => path === hiddenPath).map(({ body }) => JSON.parse(body) as NotificationJson);
const titles = () => messages().map(({ title }) => title);
const beats = () => hook.received.filter(({ path }) => path === "/alive").length;

async function setSecret(name: string, value: string): Promise<void> {
  writeFileSync(join(operator.folder, "value"), `${value}\n`);
  await typed(`secret set alerts/${name} @${join(operator.folder, "value")}`);
}

let agent = "";

beforeAll(async () => {
  expectExit(await operator.bootstrap(), exit.done);
  await typed("cluster scale --agents 1");
  agent = operator.instances("agent-instances")[0]!.name;
  await setSecret("url", hook.url + hiddenPath);
  await setSecret("key", signingKey);
});
afterAll(async () => {
  hook.close();
  await operator.dispose();
});

it("a new cluster is healthy", async () => {
  expect((await typed("health")).stdout).toMatch(/^cluster told is healthy: 3 of 3 voters answer, n\d leads\n$/);
});

it("refuses a credential in the clear, without repeating it", async () => {
  const { stderr } = await typed("alert receiver set ops --type slack --url https://hooks.example.org/T0/plain-key", exit.usage);
  expect(stderr).toContain("${secrets:alerts/");
  expect(stderr).not.toContain("plain-key");
});

it("keeps a token from following a changed address", async () => {
  await typed(`alert receiver set moved --type webhook --url ${hook.url}/a --token \${secrets:alerts/key} --only nothing`);
  expect((await typed("alert receiver set moved --url http://127.0.0.1:9/a", exit.usage)).stderr).toContain("the old --token");
  await typed("alert receiver remove moved");
});

it("a test reaches a webhook, signed, and a program on an agent once it is there", async () => {
  await typed(
    "alert receiver set ops --type webhook --url ${secrets:alerts/url} --secret ${secrets:alerts/key} --group 0 --only disk",
  );
  await typed(`alert receiver set sms --type command --program note --node ${agent} --group 0 --only disk`);
  const { stdout } = await typed("alert receiver test", exit.failed);
  expect(stdout).toContain("ops: the test has arrived");
  const { headers, body } = hook.received[0]!;
  const signed = `${String(headers["webhook-id"])}.${String(headers["webhook-timestamp"])}.${body}`;
  expect(headers["webhook-signature"]).toBe(`v1,${createHmac("sha256", signingKey).update(signed).digest("base64")}`);

  const file = /sms: FAILED: on agent \S+ there is no program (\S+)/.exec(stdout)![1]!;
  mkdirSync(join(file, ".."));
  writeFileSync(file, `#!/bin/sh\necho "$AETHER_ALERT_TITLE" >>${operator.folder}/notes\n`, { mode: 0o755 });
});

it("a drill restores rules, thresholds and receivers, and tells these nothing", async () => {
  // The round of telemetry that the next test waits for comes meanwhile.
  await typed("alert rule set disk --for 0 --clear 0 --band 0");
  await typed("thresholds set disk_critical 1");
  await typed(`thresholds set disk_warning 0 --node ${agent}`);
  await typed(`alert receiver set alive --type heartbeat --url ${hook.url}/alive --every 1s`);
  await expect.poll(beats, patiently).toBeGreaterThan(0);
  await typed("alert receiver pause alive");
  await typed("backup trigger");
  const before = beats();
  await typed("backup drill");
  expect(beats()).toBe(before);
  await typed("alert receiver resume alive");
});

it("a node's threshold raises an alert from real telemetry, which is told and acknowledged", async () => {
  await expect.poll(titles, patiently).toHaveLength(2);
  expect(titles()[1]).toMatch(new RegExp(`^\\[told] WARNING: disk use of ${agent} has reached [\\d.]+% \\(limit 0%\\)$`));
  await expect.poll(() => existsSync(join(operator.folder, "notes")), patiently).toBe(true);
  expect(readFileSync(join(operator.folder, "notes"), "utf8")).toBe(`${titles()[1]}\n`);

  await typed("alert ack disk --reason mine");
  expect((await typed("alerts")).stdout).toMatch(new RegExp(`disk:${agent} +warning +acknowledged`));
  expect((await typed("health", exit.failed)).stdout).toContain(`aether node top ${agent}`);
  expect((await typed("alert threshold list")).stdout).toMatch(new RegExp(`disk_warning +0 +node:${agent}`));
});

it("keeps the secrets out of the log and of the members' logs", async () => {
  const all = (await typed("events --from-index 1 -o json")).stdout + (await typed("node logs")).stdout;
  expect(all).toContain("NotificationOrdered");
  for (const secret of [signingKey, hiddenPath]) expect(all).not.toContain(secret);
});

it("names a killed leader at once, and its successor tells only of the alert's end", async () => {
  const { leader } = await operator.json<Verdict>("health");
  await operator.killMember(leader!);
  const { stdout } = await typed("health", exit.failed);
  expect(stdout).toContain(
    `warning: member ${leader} does not answer [waits for a person]\n  to bring it back: aether cluster start\n`,
  );
  await typed("alert rule set disk --off");
  await expect.poll(titles, patiently).toHaveLength(3);
  expect(messages()[2]).toMatchObject({ status: "resolved", groups: [{ rule: "disk", open: 0 }] });
});

it("without a quorum the heartbeat stops, and health says what to do", async () => {
  const { leader, reasons } = await operator.json<Verdict>("health");
  await operator.killMember(["n1", "n2", "n3"].find((name) => name !== leader && name !== reasons[0]?.thing?.id)!);
  expect((await typed("health", exit.notReady)).stdout).toMatch(
    /^cluster told is DOWN: no quorum: 1 of 3 voters answer[^]*aether cluster start/,
  );
  const before = beats();
  expect((await typed("alert receiver list --stale")).stdout).toContain("alive");
  await sleep(1_500);
  expect(beats()).toBe(before);
});
