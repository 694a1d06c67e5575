/** On a real cluster: a fleet in Nix, the installer's own hardware tests on folders that stand for hosts, and known_hosts with real ssh. */
import { execFileSync, spawn } from "node:child_process";
import { mkdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { apiPaths } from "@aether/core/internal/api/client-paths";
import { aDisk, anInventory } from "@aether/core/internal/metal/hardware/testing/inventories";
import type { MachineDetail } from "@aether/core/internal/metal/machine/shapes";
import { makeToken } from "@aether/node/internal/agent/link/keys";
import { canRunSshd, makeSshKey, startSshd } from "@aether/node/internal/agent/storage/backup/testing/servers";
import { FakeRoot } from "@aether/node/internal/host/hardware/testing/fake-root";
import { hasNix, writeNixPrograms } from "@aether/node/internal/host/testing/real-nix";
import { makeHostKey } from "@aether/node/internal/installer/systems/ssh-host-key";
import { bootFakeInstaller, type FakeBoot } from "@aether/node/internal/metal/installs/testing/fake-installer";
import { workerClass } from "@aether/node/internal/metal/installs/testing/worker-fleet";
import { runToEnd } from "@aether/system/internal/run-to-end";
import { connectContext, type Connection } from "../../base/context/connection.ts";
import { chooseContext, readContexts } from "../../base/context/contexts.ts";
import { readCredentials } from "../../base/context/credentials.ts";
import { exit } from "../../base/terminal/failure.ts";
import { builtCommand, compileCache } from "../../testing/built-command.ts";
import { Operator } from "../../testing/operator.ts";

const operator = new Operator(
  "burnin",
  '[cluster]\nname = "burnin"\nsize = 1\n[cloud]\nprovider = "local"\n[members]\nentrances = false\n',
);
const fleet = `${workerClass}\n[rules.lab]\nclass = "worker"\nname = "worker-{n}"\napproval = "automatic"\n`;
const patiently = { timeout: 60_000, interval: 200 };
const diskBytes = 8 * 2 ** 20;
const stopping = new AbortController();
let image: FakeBoot;
let connection: Connection;

async function aether(line: string, code: number = exit.done): Promise<string> {
  const ended = await operator.run(...line.split(" "));
  expect(ended.code, `${line}: ${ended.stdout}${ended.stderr}`).toBe(code);
  return ended.stdout + ended.stderr;
}

function write(name: string, text: string): string {
  const path = join(operator.folder, name);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text, { mode: 0o600 });
  return path;
}

const get = <A>(path: string) => connection.api.call<A>("GET", path).catch(String);
const machine = (name: string) => get<MachineDetail>(apiPaths.machines.get(name));

/** A host whose disk lacks its last sector. */
function bootFaultyHost(number: number, hostKey?: string): FakeRoot {
  const facts = anInventory(number, { disks: [aDisk({ serial: `SSD-${number}` })] });
  const host = new FakeRoot();
  host.put("proc", { meminfo: "MemAvailable: 230000 kB\n" });
  host.addDisk("sda", diskBytes, "pci0000:00/0000:00:1f.2/ata1/host0/target0:0:0/0:0:0:0");
  for (const { name, mac } of facts.nics) host.addCard(name, mac);
  truncateSync(host.at("dev/sda"), diskBytes - 512);
  void bootFakeInstaller({ facts, root: host.root, ...(hostKey && { hostKey }) }, image).catch(() => undefined);
  return host;
}

/** An sshd with the key `ssh/host`, and a login to it that trusts only what `aether node known-hosts` prints. */
async function startServer() {
  const folder = dirname(write("ssh/README", ""));
  rmSync(join(folder, "user"), { force: true });
  makeSshKey(join(folder, "user"));
  const server = await startSshd(folder, "echo welcome");
  onTestFinished(() => server.stop());
  const logIn = async (...options: string[]): Promise<string> => {
    const knownHosts = write("ssh/known_hosts", (await operator.run("node", "known-hosts")).stdout);
    const settings = [
      `UserKnownHostsFile=${knownHosts}`,
      "GlobalKnownHostsFile=/dev/null",
      "StrictHostKeyChecking=yes",
      "BatchMode=yes",
      ...options,
    ];
    const words = [
      "-n",
      "-F",
      "/dev/null",
      "-i",
      join(folder, "user"),
      "-p",
      String(server.port),
      ...settings.map((each) => `-o${each}`),
    ];
    const { stdout, stderr } = await runToEnd("ssh", [...words, "root@127.0.0.1", "true"], { timeout: 30_000 });
    return stdout + stderr;
  };
  return { folder, port: server.port, logIn };
}

beforeAll(async () => {
  await aether(`cluster bootstrap --config ${operator.file}`);
  await aether(`artifact upload ${write("system.tar", "no system")} --name debian --version 12`);
  await aether(`apply ${write("fleet.toml", fleet)} --yes`);
  const context = chooseContext(await readContexts(operator.home), "burnin", undefined);
  connection = await connectContext(context);
  const token = makeToken(context.cluster.id, (await readCredentials(context)).ca);
  await connection.api.call("POST", apiPaths.imageTokens.create, { body: { hash: token.hash } });
  image = { addresses: context.endpoints, token: token.text, signal: stopping.signal };
}, 180_000);
afterAll(async () => {
  stopping.abort();
  connection?.close();
  await operator.dispose();
}, 120_000);

