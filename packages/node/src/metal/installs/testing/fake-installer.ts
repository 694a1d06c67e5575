/** An installer that speaks the whole protocol and writes nothing. For tests, the bench and the simulator. */
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { parseToken } from "@aether/core/internal/cluster/agent-protocol/token";
import { resolveRootDisk } from "@aether/core/internal/metal/objects/disks";
import { tableSignature } from "@aether/core/internal/metal/hardware/facts";
import { findPinned } from "@aether/core/internal/metal/hardware/identity";
import type { Disk, MachineInventory } from "@aether/core/internal/metal/hardware/inventory";
import {
  plannedTableUuid,
  systemDigest,
  type AgentCredentials,
  type CallAnswer,
  type CallName,
  type CallRequest,
  type MachineFile,
  type Order,
} from "@aether/core/internal/metal/install-protocol/calls";
import type { Plan } from "@aether/core/internal/metal/install-protocol/objects";
import { certificateRequest, makeKey } from "../../../agent/link/keys.ts";
import { InstallClient, isPassing, isRefused, type Call, type CallRefusal } from "../../../installer/client.ts";
import { testHardware } from "../../../installer/test-order.ts";

/** What an installation leaves on the disk. */
export interface FakeSystem {
  readonly file: MachineFile;
  readonly key: string;
  readonly credentials: AgentCredentials;
}

/** What outlives a boot. */
export interface FakeBox {
  facts: MachineInventory;
  system?: FakeSystem | undefined;
  /** A folder with its `sys`, `proc` and `dev`, on which the real hardware tests run. Without it the image is one that has no tests. */
  readonly root?: string;
  /** The public SSH host key that its installations make. */
  readonly hostKey?: string;
}

export interface FakePorts {
  readonly call: Call;
  /** The secret part of the image's token. */
  readonly token: string;
  readonly boot: string;
  /** Between two tries. It throws to end the boot. */
  readonly pause: () => Promise<void>;
  readonly makeRequest: (node: string) => Promise<{ readonly key: string; readonly request: string }>;
  /** Called for each order. True ends the boot with it; `boot-disk` always does. */
  readonly stopAt?: (order: Order) => boolean;
  /** The work of a step. A text fails the attempt; a throw is a power cut. */
  readonly work?: (step: string, plan: Plan) => Promise<string | void>;
}

/** One boot. It ends with the last order, or with the refusal of its announcement. */
export async function runInstaller(box: FakeBox, p: FakePorts): Promise<Order | CallRefusal> {
  const call = async <N extends CallName>(name: N, request: CallRequest<N>): Promise<CallAnswer<N> | CallRefusal> => {
    for (;;) {
      const answer = await p.call(name, request);
      if (!isRefused(answer) || !isPassing(answer)) return answer;
      await p.pause();
    }
  };
  for (;;) {
    const announced = await call("announce", {
      token: p.token,
      identity: box.facts.identity,
      boot: p.boot,
      ...(box.root !== undefined && { canTest: true }),
    });
    if (isRefused(announced)) return announced;
    for (let after = ""; ;) {
      const order = await call("order", { after });
      if (isRefused(order)) break;
      after = order.tag;
      if (p.stopAt?.(order) === true || order.order === "boot-disk") return order;
      if (order.order === "inspect") {
        const taken = await call("facts", { facts: box.facts });
        if (isRefused(taken) && taken.reason === "invalid") return taken;
        after = "";
      }
      if (order.order === "test") {
        const cluster = { call } as unknown as Parameters<typeof testHardware>[0]["cluster"];
        await testHardware({ box: { root: box.root ?? "" }, cluster, inform: () => undefined }, order);
        after = "";
      }
      if (order.order === "install" || order.order === "wipe") await carryOut(box, order, { ...p, call });
    }
  }
}

async function carryOut(
  box: FakeBox,
  order: Extract<Order, { readonly plan: object }>,
  { call, work, makeRequest }: FakePorts,
): Promise<void> {
  const { digest: plan, wipes, machine } = order.plan;
  const disk = resolvedDisk(order.plan, box.facts.disks);
  if (isRefused(await call("begin", { plan, token: order.secrets.installToken, disk, userData: true })) || disk === null) return;
  const take = async (step: string): Promise<boolean> => {
    if (isRefused(await call("step", { plan, step }))) return false;
    const error = await work?.(step, order.plan);
    if (typeof error === "string") await call("step", { plan, step, error });
    return typeof error !== "string";
  };
  const mark = (ids: readonly string[], state: "empty" | "data"): void => {
    const written = ids.map((id) => findPinned(id, box.facts.disks));
    const signatures = state === "data" ? [tableSignature(plannedTableUuid(plan))] : [];
    const content = { state, table: state === "data" ? "gpt" : null, signatures } as const;
    box.facts = { ...box.facts, disks: box.facts.disks.map((each) => (written.includes(each) ? { ...each, content } : each)) };
  };
  if (!(await take("wipe"))) return;
  box.system = undefined;
  mark(
    wipes.map(({ id }) => id),
    "empty",
  );
  if (order.order === "wipe") return void (await call("receipt", { plan, disk, system: null }));
  mark([disk], "data");
  if (!(await take("write-system"))) return;
  const { key, request } = await makeRequest(order.assignment.node);
  const credentials = await call("certify", { plan, request, ...(box.hostKey !== undefined && { hostKey: box.hostKey }) });
  if (isRefused(credentials)) return void (await call("step", { plan, step: "certify", error: credentials.message }));
  if (!(await take("boot-loader"))) return;
  const system = systemDigest(order.plan.system);
  box.system = { file: { machine, plan, system }, key, credentials };
  await call("receipt", { plan, disk, system });
}

function resolvedDisk(plan: Plan, disks: readonly Disk[]): string | null {
  const id = plan.wipes[0]?.id ?? "";
  if (plan.action === "wipe") return findPinned(id, disks) === null ? null : id;
  const root = resolveRootDisk(plan.diskPolicy, disks);
  return "fault" in root ? null : root.id;
}

export interface FakeBoot extends Pick<FakePorts, "stopAt"> {
  /** Members' API ports, or their ports for agents. */
  readonly addresses: readonly string[];
  /** The image's token, as text. */
  readonly token: string;
  readonly signal?: AbortSignal;
  readonly work?: (step: string, plan: Plan, client: InstallClient) => Promise<string | void>;
  /** Told how long each call took. */
  readonly onCall?: (name: CallName, tookMs: number, answer: object) => void;
}

/** One boot against real members, over TLS. It rejects when `signal` ends it. */
export async function bootFakeInstaller(box: FakeBox, o: FakeBoot): Promise<Order | CallRefusal> {
  const token = parseToken(o.token);
  if (token === null) throw new Error("that is no token");
  const client = new InstallClient(o.addresses, token);
  const close = (): void => client.close();
  o.signal?.addEventListener("abort", close);
  try {
    return await runInstaller(box, {
      call: async (name, request) => {
        o.signal?.throwIfAborted();
        const began = performance.now();
        const answer = await client.call(name, request);
        o.onCall?.(name, performance.now() - began, answer);
        return answer;
      },
      token: token.secret,
      boot: randomUUID(),
      pause: () => sleep(200, undefined, { signal: o.signal }),
      makeRequest: async (node) => {
        const key = makeKey();
        return { key, request: await certificateRequest(key, node) };
      },
      stopAt: (order) => o.stopAt?.(order) === true,
      work: async (step, plan) => o.work?.(step, plan, client),
    });
  } finally {
    o.signal?.removeEventListener("abort", close);
    close();
  }
}
