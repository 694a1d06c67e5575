/**
 * Many new agents pull their role at once from three real members. Sessions, receipts, the first pull and its downloads are the shipped
 * code. Only the launcher is simulated: it verifies each blob and drops it, since the agents share one process and one disk.
 */
import { randomBytes } from "node:crypto";
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import type { IncomingMessage } from "node:http";
import { setImmediate as nextTurn } from "node:timers/promises";
import { openHttpsApi } from "@aether/cli/internal/base/context/https-api";
import { pushBundle } from "@aether/cli/internal/bundles/depot/push-bundle";
import { roleLabel } from "@aether/core/internal/metal/role/names";
import type { RoleBundleSummary } from "@aether/core/internal/bundles/catalogue/routes";
import { listBlobs } from "@aether/core/internal/bundles/format/role-index";
import { SetSigners } from "@aether/core/internal/identity/signature/commands";
import { makeKey } from "@aether/core/internal/identity/signature/testing/keys";
import { FirstPull } from "@aether/node/internal/agent/bundles/depot/first-pull";
import { openOffer } from "@aether/node/internal/agent/bundles/depot/member-source";
import { RoleHost, type RunOptions } from "@aether/node/internal/agent/bundles/depot/role-host";
import { nameBundle, type LauncherResult } from "@aether/node/internal/agent/bundles/launcher/events";
import type { Installed } from "@aether/node/internal/agent/bundles/launcher/state";
import type { TlsMaterial } from "@aether/node/internal/base/pki/tls";
import type { BundleSource } from "@aether/node/internal/host/role-bundle/source";
import { makeTestBundle } from "@aether/node/internal/host/role-bundle/testing/test-bundle";
import { verifiedBlob } from "@aether/node/internal/host/role-bundle/verified";
import { idlePorts } from "@aether/node/internal/testing/test-agent";
import type { AetherCluster } from "../aether-cluster.ts";
import { inTurn } from "../agents/dial-turns.ts";
import { Fleet, type Equip } from "../agents/fleet.ts";
import { spentOn } from "../agents/meters.ts";
import { pause, report, type Stage } from "../stage.ts";
import { highest, quantile } from "../statistics.ts";

export interface PullFigures {
  readonly agents: number;
  /** Of the bundle that each pulls. */
  readonly bytes: number;
  readonly blobs: number;
  /** From the end of the push until the log says that all have installed it. */
  readonly ms: number;
  /** Of all members. */
  readonly cpuMs: number;
  /** Of the one process that plays all agents. */
  readonly agentsCpuMs: number;
  readonly elections: number;
  readonly leasesLapsed: number;
  /** Attempts that failed, and were repeated. */
  readonly failures: number;
  /** Requests that a busy member turned away. */
  readonly refusals: number;
  /** Of a client that writes all the while. */
  readonly commitMs: { readonly p50: number; readonly slowest: number };
}

const pullMsMax = 30 * 60_000;
const responses = "http.client.response.finish";

/** All bytes cross this machine's loopback, so the bundle is small. The agents still ask for more download slots than the members have. */
export async function measurePulls(
  stage: Stage,
  { agents = stage.options.quick ? 30 : 300, mib = 24 } = {},
): Promise<PullFigures> {
  const cluster = await stage.aether(undefined, undefined, true);
  const operator = await cluster.harness.material("operator", "bench");
  const key = makeKey("bench");
  const stopping = new AbortController();
  const counts = { failures: 0, refusals: 0 };
  const onResponse = (message: unknown): void => {
    if ((message as { response: IncomingMessage }).response.statusCode === 429) counts.refusals++;
  };
  const fleet: Fleet = new Fleet(
    cluster,
    operator,
    equipWithPull(() => fleet, stopping.signal, counts),
  );
  // As in a real bundle: many small packages, and one image that has most of the bytes.
  const sizes = [(mib - 2) * 2 ** 20, ...Array.from({ length: 16 }, () => 2 ** 17)];
  const files = Object.fromEntries(sizes.map((bytes, at) => [`file-${at}`, randomBytes(bytes)]));
  const bundle = makeTestBundle({ components: [{ kind: "files", files }], signWith: key });
  subscribe(responses, onResponse);
  try {
    await fleet.submit(SetSigners.of("current", { policy: { signers: [key.signer], threshold: 1 } }));
    // They wait for their role, so the push starts them all at the same moment.
    await fleet.add(agents, { [roleLabel]: bundle.index.role });
    const before = await fleet.leader();
    const probe = await cluster.probe(250);
    const began = performance.now();
    try {
      await push(cluster, operator, bundle);
      const own = () => spentOn([process.pid], () => awaitInstalled(fleet, agents));
      const { ms, cpuMs, result } = await spentOn(cluster.pids, own);
      const commits = probe.samples.map(({ asked, acknowledged }) => acknowledged - asked);
      return {
        agents,
        bytes: mib * 2 ** 20,
        blobs: listBlobs(bundle.index).length,
        ms,
        cpuMs,
        agentsCpuMs: result.cpuMs,
        elections: (await fleet.leader()).term - before.term,
        leasesLapsed: fleet.hosts.filter((host) => host.lapsed(began)).length,
        ...counts,
        commitMs: { p50: quantile(commits, 0.5), slowest: highest(commits) },
      };
    } finally {
      await probe.stop();
    }
  } finally {
    unsubscribe(responses, onResponse);
    stopping.abort();
    fleet.stop();
    await stage.end(cluster);
  }
}