describe("a machine with a bad disk", { timeout: 180_000 }, () => {
  it("is kept out, says why, and is installed once it passes after a repair", async () => {
    const host = bootFaultyHost(1);
    await expect.poll(() => machine("m-000001"), patiently).toMatchObject({ phase: "inspected", held: true });
    const fault = "disk /dev/sda: reading at 7 MiB failed";
    expect(await aether("machine show m-000001")).toMatch(
      /hardware tests: failed.*\n +ok +memory.*\n +FAILED +disk[^]*machine accept m-000001/,
    );
    expect(await aether("why m-000001")).toMatch(
      new RegExp(`is not installed.*\n +because it has failed .*${fault}[^]*machine test m-000001`),
    );
    expect(await aether("machine install m-000001 --consent-wipe", exit.rejected)).toContain(fault);
    expect(await aether("machine test m-000001", exit.rejected)).toContain(fault);
    truncateSync(host.at("dev/sda"), diskBytes);
    expect(await aether("machine test m-000001")).toMatch(/hardware tests: passed[^]*ok +disk \/dev\/sda: all 8 MiB read/);
    await expect.poll(() => machine("m-000001"), patiently).toMatchObject({ phase: "installed" });
  });

  it.skipIf(!canRunSshd())("can be accepted, and ssh then knows the key that its installer has made", async () => {
    const { privateKey, publicKey, fingerprint } = makeHostKey();
    bootFaultyHost(2, publicKey);
    await expect.poll(() => machine("m-000002"), patiently).toMatchObject({ held: true });
    await aether("machine accept m-000002 --reason spare");
    await expect.poll(() => machine("m-000002"), patiently).toMatchObject({ phase: "installed", hostKey: { fingerprint } });
    expect(await aether("machine show worker-2")).toMatch(/ssh key +SHA256:[^]*hardware tests: accepted .* by \S+: spare/);
    write("ssh/host", privateKey);
    const { logIn } = await startServer();
    expect(await logIn("HostKeyAlias=worker-2")).toBe("welcome\n");
    expect(await logIn("HostKeyAlias=worker-1")).toContain("Host key verification failed");
  });
});

it.skipIf(!canRunSshd())(
  "an adopted host's changed key is refused by ssh until it is accepted",
  { timeout: 240_000 },
  async () => {
    const { folder, port, logIn } = await startServer();
    const makeKey = (): string => {
      rmSync(join(folder, "host"), { force: true });
      makeSshKey(join(folder, "host"));
      return execFileSync("ssh-keygen", ["-l", "-f", join(folder, "host.pub")], { encoding: "utf8" }).split(" ")[1] ?? "";
    };
    const first = makeKey();
    write("ssh/etc/ssh/sshd_config", `HostKey /host\nPort ${port}\n`);
    const { token } = await operator.json<{ token: string }>("agent", "token", "create", "--name", "db1");
    const joining = { AETHER_JOIN: image.addresses.join(","), AETHER_TOKEN: token };
    const env = {
      ...joining,
      AETHER_ROOT: folder,
      AETHER_DNS_UPSTREAM: "none",
      AETHER_REBOOT: "off",
      NODE_COMPILE_CACHE: compileCache,
    };
    const words = [join(dirname(builtCommand), "aetherd.js"), "agent", "--data-dir", join(operator.folder, "db1")];
    const agent = spawn(process.execPath, words, { env, stdio: "ignore" });
    onTestFinished(() => void agent.kill("SIGKILL"));
    await expect.poll(() => get(apiPaths.nodes.get("db1")), patiently).toMatchObject({ duty: "on-duty" });
    await aether("machine adopt db1");
    expect(await machine("db1")).toMatchObject({ hostKey: { fingerprint: first } });
    expect(await logIn()).toBe("welcome\n");

    const second = makeKey();
    await expect.poll(() => machine("db1"), patiently).toMatchObject({ hostKey: { fingerprint: first, changedTo: second } });
    expect(await logIn()).toContain("REMOTE HOST IDENTIFICATION HAS CHANGED");
    expect(await aether("node known-hosts db1")).toContain(`aether node accept-host-key db1 ${second}`);
    await expect.poll(() => aether("why db1"), patiently).toContain(`has changed from ${first} to ${second}`);
    await aether(`node accept-host-key db1 ${first}`, exit.rejected);
    await aether(`node accept-host-key db1 ${second}`);
    expect(await logIn()).toBe("welcome\n");
    await aether("node known-hosts db2", exit.notFound);
  },
);

it.skipIf(!hasNix)("a fleet in Nix is applied as the same fleet in TOML is", { timeout: 180_000 }, async () => {
  writeNixPrograms(join(operator.folder, "nix-bin"), join(operator.folder, "nix-root"));
  operator.env["PATH"] = `${join(operator.folder, "nix-bin")}:${operator.env["PATH"] ?? process.env["PATH"]}`;
  const examples = join(import.meta.dirname, "../../../../../fixtures/fleet");
  const revisionOf = async (file: string) => /--revision (\w+)/.exec(await aether(`apply ${file} --dry-run`))?.[1];
  const revision = await revisionOf(join(examples, "lab.toml"));
  expect(await aether(`apply ${join(examples, "lab.nix")} --revision ${revision} --yes`)).toMatch(/applied \d+ changes/);

  const typo = write("typo.nix", '{ aether }: aether.fleet { classes.a.profil = "x"; }');
  expect(await aether(`apply ${typo}`, exit.usage)).toContain("classes.a.profil: is not known here");
  const plain = write("${plain}.nix", '{ classes.a.minimum.memory = "16"; }');
  expect(await aether(`apply ${plain}`, exit.usage)).toContain(`${plain}: classes.a.minimum.memory: memory must be a size`);

  await aether(`fleet nix-library ${operator.folder}`, exit.rejected);
  await aether(`fleet nix-library ${join(operator.folder, "aether")}`);
  const own = write(
    "own.nix",
    `import ${write("lab.nix", readFileSync(join(examples, "lab.nix"), "utf8"))} { aether = import ./aether; }`,
  );
  expect(await aether(`apply ${own}`)).toContain("no changes");
});
