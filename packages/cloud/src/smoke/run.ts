/**
 * The smoke test: takes one instance through its lifecycle on a real cloud, to confirm what the fake clouds of the tests assume. It always
 * ends with a sweep, which deletes every instance that has the smoke cluster's labels.
 */
import { minutes } from "effect/Duration";
import { flip, runPromise, type Effect } from "effect/Effect";
import { make as redact } from "effect/Redacted";
import { type CloudSettings, zonesOf } from "@aether/core/internal/config/cloud-settings";
import type { Clock } from "../contract/clock.ts";
import { clusterLabels, nodeLabels } from "../contract/labels.ts";
import { buildMachineSpec } from "../contract/machine.ts";
import { pollUntil } from "../contract/polling.ts";
import type { CloudError, CloudProvider, InstanceId, InstanceSpec, PowerAction } from "../contract/provider.ts";
import { sweepInstances } from "../sweep.ts";

/** Fixed, so that the next run finds what a killed run left. Two concurrent runs in one account delete each other's instances. */
export const smokeCluster = { id: "5170ce5170ce5170ce5170ce5170ce51", name: "aether-smoke" };
const node = "n1";
const smokeLabels = clusterLabels(smokeCluster.name);
/** Longer than any vendor's lists were seen to lag. */
const consistencyMs = 5_000;

export interface SmokeParts {
  readonly provider: CloudProvider;
  readonly settings: CloudSettings;
  readonly clock: Clock;
  /** A line for the person who looks on. */
  readonly inform: (line: string) => void;
  /** Aborted: no further step, then the sweep. */
  readonly signal: AbortSignal;
}

export function smokeSpec(settings: CloudSettings): InstanceSpec {
  const [zone = settings.region] = zonesOf(settings);
  return {
    key: { cluster: smokeCluster.name, node, attempt: 1 },
    name: node,
    address: "*:7400",
    machine: buildMachineSpec(settings, { zone, size: settings.instanceType }),
    labels: nodeLabels(smokeCluster, node),
    userData: redact("#cloud-config\n{}\n"),
  };
}

/** True when every step held. Rejects only when the sweep fails: then there may be an instance left, and the message says so. */
export async function smoke(parts: SmokeParts): Promise<boolean> {
  const { inform, signal } = parts;
  let hasPassed = false;
  try {
    await sweep(parts, "before");
    for (const [name, step] of steps(parts)) {
      signal.throwIfAborted();
      inform(`ok    ${name}: ${await step()}`);
    }
    hasPassed = true;
  } catch (failure) {
    inform(`${signal.aborted ? "ended " : "FAILED"} ${failureText(failure)}`);
  } finally {
    await sweep(parts, "after");
  }
  return hasPassed;
}

async function sweep({ provider, clock, inform }: SmokeParts, when: "before" | "after"): Promise<void> {
  const options = { cluster: smokeCluster.name, expected: 1, consistencyMs };
  try {
    // The abort signal is not passed on: the sweep must also run after an interrupt.
    inform(`sweep ${when}: ${await runPromise(sweepInstances(provider, options, clock))} deleted`);
  } catch (failure) {
    const left = `an instance labelled aether-cluster=${smokeCluster.name} may be left and cost money`;
    throw new Error(`the sweep ${when} failed: ${failureText(failure)}; ${left}`, { cause: failure });
  }
}

const failureText = (failure: unknown): string =>
  failure instanceof Error ? failure.message : [(failure as CloudError)._tag, (failure as CloudError).message].join(" ");

type Step = readonly [name: string, run: () => Promise<string>];

interface SmokeRun extends SmokeParts {
  readonly run: <A>(effect: Effect<A, CloudError>) => Promise<A>;
  /** Polls until `poll` is true. Fails with `what` after a minute. */
  readonly eventually: (what: string, poll: () => Promise<boolean>) => Promise<void>;
  /** Waits for the instance to reach the state, and gives the vendor's word for it. */
  readonly becomes: (state: "running" | "stopped") => Promise<string>;
  /** Empty until `ensure` has given it. */
  id: InstanceId;
}

