/**
 * The leader's controller that reads each node's Redfish BMCs, and records those that do not name the host's system UUID. Otherwise only a
 * fence would find out that such a BMC proves nothing (docs/internals/fencing.md).
 */
import { agents } from "@aether/core/internal/cluster/agent/state";
import { keyOf, deviceName, isComparedByUuid } from "@aether/core/internal/cluster/fence-levels/effective-levels";
import { RecordUuidMatch } from "@aether/core/internal/fencing/levels/commands";
import type { UuidMatch } from "@aether/core/internal/fencing/levels/events";
import type { PowerFenceLevel } from "@aether/core/internal/cluster/fence-levels/levels";
import { listSecretPaths } from "@aether/core/internal/fencing/levels/state";
import { powerFenceLevels } from "@aether/core/internal/fencing/power/state";
import type { Command } from "@aether/core/internal/kernel/command";
import { subjectsOf, type Wakeup } from "@aether/core/internal/kernel/controller";
import type { World } from "@aether/core/internal/kernel/world";
import { secrets } from "@aether/core/internal/workloads/secret/state";
import type { ControllerContext, NodeController, Reconciler } from "../../cluster/runner/controller.ts";
import { isRefused } from "../bmc/refused.ts";
import type { FenceDevice } from "../devices/fence-device.ts";
import { WrongHost } from "./host-check.ts";
import type { FencePorts } from "./level-run.ts";

type Ports = Pick<FencePorts, "timers" | "openSwitch">;

const nodesAtOnceMax = 8;
/** For a BMC that could not be read or did not match. */
const retryMs = 600_000;

export const uuidController = (ports: Ports): NodeController => ({
  name: "fence-uuids",
  gapMs: 100,
  start: (context) => new UuidChecks(context, ports),
});

class UuidChecks implements Reconciler {
  readonly #context: ControllerContext;
  readonly #ports: Ports;
  readonly #abort = new AbortController();
  /** For each node, the host and the levels that this leader has noticed. */
  readonly #subjects = new Map<string, string>();
  /** The nodes that have not been checked since their subject changed, oldest first. */
  readonly #unchecked = new Set<string>();
  /** The nodes that are to be checked again, and when, by the monotonic clock. */
  readonly #retryAt = new Map<string, number>();
  readonly #running = new Map<string, Promise<void>>();
  /** A BMC locks an account after a few wrong passwords, so this leader never repeats a login that was refused. */
  readonly #refusedLogins = new Set<string>();

  constructor(context: ControllerContext, ports: Ports) {
    this.#context = context;
    this.#ports = ports;
  }

  reconcile(wakeup: Wakeup): readonly Command[] {
    const { outdated, review } = subjectsOf(this.#context.world, wakeup, [agents]);
    for (const node of outdated) review(node, () => this.#notice(node));
    // The newest comes first. A new leader has all nodes to check, and a BMC that has just been declared must not wait for them.
    for (const node of [...this.#unchecked].toReversed()) this.#startIfFree(node);
    const now = this.#ports.timers.now();
    for (const [node, retryAt] of this.#retryAt) {
      if (retryAt > now) this.#context.wakeIn(retryAt - now);
      else this.#startIfFree(node);
    }
    return [];
  }

  async stop(): Promise<void> {
    this.#abort.abort();
    await Promise.all(this.#running.values());
  }

  #notice(node: string): void {
    const { world } = this.#context;
    const levels = comparedLevels(world, node);
    if (levels.length === 0) return void this.#subjects.delete(node);
    const subject = JSON.stringify([keyOf(world, node), levels.map((level) => identifyLogin(world, level))]);
    if (subject === this.#subjects.get(node)) return;
    this.#subjects.set(node, subject);
    this.#unchecked.delete(node);
    this.#unchecked.add(node);
  }

  #startIfFree(node: string): void {
    if (this.#running.has(node) || this.#running.size >= nodesAtOnceMax) return;
    this.#unchecked.delete(node);
    this.#retryAt.delete(node);
    const done = this.#check(node).then((hasMatched) => {
      this.#running.delete(node);
      if (!hasMatched) this.#retryAt.set(node, this.#ports.timers.now() + retryMs);
      this.#context.wake();
    });
    this.#running.set(node, done);
  }

  /** Whether all of the node's BMCs name its host, and the rows say so. Never rejects. */
  async #check(node: string): Promise<boolean> {
    const { world, submit } = this.#context;
    const key = keyOf(world, node);
    if (key === null) return true;
    let hasMatched = true;
    for (const level of comparedLevels(world, node)) {
      const device = deviceName(world, node, level);
      const uuid = await this.#compare(node, level);
      const isRecorded = uuid !== "unreadable" && (await submit(RecordUuidMatch.of(node, { key, device, uuid }))).ok;
      hasMatched &&= isRecorded && uuid === "same";
    }
    return hasMatched;
  }

  async #compare(node: string, level: PowerFenceLevel): Promise<UuidMatch | "unreadable"> {
    const login = identifyLogin(this.#context.world, level);
    if (this.#refusedLogins.has(login)) return "unreadable";
    let device: FenceDevice | undefined;
    try {
      device = await this.#ports.openSwitch(node, level, this.#abort.signal);
      return (await device.read()).isUnverified === true ? "missing" : "same";
    } catch (error) {
      if (isRefused(error, 401, 403)) this.#refusedLogins.add(login);
      return error instanceof WrongHost ? "other" : "unreadable";
    } finally {
      await device?.close();
    }
  }
}

/** None while the node is silent: a fence may need its BMC then, and a BMC allows few sessions. */
function comparedLevels(world: World, node: string): readonly PowerFenceLevel[] {
  if (world.get(agents, node)?.row.contact !== "reachable") return [];
  return powerFenceLevels(world, node).filter((level) => isComparedByUuid(world, node, level));
}

/** It changes with the level, and with each new value of the level's secrets. */
const identifyLogin = (world: World, level: PowerFenceLevel): string =>
  JSON.stringify([level, listSecretPaths([level]).map((path) => world.get(secrets, path)?.row.changes[0])]);
