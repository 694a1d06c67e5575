/** One cluster through ten years. Daemons and commands read their clock from one file, so time passes while they run. */
import { dayMs } from "@aether/core/internal/kernel/person";
import { spawn, type ChildProcess } from "node:child_process";
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { readFileSync, renameSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { canShift, fakeTime } from "@aether/node/internal/testing/fake-time";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { StatusView } from "../../cluster/cluster/status.ts";
import { exit } from "../terminal/failure.ts";
import { builtCommand, compileCache } from "../../testing/built-command.ts";
import { expectExit } from "../../testing/expect-exit.ts";
import { Operator } from "../../testing/operator.ts";

const toml = (size: number): string => `[cluster]\nname = "{name}"\nsize = ${size}\n[cloud]\nprovider = "local"\n`;
const patiently = { timeout: 60_000, interval: 500 };

describe.runIf(canShift)("a cluster as the years pass", { timeout: 180_000 }, () => {
  let admin: Operator;
  const daemons = new Map<string, ChildProcess>();
  const inCluster = (...path: string[]): string => join(admin.clusterFolder, ...path);
  const as = (name: string, ...words: string[]) => admin.begin(words, { AETHER_HOME: join(admin.folder, name) }).ended;
  const status = () => admin.json<StatusView>("cluster", "status");
  const endOf = (node: string): number =>
    Math.round((new X509Certificate(readFileSync(inCluster("pki", `${node}.pem`))).validToDate.getTime() - Date.now()) / dayMs);
  const goToDay = (day: number): void => {
    writeFileSync(join(admin.folder, "next-clock"), `+${day}d\n`);
    renameSync(join(admin.folder, "next-clock"), join(admin.folder, "clock"));
  };
  /** The local provider passes no environment on. */
  const start = (node: string): void => {
    const words = [join(dirname(builtCommand), "aetherd.js"), "--config", inCluster("nodes", node, "node.json")];
    daemons.set(
      node,
      spawn(process.execPath, words, { env: { ...admin.env, NODE_COMPILE_CACHE: compileCache }, stdio: "ignore" }),
    );
  };
  const kill = async (node: string): Promise<void> => {
    const daemon = daemons.get(node);
    if (daemon?.kill("SIGKILL") === true) await once(daemon, "exit");
  };
  const answering = async (count: number): Promise<void> => {
    await expect.poll(async () => (await status()).quorum, patiently).toMatchObject({ holds: true, answering: count });
  };
  /** Until a write is dated that day: members take a moment to agree on a clock that has jumped. */
  const liveToDay = async (day: number): Promise<void> => {
    goToDay(day);
    const dated = async (): Promise<number> => {
      await admin.succeed("setting", "set", "tick", String(Date.now()));
      return Math.round(((await admin.json<{ at: number }>("setting", "show", "tick")).at - Date.now()) / dayMs);
    };
    await expect.poll(dated, patiently).toBe(day);
  };
  const add = async (name: string, ...flags: string[]): Promise<void> => {
    const file = join(admin.folder, `${name}-${Date.now()}.pem`);
    await admin.json("operator", "add", name, "--file", file, ...flags);
    expect(await as(name, "context", "import", file)).toMatchObject({ code: exit.done });
  };
  const withoutKeys = async (run: () => Promise<void>): Promise<void> => {
    const files = [inCluster("secret"), inCluster("pki", "ca.key")];
    for (const file of files) renameSync(file, `${file}.away`);
    await run().finally(() => files.forEach((file) => renameSync(`${file}.away`, file)));
  };

  beforeAll(async () => {
    admin = new Operator("years", toml(3));
    expect(await admin.bootstrap()).toMatchObject({ code: exit.done });
    await add("active", "--role", "viewer");
    await add("absent");
    await add("guest", "--days", "350");
    await admin.json("cluster", "stop");
    goToDay(0);
    Object.assign(admin.env, fakeTime, { FAKETIME_TIMESTAMP_FILE: join(admin.folder, "clock"), FAKETIME_CACHE_DURATION: "1" });
    for (const node of ["n1", "n2", "n3"]) start(node);
  }, 180_000);
  afterAll(async () => {
    await Promise.all([...daemons.keys()].map(kill));
    await admin.dispose();
  });

  it("renews the certificates of those who use it, and warns of the others a month ahead", async () => {
    await answering(3);
    expect((await status()).expiring).toBeUndefined();
    await liveToDay(340);
    await expect
      .poll(async () => (await as("active", "node", "list")).stderr, patiently)
      .toContain("renewed the certificate of active");
    expect(await as("guest", "node", "list")).toMatchObject({ code: exit.done, stderr: "" });
    const { stdout } = await admin.run("cluster", "status");
    expect(stdout.match(/(?<=warning: the certificate of )\w+ \w+/g)).toEqual(["operator guest", "operator absent"]);
  });

  it("after a year names an expired certificate on every command, with a cure that works", async () => {
    const follower = admin.begin(["events", "--follow", "--from-index", "1"], { AETHER_HOME: join(admin.folder, "guest") });
    await expect.poll(() => follower.stdout(), patiently).toContain("OperatorAdded");
    await liveToDay(370);
    expect(await as("active", "node", "list")).toMatchObject({ code: exit.done, stderr: "" });
    for (const line of ["cluster status", "setting set a 1", "events --follow", "backup list", "operator list"]) {
      const ended = await as("absent", ...line.split(" "));
      expect(ended, line).toMatchObject({ code: exit.failed, stdout: "" });
      expect(ended.stderr, line).toMatch(/certificate of absent expired at .*\nhint: .*aether operator add absent/);
    }
    await add("absent");
    expect(await as("absent", "node", "list")).toMatchObject({ code: exit.done });
    expect((await follower.ended).stderr).toContain("certificate of guest expired");
  });

  it("is not recovered by an operator whose certificate has expired while a quorum runs", async () => {
    await kill("n3");
    await withoutKeys(async () => {
      goToDay(800);
      const expired = await admin.run("cluster", "status");
      expect(expired).toMatchObject({ code: exit.failed, stdout: "" });
      expect(expired.stderr).toMatch(/certificate of admin expired at .*\nhint: .*aether cluster bootstrap/);
      const refused = await admin.run("cluster", "recover", "--from-member", "n3", "--yes");
      expect(refused.stderr).toContain("years is not lost: of its 3 voters n1, n2 answer");
      expectExit(refused, exit.rejected);
    });
  });

  it("warns of members that cannot renew, which do so as soon as they can", async () => {
    goToDay(2_400);
    await answering(2);
    expect(endOf("n1")).toBe(3_650);
    // Only the command is that far yet, and signs for itself.
    await admin.begin(["context", "export", "--file", "-"], { FAKETIME: "+3630d" }).ended;
    await withoutKeys(async () => {
      goToDay(3_630);
      const warned = /certificate of member n1 ends at .*\n {2}it cannot renew it: .*ca\.key/;
      await expect.poll(async () => (await admin.run("cluster", "status")).stdout, patiently).toMatch(warned);
    });
    await expect.poll(() => ["n1", "n2"].map(endOf), patiently).toEqual([7_280, 7_280]);
  });

  it("after ten years works with the same processes, and takes back a member whose certificate expired while it was down", async () => {
    goToDay(3_700);
    start("n3");
    await answering(3);
    // The quorum now needs connections between n1 and n3, which are all new.
    await kill("n2");
    await liveToDay(3_700);
    expect(endOf("n3")).toBe(7_350);
    expect((await status()).expiring).toBeUndefined();
    expect(await admin.run("cluster", "audit", "verify")).toMatchObject({ code: exit.done });
  });

  it("names a clock that is outside of the CA's life, and keeps the certificate", async () => {
    const before = endOf("operator");
    const { stderr } = await admin.begin(["node", "list"], { FAKETIME: "@2001-01-01 00:00:00" }).ended;
    expect(stderr).toContain("CA is valid from 2020 to 2120, and this computer's clock shows 2001");
    expect(endOf("operator")).toBe(before);
  });
});

describe.runIf(canShift)("certificates that were made while the clock ran three hours ahead", () => {
  it("are issued anew when it is right again", { timeout: 120_000 }, async ({ onTestFinished }) => {
    const admin = new Operator("ahead", toml(1));
    onTestFinished(() => admin.dispose());
    await admin.begin(["cluster", "bootstrap", "--config", admin.file, "--timeout", "1s"], { ...fakeTime, FAKETIME: "+3h" })
      .ended;
    const made = new X509Certificate(readFileSync(join(admin.clusterFolder, "pki", "operator.pem")));
    expect(made.validFromDate.getTime()).toBeGreaterThan(Date.now());
    expect(await admin.bootstrap()).toMatchObject({ code: exit.done });
    expect(await admin.run("setting", "set", "a", "1")).toMatchObject({ code: exit.done });
  });
});