async function push(
  { harness: { nodes, clusterId } }: AetherCluster,
  operator: TlsMaterial,
  bundle: BundleSource,
): Promise<void> {
  const endpoints = nodes.map(({ address }) => address);
  const api = openHttpsApi(endpoints.slice(0, 1), { ...operator, clusterId });
  const silent = { err: () => undefined, errIsTerminal: false, columns: 80 };
  await pushBundle({ api, context: { endpoints }, member: () => api }, silent, bundle).finally(() => api.close());
}

async function awaitInstalled(fleet: Fleet, agents: number): Promise<void> {
  for (let polls = 0, until = performance.now() + pullMsMax; performance.now() < until; await pause(1_000)) {
    // A poll that fails must not end the run: what stalls a member shows in the figures.
    const { nodes } = await fleet.read<RoleBundleSummary>(0, "/v1/role-bundles/gnb").catch(() => ({ nodes: NaN }));
    if (nodes === agents) return;
    if (polls++ % 15 === 0) report(`${nodes} of ${agents} agents have their role`);
  }
  throw new Error("not all agents have installed their role");
}

const equipWithPull =
  (fleet: () => Fleet, signal: AbortSignal, counts: { failures: number }): Equip =>
  (node, identity, key) => {
    const { clock, log, version } = idlePorts();
    const access = () => ({ ...identity, key, addresses: fleet().addresses });
    const host = new DisklessHost({ node, clock, log, signal, version, access, root: "/nonexistent", program: ["false"] });
    host.open = async (offer, own) => {
      await new Promise<void>((resolve) => inTurn(resolve));
      return openOffer(offer, access, own);
    };
    const pull = new FirstPull({
      node,
      clock,
      signal,
      refusal: null,
      log: { ...log, warn: () => void counts.failures++ },
      host,
      onChange: () =>
        fleet()
          .hosts.find(({ name }) => name === node)
          ?.report(),
    });
    return { work: { obey: (orders) => pull.obey(orders), observe: () => ({ running: [], states: pull.states }) } };
  };

class DisklessHost extends RoleHost {
  #installed: Installed | null = null;

  override readInstalled = (): Promise<Installed | null> => Promise.resolve(this.#installed);
  override findDrift = (): Promise<readonly string[]> => Promise.resolve([]);

  override async run({ verb, source, onEvent }: RunOptions): Promise<LauncherResult> {
    if (source === undefined) throw new Error("a first pull has a source");
    const { id, index } = source;
    // A chunk in each turn: loopback would fill a turn with seconds of hashing for all agents, and hold up their heartbeats.
    if (verb === "stage") for (const blob of listBlobs(index)) for await (const _ of verifiedBlob(source, blob)) await nextTurn();
    else {
      for (const { kind } of index.components) onEvent?.({ type: "verified", kind });
      this.#installed = { format: 1, run: "", at: 0, id, index, inputs: {} };
    }
    return { outcome: verb === "stage" ? "staged" : "changed", bundle: nameBundle(source), steps: [] };
  }
}
