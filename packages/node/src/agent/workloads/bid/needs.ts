/**
 * Checks needs: what a workload requires of a node, such as a runtime, "user:NAME" or "port:80/tcp" (docs/internals/workloads.md).
 * Answers that are slow to get are cached.
 */
import { stat } from "node:fs/promises";
import { agentFeatureLevel } from "@aether/core/internal/cluster/agent-protocol/endpoint";
import { missingDataLack, otherDataLack, uncheckedLack, uncheckedTrialMsMax } from "@aether/core/internal/workloads/bid/protocol";
import { fetchNeed } from "@aether/core/internal/workloads/secret/names";
import { cloudMetadataNeed } from "@aether/core/internal/workloads/spec/cloud-metadata";
import { fixedPortKeys, portsOverlap } from "@aether/core/internal/workloads/spec/fixed-ports";
import { ownNetworkNeed, privateNetworkNeed } from "@aether/core/internal/workloads/spec/private-network";
import { hasTrial, triedNeeds } from "@aether/core/internal/workloads/spec/needs";
import { processorName, runsOneOf } from "@aether/core/internal/workloads/spec/processors";
import { parseStorageKey } from "@aether/core/internal/workloads/spec/storage";
import type { AgentClock } from "../../ports.ts";
import { isOnAbsentDisk } from "../../storage/cloud-disks/wait.ts";
import { lackOfPort, lackOfPublishedPort } from "../resources/addresses.ts";
import type { ReadSecret } from "../resources/secrets.ts";
import { lackOfUser } from "../runtime/account.ts";
import { isMetadataDeniedBySystemd } from "../runtime/denied-addresses.ts";
import type { Runtimes } from "../runtime/list.ts";
import { findSquatters } from "../runtime/port-filter.ts";
import type { Task } from "../runtime/runtime.ts";
import type { Feature } from "../runtime/trials/trials.ts";
import { lackOfVlan } from "../runtime/vlan.ts";
import { reasonOf } from "../tasks/record.ts";
import { isId } from "../tasks/view.ts";
import { lackOfIsolation } from "./risks.ts";
import { explainMissingProgram } from "../runtime/missing-program.ts";

/** Why a need is not met, or null. */
type Lack = string | null;

interface Answer {
  lack: Lack;
  readonly firstAskedAt: number;
  freshUntil: number;
  asking: Promise<Lack> | undefined;
}

/** How long the answer for a slow need is cached. All other needs are probed for each bid. */
const freshMs = { met: 300_000, lacking: 5_000 };
/** The leader waits for a node that is still checking. A probe that hangs, as on a dead NFS server, must not make it wait for ever. */
const uncheckedMsMax = 10_000;
const answersMax = 2_000;
const lackCharsMax = 200;
const metadataDenied = "without nft it keeps all workloads from the metadata service; install nftables, and restart the agent";
export const isNetworkNeed = (need: string): boolean => need === privateNetworkNeed || need === ownNetworkNeed;
const isSlow = (need: string): boolean => /^(?:cdi:|driver:|user:|isolation:|machine-|[^:]*$)/.test(need) && !isNetworkNeed(need);
const isTriedOut = (need: string): boolean => hasTrial(need) || need.startsWith("cdi:");
/** A network's probe runs four programs, which a busy node does not finish within a bid. A start checks it again. */
const isMetUntilProbed = (need: string): boolean => !isTriedOut(need) && (isSlow(need) || need.startsWith("network:"));

export class Needs {
  readonly #clock: AgentClock;
  readonly #probe: (need: string) => Promise<Lack>;
  readonly #answers = new Map<string, Answer>();

  constructor(clock: AgentClock, probe: (need: string) => Promise<Lack>) {
    this.#clock = clock;
    this.#probe = probe;
  }

