/** docs/guides/sites/observe.md and audit-sinks.md. The kernel's files and drbdsetup are stand-ins here: modules belong in guests. */
import { execFileSync, spawn, spawnSync, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { appendFileSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:https";
import { homedir } from "node:os";
import { dirname, join } from "node:path";
import { text } from "node:stream/consumers";
import type { SiteStatusAnswer } from "@aether/core/internal/sites/status/routes";
import { freePort } from "@aether/node/internal/testing/cluster-harness";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { exit } from "../base/terminal/failure.ts";
import { expectExit } from "../testing/expect-exit.ts";
import { Operator } from "../testing/operator.ts";
import { CopyProof } from "./audit-sink/copy-proof.ts";

const operator = new Operator("edge", '[cluster]\nname = "{name}"\nsize = 3\n[cloud]\nprovider = "local"\n');
const at = (path: string): string => join(operator.folder, path);
const read = (path: string): string => (existsSync(at(path)) ? readFileSync(at(path), "utf8") : "");
const aether = async (...words: string[]) => expectExit(await operator.run(...words), exit.done);
const sink = ["cluster", "audit", "sink"];
const ca = join(operator.clusterFolder, "pki", "ca.pem");
const patiently = { timeout: 100_000, interval: 3_000 };
const rsyslog = join(homedir(), ".cache/aether-rsyslog");
const hasRsyslog = existsSync(join(rsyslog, "usr/sbin/rsyslogd"));
const children: ChildProcess[] = [];

function write(path: string, content: string, mode = 0o644): string {
  mkdirSync(dirname(at(path)), { recursive: true, mode: 0o755 });
  writeFileSync(at(path), content, { mode });
  return at(path);
}

beforeAll(async () => expectExit(await operator.bootstrap(), exit.done));
afterAll(async () => {
  for (const { pid, exitCode, signalCode } of children)
    if (pid && (exitCode ?? signalCode) === null) process.kill(-pid, "SIGKILL");
  await operator.dispose();
});

describe.skipIf(spawnSync("strace", ["-V"]).status !== 0)("an agent that only observes", () => {
  const listing = (connection: string, replication: string) =>
    write(
      "listing",
      `exists resource name:r0 role:Primary suspended:no
exists connection name:r0 peer-node-id:0 conn-name:peer connection:${connection} role:Secondary
exists device name:r0 volume:0 minor:0 disk:UpToDate
exists peer-device name:r0 peer-node-id:0 conn-name:peer volume:0 replication:${replication} peer-disk:UpToDate out-of-sync:0
exists -\n`,
    );
  const status = () => operator.json<SiteStatusAnswer>("site", "status");

  it("reports bonds, DRBD and a tool, each with its age", { timeout: 200_000 }, async () => {
    write("root/proc/drbd", "version: 8.4.11\n 0: cs:Connected ro:Primary/Secondary ds:UpToDate/UpToDate C r-----\n");
    write("root/proc/net/bonding/bond0", "Bonding Mode: load balancing (round-robin)\nMII Status: up\n");
    listing("Connected", "Established");
    const script = `#!/bin/sh\n[ "$2" = --now ] && exec cat ${at("listing")}\nexec tail -f ${write("events", "")}\n`;
    write("bin/drbdsetup", script, 0o755);
    const file = write("state.json", '\uFEFF{"status": {"phase": "IDLE"}}\r\n');
    write("agent/adapters/old.json", JSON.stringify({ file, field: "status.phase", states: { Idle: "healthy" } }));
    const { token, addresses } = await operator.json<{ token: string; addresses: string[] }>("agent", "token", "create");
    const calls = "execve,%file,%process,bind,kill,init_module,finit_module,sethostname,reboot,clock_settime";
    const words = [
      "agent",
      "join",
      addresses[0]!,
      "--token",
      token,
      "--name",
      "box",
      "--data-dir",
      at("agent"),
      "--observe-only",
    ];
    const env = {
      PATH: `${at("bin")}:${process.env["PATH"]}`,
      AETHER_HOME: operator.home,
      AETHER_ROOT: at("root"),
      UV_USE_IO_URING: "0",
    };
    const trace = ["-f", "--seccomp-bpf", "-s", "300", "-o", at("trace"), "-e", `trace=${calls}`];
    children.push(
      spawn("strace", [...trace, process.execPath, operator.command, ...words, "--foreground"], {
        env,
        detached: true,
        stdio: "ignore",
      }),
    );
    await expect.poll(status, patiently).toMatchObject({
      phase: "multi-node",
      nodes: [
        {
          observeOnly: true,
          bonds: [{ mode: "balance-rr" }],
          drbd: [{ peers: [{ protocol: "C" }] }],
          tools: [{ name: "old", health: "healthy" }],
          agesMs: { bonds: expect.any(Number), drbd: expect.any(Number), "tool/old": expect.any(Number) },
        },
      ],
    });
  });

  it("is refused work by name, and raises an alert for a split brain", { timeout: 200_000 }, async () => {
    listing("StandAlone", "Off");
    appendFileSync(at("events"), "call helper name:r0 peer-node-id:0 conn-name:peer volume:0 minor:0 helper:split-brain\n");
    const run = await operator.run("run", write("job.toml", 'command = "true"\n[constraints]\nnodes = ["box"]\n'), "--detach");
    expect(run.stderr).toContain("node box only observes");
    await aether("run", write("each.toml", 'type = "daemon"\ncommand = "sleep 600"\n'), "--detach");
    await expect
      .poll(async () => (await operator.run("alert", "list", "-o", "json")).stdout, patiently)
      .toContain("drbd-split-brain");
    expect((await operator.run("site", "status")).stdout).toMatch(/phase: degraded[^]*SPLIT\s+BRAIN/);
  });

  it("has run only reads, and has written only its own files, from its join to its leave", async () => {
    await aether("agent", "leave", "--data-dir", at("agent"));
    const lines = read("trace")
      .split("\n")
      .map((line) => line.replace(/^\d+ +/, ""));
    const commands = lines.flatMap((line) => /^execve\("[^"]*", \[(.*?)\]/.exec(line)?.[1]?.replaceAll(/[",]/g, "") ?? []);
    const reads = [
      /^\S*node .*(?:aether|aetherd|aetherd-agent)\.js agent /,
      /^drbdsetup events2 (?:--now --statistics )?all$/,
      /^stat -f -c %S %b %f %a -- /,
      /^grep -sH {2}-- \/sys\//,
      /^smartctl --json=c --nocheck=standby --health --attributes --log=ssd /,
      // What the stand-in for drbdsetup runs.
      /^(?:cat|tail -f) \S+\/(?:listing|events)$/,
    ];
    expect(commands).toContain("drbdsetup events2 all");
    expect(commands.filter((command) => !reads.some((one) => one.test(command)))).toEqual([]);
    const harmless =
      /^(?:execve|l?stat\w*|newfstatat|f?access\w*|readlink\w*|getcwd|chdir|clone3?|v?fork|wait\w+|exit\w*|kill|inotify_add_watch)\(/;
    const writes = lines.filter(
      (line) => /^\w+\(/.test(line) && !harmless.test(line) && !/^open\w*\(.*O_RDONLY(?!.*O_CREAT)/.test(line),
    );
    const own = /\/agent(?:\/\.?(?:agent\.(?:json|key|lock(?:\/[^/]+)?|sock)|view\.json)[^/]*)?$/;
    const isListed = (path: string) => path === "/dev/null" || (path.startsWith(at("agent")) && own.test(path));
    const pathsIn = (line: string) => Array.from(line.matchAll(/"([^"]*)"/g), ([, path]) => path ?? "");
    expect(writes.join("\n")).toContain("view.json");
    const others = writes.filter(
      (line) => !/^bind\(.*AF_NETLINK/.test(line) && (pathsIn(line).length === 0 || !pathsIn(line).every(isListed)),
    );
    expect([...new Set(others)]).toEqual([]);
  });
});

describe("audit sinks", () => {
  const posted: string[] = [];
  /** The members that have led, and so have a file. */
  const writers = () => readdirSync(at("audit")).map((name) => name.replace(/^aether-audit-edge-|\.jsonl$/g, ""));
  const copy = () =>
    writers()
      .map((node) => read(`audit/aether-audit-edge-${node}.jsonl`))
      .join("");
  const cert = at("server.pem");
  const key = at("server.key");
  const server = createServer((request, response) => void text(request).then((body) => response.end(void posted.push(body))));
  afterAll(() => void server.close());

  it("a sink that fails says why, and raises an alert until it has caught up", { timeout: 200_000 }, async () => {
    const failed = await operator.run(...sink, "set", "archive", at("audit"), "--gate", "--max-lag", "5s");
    expect(failed.stderr).toContain("has no folder");
    await expect
      .poll(async () => (await operator.run("alert", "list", "-o", "json")).stdout, patiently)
      .toContain("audit-sink-lags");
    expect((await operator.run(...sink, "list")).stdout).toMatch(/lagging.*closed/);
    mkdirSync(at("audit"));
    const request = "req -x509 -newkey rsa:2048 -nodes -subj /CN=sink -addext subjectAltName=IP:127.0.0.1".split(" ");
    execFileSync("openssl", [...request, "-keyout", key, "-out", cert], { stdio: "ignore" });
    server.setSecureContext({ cert: readFileSync(cert), key: readFileSync(key) });
    const port = await freePort();
    await once(server.listen(port, "127.0.0.1"), "listening");
    await aether(...sink, "set", "hub", `https://127.0.0.1:${port}/in`, "--ca", cert);
    await aether("setting", "set", "long", JSON.stringify("x".repeat(20_000)));
    await expect.poll(async () => (await operator.run(...sink, "list")).stdout, patiently).toMatch(/archive.*current.*open/);
  });

  it.skipIf(!hasRsyslog)(
    "rsyslog takes it with the member's certificate, and its refusal is noticed",
    { timeout: 200_000 },
    async () => {
      const port = await freePort();
      const libraries = join(rsyslog, "usr/lib/x86_64-linux-gnu");
      const configuration = `global(processInternalMessages="on" workDirectory="${operator.folder}"
  DefaultNetstreamDriver="gtls" DefaultNetstreamDriverCAFile="${ca}"
  DefaultNetstreamDriverCertFile="${cert}" DefaultNetstreamDriverKeyFile="${key}")
module(load="imtcp" StreamDriver.Name="gtls" StreamDriver.Mode="1" StreamDriver.AuthMode="x509/certvalid")
input(type="imtcp" address="127.0.0.1" port="${port}")
*.* action(type="omfile" file="${at("syslog")}")\n`;
      const words = ["-n", "-iNONE", "-M", join(libraries, "rsyslog"), "-f", write("rsyslog.conf", configuration)];
      children.push(
        spawn(join(rsyslog, "usr/sbin/rsyslogd"), words, {
          env: { LD_LIBRARY_PATH: libraries },
          detached: true,
          stdio: "ignore",
        }),
      );
      await expect.poll(() => read("syslog"), patiently).toContain("start");
      const set = [...sink, "set", "siem", `tls://127.0.0.1:${port}`, "--ca", cert];
      expect((await operator.run(...set)).stderr).toContain("is saved, but fails");
      await aether(...set, "--client-certificate");
    },
  );

  it("a new leader goes on, and a sink learns who removes it", { timeout: 300_000 }, async () => {
    const { leader } = await operator.json<{ leader: string }>("cluster", "status");
    await operator.killMember(leader);
    await expect.poll(async () => (await operator.run("setting", "set", "later", "1")).code, patiently).toBe(exit.done);
    const copies = () => [copy(), posted.join(""), ...(hasRsyslog ? [read("syslog")] : [])];
    const indexOf = (one: string, event: string) =>
      Math.max(...one.split("\n").flatMap((line) => (line.includes(event) ? Number(/"index":(\d+)/.exec(line)?.[1]) : [])));
    const isSigned = (one: string) => one.includes(' later"') && indexOf(one, "CheckpointRecorded") > indexOf(one, ' later"');
    await expect.poll(() => copies().map(isSigned), patiently).not.toContain(false);
    expect(writers().length).toBeGreaterThan(1);
    await aether(...sink, "remove", "hub", "--yes");
    await expect.poll(() => posted.join(""), patiently).toContain("AuditSinkRemoved hub");
    for (const node of ["n1", "n2", "n3"]) if (node !== leader) await operator.killMember(node);
  });

  it("each copy is proven without the cluster, and none that was changed", async () => {
    for (const path of [at("audit"), write("posted", posted.join("")), ...(hasRsyslog ? [at("syslog")] : [])])
      expect(await operator.json("cluster", "audit", "verify", path, "--ca", ca)).toMatchObject({
        verified: true,
        runs: [{ from: 1 }],
      });
    const verify = ["cluster", "audit", "verify", at("audit"), "--ca", ca];
    expect((await operator.run(...verify, "--from-index", "1", "--to-index", "5")).stdout).toContain("signed by members");
    expectExit(await operator.run(...verify, "--to-index", "100000"), exit.failed);
    const lines = [...new Set(copy().trimEnd().split("\n"))];
    const faults = (changed: readonly string[], authority = ca): string => {
      const proof = new CopyProof(readFileSync(authority, "utf8"));
      for (const line of changed) proof.add(line);
      return proof.result().faults.join();
    };
    expect(faults([...lines, ...lines].toReversed().map((line) => `${line}\r`))).toBe("");
    expect(faults(lines.filter((line) => !line.includes('"index":4,')))).toContain("are missing");
    expect(faults(lines.map((line) => line.replace('"actor":"operator:', '"actor":"viewer:')))).toContain("readable fields");
    expect(faults(lines.map((line) => line.replace(/"index":4,"term":\d+/, '"index":4,"term":99')))).toContain("chain breaks");
    expect(faults(lines, cert)).toContain("another CA");
  });
});
