/** What the health gate asks of a real host, and the logs that tell why a trial failed. A host without systemd has no units and no journal. */
import { once } from "node:events";
import { existsSync } from "node:fs";
import { get, type IncomingMessage } from "node:http";
import { get as getSecurely } from "node:https";
import { connect } from "node:net";
import { join } from "node:path";
import { parseAddress } from "@aether/core/internal/kernel/address";
import type { Evidence } from "@aether/core/internal/maintenance/operation/agent-order";
import type { Probe } from "@aether/core/internal/maintenance/rollout/protocol";
import { runToEnd, type Ended } from "@aether/system/internal/run-to-end";
import { monotonicNowMs, readUnitProperty, restartProperties, stabilityOf } from "../../../host/unit-restarts.ts";
import { commandEnvironment } from "./detached.ts";

export type Run = (program: string, words: readonly string[], signal?: AbortSignal) => Promise<Ended>;

const tryMs = 10_000;
const runTool: Run = (program, words, signal) =>
  runToEnd(
    program,
    words,
    {
      timeout: 3 * tryMs,
      killSignal: "SIGKILL",
      cwd: "/",
      env: commandEnvironment(),
      maxBuffer: 8 * 2 ** 20,
      ...(signal && { signal }),
    },
    (stdin) => stdin.end(),
  );

/** Units that come and go with a login, a connection or a container's health check. */
const passing = /^(?:session-|run-|sshd?@\d|[\da-f]{64}[.-])|\.scope$/;

/** These restart by design: a getty after each login, and Aether's own daemons for an upgrade. The gate has other checks for those. */
const restartsByDesign = /getty|^aetherd?(?:-agent)?\.service$/;

/** As sd_booted(3) tells. */
const hasSystemd = (root: string): boolean => existsSync(join(root, "run/systemd/system"));

export async function findHostFaults(root: string, run = runTool): Promise<readonly string[]> {
  if (!hasSystemd(root)) return [];
  // Asked first: a unit can fail for as long as the system starts.
  const state = (await run("systemctl", ["is-system-running"])).stdout.trim() || "not answering";
  const { error, stdout, stderr } = await run("systemctl", ["list-units", "--state=failed", "--plain", "--no-legend", "--full"]);
  if (error !== null) throw new Error(`systemctl cannot list the failed units: ${stderr.trim() || error.message}`);
  const units = (stdout.match(/^\S+/gm) ?? []).filter((unit) => !passing.test(unit));
  const unready = state === "running" || state === "degraded" ? [] : [`systemd is ${state}`];
  return [...units.map((unit) => `the unit ${unit} has failed`), ...(await findUnstableServices(run)), ...unready];
}

/** A service that systemd restarts never counts as failed. The gate waits until it has stayed up for a while. */
async function findUnstableServices(run: Run): Promise<readonly string[]> {
  const { error, stdout, stderr } = await run("systemctl", ["show", `--property=Id,${restartProperties}`, "*.service"]);
  if (error !== null) throw new Error(`systemctl cannot show the services: ${stderr.trim() || error.message}`);
  const nowMs = monotonicNowMs();
  const faults: string[] = [];
  // An empty line separates the units.
  for (const shown of stdout.split("\n\n")) {
    const unit = readUnitProperty(shown, "Id");
    if (passing.test(unit) || restartsByDesign.test(unit)) continue;
    const stability = stabilityOf(shown, nowMs);
    if (stability === "crash-loop") faults.push(`the unit ${unit} keeps crashing and restarting`);
    if (stability === "just-started") faults.push(`the unit ${unit} has only just started`);
  }
  return faults;
}

export async function readLogs(root: string, boot: string, since?: number, run = runTool): Promise<readonly Evidence[]> {
  if (!hasSystemd(root)) return [];
  // Else a reset loses the last minutes.
  await run("journalctl", ["--sync"]);
  const range = [`--boot=${boot.replaceAll("-", "")}`, ...(since === undefined ? [] : [`--since=@${Math.floor(since / 1_000)}`])];
  // The most useful come first, because a receipt may have no room for the last.
  const parts = { "journal, warnings": ["--priority=warning"], "kernel messages": ["--dmesg"], journal: [] };
  const evidence: Evidence[] = [];
  for (const [title, filter] of Object.entries(parts)) {
    const { stdout } = await run("journalctl", [...filter, ...range, "--lines=100", "--quiet", "--no-hostname", "--no-pager"]);
    if (stdout.trim() !== "") evidence.push({ title, text: stdout });
  }
  return evidence;
}

export async function tryProbe(probe: Probe, signal: AbortSignal): Promise<void> {
  const limit = AbortSignal.timeout(tryMs);
  try {
    await ask(probe, AbortSignal.any([signal, limit]));
  } catch (error) {
    if (limit.aborted) throw new Error(`no answer within ${tryMs / 1_000} s`, { cause: error });
    // A host name with several addresses fails with an AggregateError.
    throw error instanceof AggregateError ? error.errors[0] : error;
  }
}

async function ask(probe: Probe, signal: AbortSignal): Promise<void> {
  if ("tcp" in probe) {
    const place = parseAddress(probe.tcp);
    if (place === null) throw new Error("that is no HOST:PORT");
    const socket = connect({ ...place, signal }).on("error", () => undefined);
    await once(socket, "connect").finally(() => socket.destroy());
  } else if ("http" in probe) {
    const url = new URL(probe.http);
    // The probe asks whether it answers, not who it is.
    const request = (url.protocol === "https:" ? getSecurely : get)(url, { signal, agent: false, rejectUnauthorized: false });
    const [response] = (await once(
      request.on("error", () => undefined),
      "response",
    )) as [IncomingMessage];
    await once(response.resume(), "end");
    const { statusCode = 0 } = response;
    if (statusCode < 200 || statusCode >= 400) throw new Error(`it was answered with ${statusCode}`);
  } else {
    const [program = "", ...words] = probe.command;
    const { error, stdout, stderr } = await runTool(program, words, signal);
    if (error === null) return;
    const line = (stderr.trim() || stdout.trim()).replaceAll(/\s+/g, " ").slice(0, 150);
    const cause = error.code === "ENOENT" ? "there is no such program" : `it ended with ${error.code ?? error.signal}`;
    throw new Error(line === "" ? cause : `${cause}: ${line}`);
  }
}