  /**
   * A probe that is late counts with its last answer. A need with a trial is unchecked until the first trial has ended. Other slow needs count
   * as met: a missing program is found out at once, and the placement is refused if the probe fails later.
   */
  async lacks(needs: readonly string[], waitMs: number): Promise<Record<string, string>> {
    if (this.#answers.size > answersMax) this.#answers.clear();
    const answers = [...new Set(needs)].map((need) => [need, this.#ask(need)] as const);
    const late = Promise.withResolvers<void>();
    const cancel = this.#clock.after(waitMs, late.resolve);
    await Promise.race([Promise.all(answers.flatMap(([, { asking }]) => asking ?? [])), late.promise]).finally(cancel);
    return Object.fromEntries(answers.flatMap(([need, { lack }]) => (lack === null ? [] : [[need, lack]])));
  }

  /** Unlike `lacks`, it waits for the probe however long that takes. */
  lackOf(need: string): Promise<Lack> {
    const { asking, lack } = this.#ask(need);
    return asking ?? Promise.resolve(lack);
  }

  #ask(need: string): Answer {
    const answer = this.#answers.get(need) ?? {
      lack: isMetUntilProbed(need) ? null : uncheckedLack,
      firstAskedAt: this.#clock.now(),
      freshUntil: 0,
      asking: undefined,
    };
    this.#answers.set(need, answer);
    const patienceMs = isTriedOut(need) ? uncheckedTrialMsMax : uncheckedMsMax;
    if (answer.lack === uncheckedLack && this.#clock.now() >= answer.firstAskedAt + patienceMs)
      answer.lack = `its check of ${need} does not end`.slice(0, lackCharsMax);
    const probe = async (): Promise<Lack> => {
      answer.lack = (await this.#probe(need).catch(reasonOf))?.slice(0, lackCharsMax) ?? null;
      answer.asking = undefined;
      if (isSlow(need)) answer.freshUntil = this.#clock.now() + (answer.lack === null ? freshMs.met : freshMs.lacking);
      return answer.lack;
    };
    if (answer.freshUntil <= this.#clock.now()) answer.asking ??= probe();
    return answer;
  }
}

const lackOfProcessor = (wanted: readonly string[]): Lack =>
  runsOneOf(process.arch, wanted) ? null : `its processor is ${processorName(process.arch)}, not ${wanted.join(" or ")}`;

/** A rejection is a lack too. */
export async function probeNeed(need: string, runtimes: Runtimes, readSecret: ReadSecret, tasks: readonly Task[]): Promise<Lack> {
  const lack = await probeWithoutTrial(need, runtimes, readSecret, tasks);
  const [feature] = Object.entries(triedNeeds).find(([, tried]) => tried === need) ?? [];
  return feature === undefined ? lack : runtimes.findLack(feature as Feature, lack);
}

async function probeWithoutTrial(
  need: string,
  runtimes: Runtimes,
  readSecret: ReadSecret,
  tasks: readonly Task[],
): Promise<Lack> {
  const [, kind = "", what = ""] = /^([^:]*):(.*)$/s.exec(need) ?? [];
  const [first = "", second = ""] = what.split(/[:/]/);
  const neededLevel = /^level-(\d+)$/.exec(kind)?.[1];
  if (neededLevel !== undefined && Number(neededLevel) <= agentFeatureLevel) return null;
  switch (kind) {
    case "capability":
      return null;
    case "host-access":
      if (need === cloudMetadataNeed && isMetadataDeniedBySystemd()) return metadataDenied;
      return what === "engine-socket" ? runtimes.probe(what) : null;
    case "processor":
      return lackOfProcessor(what.split(","));
    case "program":
      return explainMissingProgram(what);
    case "user":
      return lackOfUser(what);
    case "isolation":
      return lackOfIsolation(what);
    case "network":
      return (await import("../runtime/vm/bridge/uplink.ts")).probeNetwork(what);
    case "vlan":
      return lackOfVlan(Number(first), second === "container" ? runtimes.containerEngine() : undefined);
    case "machine-type":
    case "machine-model":
    case "machine-cpu":
      return runtimes.probeMachine(kind, what);
    case "driver":
      return (await runtimes.driver(parseStorageKey(what))).probe();
    case "volume":
    case "no-volume": {
      const [, key = "", id = ""] = /^(.*):(.*)$/s.exec(what) ?? [];
      // The disk follows the placement, and the start checks its data.
      if (isOnAbsentDisk(parseStorageKey(key))) return null;
      const hasData = isId(id) && (await (await runtimes.driver(parseStorageKey(key))).has(id));
      if (kind === "volume") return hasData ? null : missingDataLack(id);
      return hasData ? otherDataLack(id) : null;
    }
    case "folder":
      return (await stat(what).catch(() => null))?.isDirectory() === true ? null : `there is no folder ${what}`;
    case "device":
      return (await stat(what).catch(() => null)) === null ? `there is no device ${what}` : null;
    case "cdi":
      return (await runtimes.cdiDevices()).findLack(what);
    case "secret":
      return readSecret(what) === "" ? `the file secrets/${what} is empty` : null;
    case "port": {
      // The leader knows the fixed ports of placements, and when they come free.
      const isOurs = tasks.some(({ template }) => fixedPortKeys(template.ports).some((key) => portsOverlap(key, what)));
      if (isOurs) return null;
      if (first.includes("-") || what.endsWith("/published")) return lackOfPublishedPort(what);
      const lack = await lackOfPort(Number(first), second);
      // A port that a tenant's process has taken without owning it counts as free: that process is evicted when the owner starts.
      return lack === null || (await findSquatters(Number(first), second, tasks)).length > 0 ? null : lack;
    }
    default:
      return need === fetchNeed ? null : runtimes.probe(need);
  }
}
