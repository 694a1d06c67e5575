/** The journey's surroundings for a user with an account: this computer is the operator's, the visitor's and the stranger's. */
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { resourceKinds } from "@aether/cloud/internal/contract/infrastructure";
import { clusterLabels } from "@aether/cloud/internal/contract/labels";
import type { CloudProvider, InstanceId } from "@aether/cloud/internal/contract/provider";
import { smokeSettings } from "@aether/cloud/internal/smoke/settings";
import { succeeds } from "@aether/core/internal/kernel/succeeds";
import { startProgram } from "@aether/system/internal/start-program";
import { cloudProvider } from "../../../base/provider/cloud-provider.ts";
import { provider as callProvider } from "../../../base/provider/provider-call.ts";
import { builtCommand } from "../../../testing/built-command.ts";
import { NotesVisitor } from "../rented/visitor.ts";
import type { JourneyPort } from "./port.ts";

export type Account = Pick<JourneyPort, "cluster" | "folder" | "provider" | "cloudKeys" | "repository">;

const commandMsMax = 45 * 60_000;

export const homeOf = ({ folder }: Account): string => join(folder, "home");

/** The current folder must be the account's. `signal` kills the running command, and refuses further ones. */
export function connectAccount(account: Account, signal?: AbortSignal): JourneyPort {
  return {
    ...account,
    rebuildProvider: account.provider,
    patienceMs: 15 * 60_000,
    visitor: new NotesVisitor(["curl"]),
    aether: (words) => runAether(account, words, signal),
    scan: async (addresses, ports) => {
      const scans = addresses.map(async (address) => [address, await findOpenPorts(address, ports)] as const);
      return Object.fromEntries(await Promise.all(scans));
    },
    deleteMachine: async (id) => void (await callProvider(openProvider(account).compute.delete(id as InstanceId))),
    listBilled: () => listBilled(account),
    report: (line) => void process.stdout.write(`${line}\n`),
  };
}

/** The command runs in a session of its own, so that a second Ctrl-C cannot break off the destruction. */
async function runAether(account: Account, words: readonly string[], signal?: AbortSignal): ReturnType<JourneyPort["aether"]> {
  signal?.throwIfAborted();
  // A variable such as AETHER_CONTEXT could turn the journey's commands against a cluster of the user's.
  const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith("AETHER_") || vendorVariable.test(name));
  const env = { ...Object.fromEntries(inherited), AETHER_HOME: homeOf(account) };
  const program = startProgram(process.execPath, [builtCommand, ...words], env);
  program.child.stdin.end();
  if (!words.includes("json")) {
    process.stderr.write(`$ aether ${words.join(" ")}\n`);
    program.child.stderr.on("data", (text: string) => process.stderr.write(text));
  }
  const kill = (): void => void program.child.kill("SIGKILL");
  signal?.addEventListener("abort", kill);
  const { code, out, err } = await program.within(commandMsMax, program.ended);
  signal?.removeEventListener("abort", kill);
  return { code, stdout: out, stderr: err };
}

const vendorVariable = /^AETHER_(HETZNER|AWS|GCP|AZURE|CLOUD)_/;

/** Only the given ports, because a vendor may take a scan of all ports for an attack. */
async function findOpenPorts(host: string, ports: readonly number[]): Promise<readonly number[]> {
  const attempts = [...new Set(ports)].map(async (port) => {
    const socket = connect({ host, port });
    const isOpen = await succeeds(once(socket, "connect", { signal: AbortSignal.timeout(5_000) }));
    socket.destroy();
    return isOpen ? [port] : [];
  });
  return (await Promise.all(attempts)).flat().toSorted((a, b) => a - b);
}

async function listBilled(account: Account): Promise<readonly string[]> {
  const { compute, infrastructure, disks } = openProvider(account);
  const labels = clusterLabels(account.cluster);
  const machines = (await callProvider(compute.list(labels))).map(({ id }) => `machine ${id}`);
  const diskNames = disks === undefined ? [] : (await callProvider(disks.list(labels))).map(({ name }) => `disk ${name}`);
  if (infrastructure === undefined) return [...machines, ...diskNames];
  const resources = await Promise.all(resourceKinds.map((kind) => callProvider(infrastructure.list(kind, labels))));
  return [...machines, ...diskNames, ...resources.flat().map(({ kind, name }) => `${kind} ${name}`)];
}

function openProvider({ cluster, folder, provider }: Account): CloudProvider {
  const name = join(folder, "cluster.toml");
  const settings = smokeSettings(provider, { name, text: readFileSync(name, "utf8") }, process.env);
  if (typeof settings === "string") throw new Error(settings);
  return cloudProvider(cluster, settings, process);
}
