import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseClusterFile, redactConfiguration } from "@aether/core/internal/config/cluster-file";
import { parseNodeFile, type NodeFile } from "@aether/core/internal/config/node-file";
import { clusterId, readyCluster, type RulesBench } from "@aether/core/internal/testing/rules-bench";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { makeLog } from "../../base/process/log.ts";
import { MemberConfiguration } from "./member-configuration.ts";

const configuration = (text: string): unknown => {
  const parsed = parseClusterFile(`[cluster]\nname = "home"\n[cloud]\nprovider = "local"\n${text}`, {
    env: { REMOTE: "/srv/fleet.git" },
    readSecret: () => "t0ken",
  });
  if ("errors" in parsed) throw new Error(JSON.stringify(parsed.errors));
  return redactConfiguration(parsed.ok);
};

describe("the settings of a member", () => {
  let folder: string;
  let path: string;
  let bench: RulesBench;
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), "aether-member-"));
    path = join(folder, "node.json");
    bench = readyCluster(1);
    const text = {
      cluster: { id: clusterId, name: "home" },
      node: { name: "n1", member: 1 },
      listen: { host: "127.0.0.1", port: 7401 },
      advertise: "127.0.0.1:7401",
      dataDir: join(folder, "data"),
      seeds: [],
      tls: { ca: "file:/ca", certificate: "file:/cert", key: "file:/key" },
      history: { keep: 700 },
    };
    writeFileSync(path, JSON.stringify(text));
  });
  afterEach(() => rmSync(folder, { recursive: true, force: true }));

  const onDisk = (): NodeFile => {
    const parsed = parseNodeFile(readFileSync(path, "utf8"));
    if ("errors" in parsed) throw new Error(parsed.errors.join());
    return parsed.ok;
  };
  const open = (): MemberConfiguration => {
    const log = makeLog(
      () => undefined,
      () => new Date(0),
    );
    return new MemberConfiguration({ file: onDisk(), path, token: null, log });
  };
  const configure = (text: string, replaces = 0) =>
    bench.try({ type: "ConfigureCluster", id: "home", configuration: configuration(text), replaces });

  it("are its own file's until the cluster is configured, and then the cluster's, in its file too", async () => {
    const own = open();
    expect(own.startRaft(bench.world)).toEqual({ tickMs: 50, electionTicks: 20, heartbeatTicks: 2 });
    expect([own.settings.history.keep, own.index]).toEqual([700, 0]);
    let calls = 0;
    own.onChange(() => (calls += 1));
    configure('[history]\nkeep = 900\n[raft]\ntick_ms = 60\n[backup]\nremote = "${env:REMOTE}"\n');
    own.take(bench.world);
    own.take(bench.world);
    expect(calls).toBe(1);
    expect(own.settings).toMatchObject({ history: { keep: 900 }, backup: { remote: "/srv/fleet.git" } });
    expect(own.wantsRestart).toBe(true);
    await expect
      .poll(() => onDisk())
      .toMatchObject({ history: { keep: 900 }, raft: { tickMs: 60 }, advertise: "127.0.0.1:7401" });
    expect(statSync(path).mode & 0o777).toBe(0o600);

    const again = open();
    expect(again.startRaft(bench.world).tickMs).toBe(60);
    expect(again.wantsRestart).toBe(false);
  });

  it("give a token only to the server that it was given for, also after a restart", async () => {
    const own = open();
    const moveTo = (host: string) => {
      configure(`[backup]\nremote = "https://${host}/b.git"\n`, own.index);
      own.take(bench.world);
    };
    await own.setToken("first", "https://one.test/b.git");
    expect([own.token, onDisk().backup.remoteToken]).toEqual([null, null]);
    moveTo("one.test");
    expect(own.token).not.toBeNull();
    await expect.poll(() => onDisk().backup.remoteToken).not.toBeNull();
    // As for a member that was down when the next token was handed out.
    moveTo("two.test");
    expect(own.token).toBeNull();
    await expect.poll(() => onDisk().backup).toMatchObject({ remote: "https://two.test/b.git", remoteToken: null });
    expect(await own.setToken("first", "https://two.test/b.git")).toBe(true);
    expect(own.token).not.toBeNull();
  });

  it("hold a token for backups that lies in a file of its own, and in no other", async () => {
    const own = open();
    expect(await own.setToken("t0ken")).toBe(true);
    expect(await own.setToken("t0ken")).toBe(false);
    expect(readFileSync(join(folder, "backup-token"), "utf8")).toBe("t0ken\n");
    expect(onDisk().backup.remoteToken).toBe(`file:${join(folder, "backup-token")}`);
    expect(readFileSync(path, "utf8")).not.toContain("t0ken");
    expect(await own.setToken(null)).toBe(true);
    expect(onDisk().backup.remoteToken).toBeNull();
  });
});
