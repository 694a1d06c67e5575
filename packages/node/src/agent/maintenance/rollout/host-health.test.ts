import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { monotonicNowMs } from "../../../host/unit-restarts.ts";
import { findHostFaults, readLogs, tryProbe, type Run } from "./host-health.ts";

const { signal } = new AbortController();

function rootWithSystemd(): string {
  const root = mkdtempSync(join(tmpdir(), "aether-health-"));
  mkdirSync(join(root, "run/systemd/system"), { recursive: true });
  onTestFinished(() => rmSync(root, { recursive: true }));
  return root;
}

const answering =
  (answer: (line: string) => string): Run =>
  async (program, words) => ({ error: null, stdout: answer([program, ...words].join(" ")), stderr: "" });

it("counts failed units and a start that has not ended, and not the units of logins", async () => {
  const failed = ["nginx.service", "session-4.scope", "run-u7.service", "srv.mount"].map(
    (unit) => `${unit} loaded failed failed X\n`,
  );
  const systemd = (state: string) => answering((line) => (line.includes("is-system-running") ? `${state}\n` : failed.join("")));
  const units = ["the unit nginx.service has failed", "the unit srv.mount has failed"];
  expect(await findHostFaults(rootWithSystemd(), systemd("degraded"))).toEqual(units);
  expect(await findHostFaults(rootWithSystemd(), systemd("starting"))).toEqual([...units, "systemd is starting"]);
  expect(await findHostFaults("/nowhere", systemd("starting"))).toEqual([]);
});

it("counts a service that systemd keeps restarting, and waits for one that has only just started", async () => {
  const service = (name: string, restart: string, restarts: number, uptimeMs: number, subState = "running") =>
    `Id=${name}.service\nRestart=${restart}\nNRestarts=${restarts}\nSubState=${subState}\n` +
    `ActiveEnterTimestampMonotonic=${(monotonicNowMs() - uptimeMs) * 1_000}\n`;
  const services = [
    service("looping", "always", 5, 2_000),
    service("between-crashes", "on-failure", 2, 90_000, "auto-restart"),
    service("new", "always", 0, 1_000),
    service("recovered", "always", 23, 60_000),
    service("stopped", "always", 3, 1_000, "dead"),
    service("never-restarted", "no", 0, 1_000),
    service("serial-getty@ttyS0", "always", 9, 1_000),
    service("aether-agent", "always", 2, 1_000),
  ];
  const answers: Record<string, string> = { "is-system-running": "running", show: services.join("\n") };
  const systemd = answering((line) => answers[line.split(" ")[1]!] ?? "");
  expect(await findHostFaults(rootWithSystemd(), systemd)).toEqual([
    "the unit looping.service keeps crashing and restarting",
    "the unit between-crashes.service keeps crashing and restarting",
    "the unit new.service has only just started",
  ]);
});

it("reads the logs of the trial's boot", async () => {
  const journal = answering((line) => (line.includes("--boot=0a1b --since=@5") && line.includes("--dmesg") ? "oops\n" : ""));
  expect(await readLogs(rootWithSystemd(), "0a-1b", 5_900, journal)).toEqual([{ title: "kernel messages", text: "oops\n" }]);
});

it("probes by HTTP, TCP and a command", { timeout: 30_000 }, async () => {
  const server = createServer(({ url }, response) => response.writeHead(url === "/ok" ? 302 : 503).end()).listen(0, "127.0.0.1");
  await once(server, "listening");
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  for (const probe of [{ http: `http://${address}/ok` }, { tcp: address }, { command: ["cat"] }]) await tryProbe(probe, signal);
  await expect(tryProbe({ http: `http://${address}/` }, signal)).rejects.toThrow("answered with 503");
  await once(server.close(), "close");
  await expect(tryProbe({ tcp: address }, signal)).rejects.toThrow("ECONNREFUSED");
  await expect(tryProbe({ command: ["sh", "-c", "echo sick >&2; echo '  ^' >&2; exit 3"] }, signal)).rejects.toThrow(
    "it ended with 3: sick ^",
  );
  await expect(tryProbe({ command: ["/no/such"] }, signal)).rejects.toThrow("no such program");
});
