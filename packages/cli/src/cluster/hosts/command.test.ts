import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { make as redact } from "effect/Redacted";
import { expect, it, onTestFinished } from "vitest";
import { bookedLabels } from "@aether/cloud/internal/contract/derivation";
import type { HostInstances } from "@aether/cloud/internal/hosts/instances";
import { shortenWrites, writeFile } from "@aether/cloud/internal/hosts/scripts";
import { noPackages } from "@aether/core/internal/config/package-settings";
import { clusterFolder } from "../../base/home/home.ts";
import type { Journal, JournalNode } from "../../base/home/journal.ts";
import { buildInstallLine, warnOfLength } from "./command.ts";
import { Installer } from "./installer.ts";

const terminalBytesMax = 4_095;

async function buildLine(agents: boolean, bundleUrl: string | null = null, packages = noPackages): Promise<string> {
  const settings = { inventory: [{ name: "alpha", login: null }], nodePort: 7400, bundleUrl };
  const hosts = { options: { settings }, records: async () => [] } as unknown as HostInstances;
  const identity = { clusterId: "3f9c1a7be2d04865b1c7e90a4d26f853" };
  const journal = { name: "production", identity, settings: {}, configuration: { members: { agents } } } as unknown as Journal;
  const installer = await Installer.open(hosts, journal, clusterFolder("/nowhere", journal.name), redact("this test's secret"));
  const spec = installer.specOf({ name: "n1", address: "192.0.2.11:7400", host: { name: "alpha", attempt: 1 } } as JournalNode);
  const record = { id: "n1.5e0b7d92c41a68f3", host: "alpha", labels: bookedLabels(spec), createdAt: 1_798_735_123_456 };
  return buildInstallLine(record, spec, bundleUrl === null ? "aether.tar.gz" : null, packages);
}

const unpack = (line: string): string => gunzipSync(Buffer.from(line.split(" ")[1] ?? "", "base64")).toString();

it.each([false, true])("fits into one line of a terminal (members with agents: %s)", async (agents) => {
  const line = await buildLine(agents);
  expect(line.length).toBeLessThan(terminalBytesMax);
  expect(warnOfLength(line)).toBeNull();
  expect(unpack(line)).toContain("Environment=MALLOC_MMAP_THRESHOLD_=");
  expect(unpack(line).includes("agent --member")).toBe(agents);
  expect(spawnSync("sh", ["-n"], { input: unpack(line) }).status).toBe(0);
});

it("a shortened write gives the file its text and its mode", () => {
  const root = mkdtempSync(join(tmpdir(), "aether-line-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const path = join(root, "unit");
  execFileSync("sh", ["-euc", shortenWrites(writeFile(path, "0640", "it's $file\n"))]);
  expect(readFileSync(path, "utf8")).toBe("it's $file\n");
  expect(statSync(path).mode & 0o777).toBe(0o640);
});

it("writes a start script that accepts the unpacked bundle, and says when there is none", async () => {
  const root = mkdtempSync(join(tmpdir(), "aether-line-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const [printing = ""] = /printf %s '#!\/bin\/sh\nset -eu\numask.*?\n'(?= >)/s.exec(unpack(await buildLine(true))) ?? [];
  const input = execFileSync("sh", ["-c", printing]);
  const start = () => spawnSync("sh", ["-s", "bundle"], { input, env: { AETHER_ROOT: root }, encoding: "utf8" });
  expect(start()).toMatchObject({ status: 1, stderr: expect.stringContaining("there is no bundle in") as string });
  mkdirSync(join(root, "opt/aether/bin"), { recursive: true });
  for (const file of ["bin/node", "aetherd.js"]) writeFileSync(join(root, "opt/aether", file), "", { mode: 0o755 });
  expect(start()).toMatchObject({ status: 0, stderr: "" });
});

it("keeps the download for a host that fetches from bundle_url, and says how to run so long a line", async () => {
  const line = await buildLine(true, `https://example.com/aether.tar.gz#sha256=${"0f".repeat(32)}`);
  expect(unpack(line)).toMatch(/^fetch\(\) \{$.*until fetch/ms);
  expect(warnOfLength(line)).toMatch(new RegExp(`has ${line.length} bytes.*Paste it into bash.*sh FILE`, "s"));
});

it("installs the packages before the node starts, if the file asks for them", async () => {
  const script = unpack(await buildLine(true, null, { ...noPackages, standard: true }));
  expect(script).toMatch(/need restic.*install_packages \$packages.*agent --member/s);
  expect(spawnSync("sh", ["-n"], { input: script }).status).toBe(0);
  expect(unpack(await buildLine(true, null, { ...noPackages, network: "wireguard" }))).not.toContain("install_packages");
});
