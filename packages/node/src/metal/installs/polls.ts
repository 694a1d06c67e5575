/**
 * The long polls of installers that wait at this member for their next order. A change wakes only the polls that it concerns. The number of
 * machines that install or wipe at once is limited: each takes a slot, by getting an install token.
 */
import { hash } from "node:crypto";
import { agents } from "@aether/core/internal/cluster/agent/state";
import {
  pollMs,
  signedDigest,
  type BootstrapSecrets,
  type CallAnswer,
  type Order,
} from "@aether/core/internal/metal/install-protocol/calls";
import type { Plan } from "@aether/core/internal/metal/install-protocol/objects";
import { signerPolicyOf, trustToSend } from "@aether/core/internal/identity/signature/state";
import type { Rejection } from "@aether/core/internal/kernel/command";
import type { World } from "@aether/core/internal/kernel/world";
import { MachineTx } from "@aether/core/internal/metal/machine/transaction";
import { announceAgain } from "@aether/core/internal/metal/machine/announce";
import { slotsMax } from "@aether/core/internal/metal/machine/limits";
import { nextOrder } from "@aether/core/internal/metal/machine/orders";
import { machines, type MachineRow } from "@aether/core/internal/metal/machine/state";
import type { SessionPorts } from "../../cluster/agent-sessions/ports.ts";

type Ports = Pick<SessionPorts, "store" | "timers" | "clock">;

export interface Poll {
  readonly id: string;
  /** The hash of the secret of the installer's boot. */
  readonly key: string;
  /** The tag (a hash) of the order that the installer already has. The poll waits for a different order. */
  readonly after: unknown;
  readonly isOpen: () => boolean;
}

/** The wait after the leader has refused a token, in which this member applies the entries that it lacked. */
const catchUpMs = 500;

export class OrderPolls {
  readonly #ports: Ports;
  /** Wakes the waiting poll of each machine. A newer poll ends the older one. */
  readonly #parked = new Map<string, (isReplaced: boolean) => void>();
  /** The machines that lack only a slot, in the order of their coming. */
  readonly #queue = new Set<string>();
  /** Tokens that this member is asking for. The leader keeps the limit; this only spares it requests that it would refuse. */
  #tokensInFlight = 0;
  readonly #unwatch: () => void;

  constructor(ports: Ports) {
    this.#ports = ports;
    this.#unwatch = ports.store.onApplied((changed) => {
      if (this.#parked.size === 0) return;
      const ids =
        changed === null ? [...this.#parked.keys()] : [...changed].flatMap((thing) => affectedMachines(ports.store.world, thing));
      for (const id of ids) this.#parked.get(id)?.(false);
      this.#offerSlots();
    });
  }

  stop(): void {
    this.#unwatch();
    for (const wake of this.#parked.values()) wake(true);
  }

  /** Answers when the machine's order differs from `poll.after`, or after `pollMs`. `issue` gives the install token for a plan. */
  async next(poll: Poll, issue: (plan: string) => Promise<string | Rejection>): Promise<CallAnswer<"order"> | Rejection> {
    const { store, timers, clock } = this.#ports;
    const end = timers.now() + pollMs;
    for (let isLast = false; ;) {
      const row = store.world.get(machines, poll.id)?.row;
      if (row?.boot?.key !== poll.key) return announceAgain;
      // A dry run: `events` gathers what the leader's controller would record for this machine now.
      const preview = MachineTx.toRead(store.world, poll.id, clock.now());
      const { until = Infinity, ...next } = nextOrder(preview);
      // What the controller is about to record is no order yet.
      const isSettled = preview.events.length === 0;
      let waitMs = Math.min(end - timers.now(), until - clock.now());
      // A machine with a `grant` has its token, and so its slot, already.
      if (next.order === "plan" && isSettled && poll.isOpen() && (row.grant !== null || this.#freeSlots() > 0)) {
        this.#tokensInFlight++;
        const installToken = await issue(next.plan.digest).finally(() => this.#tokensInFlight--);
        if (typeof installToken === "string")
          return withTrust(tagged(planOrder(next.plan, row, { installToken })), store.world, clock.now());
        if (installToken.reason !== "too_many" && installToken.reason !== "stale") return installToken;
        waitMs = Math.min(waitMs, catchUpMs);
      }
      const answer = tagged(orderWithoutToken(next, isSettled));
      const isNewOrder = isSettled && answer.tag !== poll.after;
      if (isLast || timers.now() >= end || !poll.isOpen() || isNewOrder) {
        this.#offerSlots();
        return answer;
      }
      isLast = await this.#park(poll.id, waitMs, next.order === "plan");
    }
  }

  /** Resolves with true when the poll is to end. */
  #park(id: string, waitMs: number, needsSlot: boolean): Promise<boolean> {
    this.#parked.get(id)?.(true);
    return new Promise((resolve) => {
      const wake = (isReplaced: boolean): void => {
        cancel();
        this.#parked.delete(id);
        this.#queue.delete(id);
        resolve(isReplaced);
      };
      const cancel = this.#ports.timers.after(Math.max(1, waitMs), () => wake(false));
      this.#parked.set(id, wake);
      if (needsSlot) this.#queue.add(id);
    });
  }

  #freeSlots(): number {
    const { world } = this.#ports.store;
    return slotsMax(world) - world.countBy(machines, "slot", "taken") - this.#tokensInFlight;
  }

  /** Wakes as many of the queued polls as there are free slots. */
  #offerSlots(): void {
    let free = this.#queue.size === 0 ? 0 : this.#freeSlots();
    for (const id of this.#queue) {
      if (free-- <= 0) return;
      this.#parked.get(id)?.(false);
    }
  }
}

/** Whose order a change of this thing may change. */
function affectedMachines(world: World, thing: string): readonly string[] {
  const [noun, id = ""] = thing.split("/", 2);
  if (noun === agents.name) return world.by(machines, "node", id).map((machine) => machine.id);
  return noun === machines.name ? [id] : [];
}

const pending: Order = { order: "wait", reason: "the cluster's next step", next: "" };

function planOrder(plan: Plan, { assignment }: MachineRow, secrets: BootstrapSecrets): Order {
  if (plan.action === "wipe") return { order: "wipe", plan, secrets };
  return assignment === null ? pending : { order: "install", assignment, plan, secrets };
}

/** Adds what the installer needs to verify the system's signature. That holds the time, so it is added after the tag is computed. */
function withTrust(order: CallAnswer<"order">, world: World, now: number): CallAnswer<"order"> {
  if (order.order !== "install" || signerPolicyOf(world) === null) return order;
  return { ...order, trust: { ...trustToSend(world, signedDigest(order.plan.system)), now } };
}

const tagged = (order: Order): CallAnswer<"order"> => ({ ...order, tag: hash("sha256", JSON.stringify(order)).slice(0, 16) });

/** A plan is sent only with its token. Without one, the installer is told to wait. */
function orderWithoutToken(next: ReturnType<typeof nextOrder>, isSettled: boolean): Order {
  if (next.order === "plan") return { order: "wait", reason: next.reason, next: next.next };
  return isSettled ? next : pending;
}
