import { once } from "node:events";
import { cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { createServer, type AddressInfo } from "node:net";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { lockPath } from "@aether/store/internal/log/folder";
import { lockFolder } from "@aether/store/internal/log/level-db";
import type { BackupsAnswer, BackupTaken } from "../../base/context/api.ts";
import { exit } from "../../base/terminal/failure.ts";
import { expectExit } from "../../testing/expect-exit.ts";
import { Operator } from "../../testing/operator.ts";

const toml = '[cluster]\nname = "{name}"\nsize = 1\n\n[cloud]\nprovider = "local"\n\n[backup]\nenabled = false\n';

describe("a drill", () => {
  const operator = new Operator("fleet", toml);
  let taken: BackupTaken;
  beforeAll(async () => {
    expectExit(await operator.bootstrap(), exit.done);
    expectExit(await operator.run("setting", "set", "app/x", '{"deep":["ä",1]}'), exit.done);
    taken = await operator.json<BackupTaken>("backup", "trigger");
  });
  afterAll(() => operator.dispose());
  /** Folders of drills in this test's own temporary folder, and processes that run in them. */
  const scratch = () => readdirSync(operator.folder).filter((name) => name.startsWith("aether-drill-"));
  const inScratch = { TMPDIR: operator.folder };
  const processes = (): readonly string[] =>
    readdirSync("/proc")
      .filter((name) => /^\d+$/.test(name))
      .flatMap((pid) => {
        try {
          return [readFileSync(`/proc/${pid}/cmdline`, "utf8"), readFileSync(`/proc/${pid}/environ`, "utf8")];
        } catch {
          return [];
        }
      })
      .filter((text) => text.includes(join(operator.folder, "aether-drill-")));
  const awaitMember = () =>
    expect.poll(() => processes().some((text) => text.includes("aetherd")), { timeout: 120_000, interval: 50 }).toBe(true);
  const drill = (...words: readonly string[]) => operator.begin(["backup", "drill", ...words], inScratch);
  const recorded = async () => (await operator.json<BackupsAnswer>("backup", "list")).drill;
  afterEach(() => {
    expect(scratch()).toEqual([]);
    expect(processes()).toEqual([]);
  });

  it("restores the newest commit elsewhere, finds it the same, and the cluster remembers it", async () => {
    const done = await drill().ended;
    expect(done.code, done.stderr).toBe(exit.done);
    const short = taken.commit.slice(0, 10);
    expect(done.stderr).not.toMatch(/consensus|quorum/);
    expect(done.stdout).toMatch(
      new RegExp(
        `^drill of cluster backup ${short} ok: the cluster's state came back unchanged, in .*; the cluster has noted the result\n$`,
      ),
    );
    expect(await recorded()).toMatchObject({ commit: taken.commit, sound: true, things: 7, why: "", by: "operator:admin" });
    expect((await operator.run("cluster", "status")).stdout).toMatch(/   drill ok, \d/);
    const contexts = await operator.json<{ contexts: readonly unknown[] }>("context", "list");
    expect(contexts.contexts).toHaveLength(1);
    expect(operator.instances()).toHaveLength(1);
  });

  it("is of any commit, and of a repository that lies elsewhere", async () => {
    const copy = join(operator.folder, "elsewhere.git");
    const { repository } = await operator.json<BackupsAnswer>("backup", "list");
    cpSync(repository.path, copy, { recursive: true });
    const done = await drill("--from-backup", `${copy}@${taken.commit.slice(0, 8)}`, "-o", "json").ended;
    expect(done.code, done.stderr).toBe(exit.done);
    expect(JSON.parse(done.stdout)).toMatchObject({ commit: taken.commit, sound: true, recorded: true });
    expectExit(await drill("--from-backup", "0123456789").ended, exit.notFound);
  });

  it("of a repository that has rotted fails, says what is damaged, and the status warns of it", async () => {
    const copy = join(operator.folder, "rotten.git");
    const { repository } = await operator.json<BackupsAnswer>("backup", "list");
    cpSync(repository.path, copy, { recursive: true });
    const packs = join(copy, "objects/pack");
    for (const name of readdirSync(packs).filter((file) => file.endsWith(".pack"))) {
      const bytes = readFileSync(join(packs, name));
      for (let at = Math.floor(bytes.length / 2); at < bytes.length - 24; at += 7) bytes[at] = (bytes[at] ?? 0) ^ 0x55;
      writeFileSync(join(packs, name), bytes);
    }
    const failed = await drill("--from-backup", `${copy}@${taken.commit}`).ended;
    expectExit(failed, exit.failed);
    expect(failed.stdout + failed.stderr).toMatch(/damaged|cannot be read/);
  });

  it("that is interrupted leaves neither process nor folder", async () => {
    const interrupted = drill();
    await awaitMember();
    interrupted.process.kill("SIGINT");
    expectExit(await interrupted.ended, exit.interrupted);
  });

  it("that was killed is cleared away by the next one", async () => {
    const killed = drill();
    await awaitMember();
    killed.process.kill("SIGKILL");
    await killed.ended;
    expect(scratch()).toHaveLength(1);
    expectExit(await drill().ended, exit.done);
  });

  it("whose process cannot be seen is left alone as long as it holds its folder", async () => {
    // Above the highest number that Linux gives: as of a process in a container.
    const folder = join(operator.folder, "aether-drill-9999999-other");
    mkdirSync(folder);
    const lock = await lockFolder(lockPath(folder));
    expectExit(await drill().ended, exit.done);
    expect(scratch()).toEqual(["aether-drill-9999999-other"]);
    await lock.release();
    expectExit(await drill().ended, exit.done);
    expect(scratch()).toEqual([]);
  });

  it("comes again and again when it is told to", async () => {
    const before = (await recorded())?.index ?? 0;
    const running = drill("--every", "1s", "-o", "json");
    await expect.poll(() => running.stdout().split("\n").length, { timeout: 60_000, interval: 200 }).toBeGreaterThanOrEqual(3);
    running.process.kill("SIGINT");
    expectExit(await running.ended, exit.interrupted);
    const results = running
      .stdout()
      .trimEnd()
      .split("\n")
      .map((line) => JSON.parse(line) as { sound: boolean });
    expect(results.every(({ sound }) => sound)).toBe(true);
    expect((await recorded())?.index).toBeGreaterThan(before);
  });
});

/** An ACME server that counts its connections, and ends each at once. */
async function startAcmeServer() {
  let connections = 0;
  const server = createServer((socket) => {
    connections++;
    socket.destroy();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  return { directory: `https://127.0.0.1:${(server.address() as AddressInfo).port}/directory`, connections: () => connections };
}

const application = `name = "notes"
[deployment]
healthy_for = "0s"
[[services]]
command = ${JSON.stringify([process.execPath, "-e", "http.createServer((_, answer) => answer.end()).listen(process.env.PORT)"])}
memory = "128MiB"
routes = [{ host = "notes.example.com", tls = "cluster", redirect_https = true }, { host = "shop.example.com", tls = "acme" }]
`;

it("a drill of routes with TLS issues no certificate, and does not call the ACME server", { timeout: 180_000 }, async () => {
  const operator = new Operator("fleet", `${toml}\n[members]\nagents = true\nentrances = false\n`);
  onTestFinished(() => operator.dispose(), 60_000);
  const backedUpServer = await startAcmeServer();
  const laterServer = await startAcmeServer();
  const file = join(operator.folder, "notes.toml");
  writeFileSync(file, application);
  expectExit(await operator.bootstrap(), exit.done);
  await operator.succeed("ingress", "tls", "acme", backedUpServer.directory, "--agree-terms");
  await operator.succeed("deploy", file);
  const listSecrets = async () => (await operator.succeed("secret", "list")).stdout;
  await expect.poll(listSecrets, { timeout: 30_000 }).toMatch(/entrances\/acme-account.*entrances\/issued\/notes/s);
  // A cluster whose backup has no account would open one.
  await operator.succeed("secret", "remove", "entrances/acme-account", "--force", "--yes");
  const { commit } = await operator.json<BackupTaken>("backup", "trigger");
  // From here on, only the drill's cluster knows the first server.
  await operator.succeed("ingress", "tls", "acme", laterServer.directory, "--agree-terms");
  await expect.poll(laterServer.connections, { timeout: 60_000 }).toBeGreaterThan(0);
  const connectionsBefore = backedUpServer.connections();

  const done = await operator.run("backup", "drill", "--from-backup", commit);
  expect.soft(done.stdout, done.stderr).toMatch(/ ok: /);
  expect(backedUpServer.connections()).toBe(connectionsBefore);
});