function steps(parts: SmokeParts): readonly Step[] {
  const { provider, clock, signal } = parts;
  const run = <A>(effect: Effect<A, CloudError>): Promise<A> => runPromise(effect, { signal });
  const smokeRun: SmokeRun = {
    ...parts,
    run,
    eventually: async (what, poll) => {
      const timing = { everyMs: 1_000, withinMs: 60_000 };
      assertThat((await pollUntil(clock, timing, signal, async () => (await poll()) || null)) !== null, what);
    },
    becomes: async (state) => (await run(provider.compute.awaitState(smokeRun.id, [state], minutes(5)))).rawState,
    id: "" as InstanceId,
  };
  return [...creationSteps(smokeRun), ...lookupAndLabelSteps(smokeRun), ...powerAndDeleteSteps(smokeRun)];
}

function assertThat(isTrue: boolean, what: string): void {
  if (!isTrue) throw new Error(what);
}

function creationSteps(smokeRun: SmokeRun): readonly Step[] {
  const { provider, settings, run } = smokeRun;
  const spec = smokeSpec(settings);
  const preflight = async (): Promise<string> => {
    const checks = await run(provider.preflight);
    const failed = checks.filter(({ ok }) => !ok).map(({ check, detail }) => `${check}: ${detail}`);
    assertThat(failed.length === 0, failed.join("; "));
    return `${checks.length} checks`;
  };
  const ensure = async (): Promise<string> => {
    const { instance, created } = await run(provider.compute.ensure(spec));
    assertThat(created, `${instance.id} was there before`);
    return (smokeRun.id = instance.id);
  };
  const again = async (): Promise<string> => {
    // Some vendors answer a repeated create as they answered the first, so `created` says nothing here.
    const { instance } = await run(provider.compute.ensure(spec));
    assertThat(instance.id === smokeRun.id, `a second instance ${instance.id} beside ${smokeRun.id}`);
    return "the same";
  };
  return [
    ["preflight", preflight],
    ["ensure", ensure],
    ["ensure again", again],
    ["running", () => smokeRun.becomes("running")],
  ];
}

function lookupAndLabelSteps(smokeRun: SmokeRun): readonly Step[] {
  const { run, eventually } = smokeRun;
  const { compute, discovery } = smokeRun.provider;
  const get = async (): Promise<string> => {
    // Some vendors give it only after the machine runs.
    await eventually("it has no address", async () => (await run(compute.get(smokeRun.id))).address !== "");
    const { address, name } = await run(compute.get(smokeRun.id));
    assertThat(name === node && address.endsWith(":7400"), `${name} at ${address}`);
    return address;
  };
  const list = async (): Promise<string> => {
    await eventually("no list shows it", async () => (await run(compute.list(smokeLabels))).some(({ id }) => id === smokeRun.id));
    await eventually("discovery does not show it", async () => (await run(discovery.peers(smokeCluster.name))).length === 1);
    return "shown";
  };
  const label = async (): Promise<string> => {
    const { labels } = await run(compute.label(smokeRun.id, { set: { "aether-ring": "blue" } }));
    assertThat(labels["aether-ring"] === "blue" && labels["aether-node"] === node, JSON.stringify(labels));
    return "merged";
  };
  return [
    ["get", get],
    ["list", list],
    ["label", label],
  ];
}

function powerAndDeleteSteps(smokeRun: SmokeRun): readonly Step[] {
  const { run, eventually, becomes, signal } = smokeRun;
  const { compute } = smokeRun.provider;
  const powered = async (action: PowerAction, state: "running" | "stopped"): Promise<string> => {
    if ((await run(compute.get(smokeRun.id))).canStop === false) return "not for a machine that can only be deleted";
    await run(compute.power(smokeRun.id, action));
    return becomes(state);
  };
  const remove = async (): Promise<string> => {
    const how = await run(compute.delete(smokeRun.id));
    const { _tag: tag } = await runPromise(flip(compute.get(smokeRun.id)), { signal });
    assertThat(how === "deleted" && tag === "NotFound", `${how}, then ${tag}`);
    return how;
  };
  const list = async (): Promise<string> => {
    await eventually("a list still shows it", async () => (await run(compute.list(smokeLabels))).length === 0);
    return "empty";
  };
  return [
    ["stop", () => powered("stop-hard", "stopped")],
    ["start", () => powered("start", "running")],
    ["delete", remove],
    ["list after", list],
  ];
}

/** The time limit of the whole run, in case a step never finishes. */
export const smokeWithin = minutes(20);
