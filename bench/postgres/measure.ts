/**
 * The part `postgres`. The template runs on three local nodes, with a writer on each. A planned move is a restart of the primary,
 * and a death is SIGKILL of all on its node. The figure is the longest time without an acknowledged write.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { nodes, PostgresTrial, until, type Instance } from "@aether/cli/internal/delivery/templates/testing/postgres-trial";
import type { ServiceShown } from "@aether/core/internal/delivery/discovery/routes";
import { report, type Stage } from "../stage.ts";
import { longestPauseMs, type PostgresData } from "./tables.ts";

const pollMs = 100;
const patienceMs = 120_000;
/** Patroni adds a standby that is back within two of its rounds, which could pause writes again. */
const settlingMs = 5_000;

export async function measurePostgres(stage: Stage): Promise<PostgresData> {
  const trial = stage.watch(new PostgresTrial());
  await trial.begin();
  const moveMs: number[] = [];
  const deathMs: number[] = [];
  const followMs: number[] = [];
  for (let round = 0; round < (stage.options.quick ? 1 : 3); round++) {
    const move = await timeFailover(trial, ({ name }) => trial.run(`aether workload restart ${name}`));
    const death = await timeFailover(
      trial,
      ({ node }) => Promise.all([trial.operator.killMember(node), trial.killAgentAndWork(node)]),
      () => trial.run("aether cluster start"),
    );
    moveMs.push(move.pauseMs);
    deathMs.push(death.pauseMs);
    followMs.push(move.followMs, death.followMs);
    report(`no write for ${move.pauseMs} ms in a planned move, and for ${death.pauseMs} ms after a death`);
  }
  const [acknowledged = 0, missing = Number.NaN] = (await trial.run("check")).join().match(/\d+/g)?.map(Number) ?? [];
  await stage.end(trial);
  return { moveMs, deathMs, followMs, acknowledged, missing };
}

/** The pause is the longest one from `act` until the old primary is a standby again. */
async function timeFailover(trial: PostgresTrial, act: (primary: Instance) => Promise<unknown>, repair?: () => Promise<unknown>) {
  const primary = await trial.awaitStandbys();
  const { instances } = await trial.operator.json<ServiceShown>("service", "show", "postgres/db");
  const standbys = instances.flatMap(({ name, host }) => (name === primary.name ? [] : (host ?? [])));
  const caller = nodes.find((node) => node !== primary.node);
  const [address = ""] = await trial.run(`aether exec writer.${caller} -- printenv PGHOST`);

  const beganAt = Date.now();
  const [followMs] = await Promise.all([timeRoleAddress(address, standbys), trial.failOver(act)]);
  await repair?.();
  await trial.awaitStandbys();
  await sleep(settlingMs);
  const endedAt = Date.now();
  await until("writes go on", () => trial.notes().find(({ acknowledgedAt }) => acknowledgedAt > endedAt));
  const times = trial.notes().map(({ acknowledgedAt }) => acknowledgedAt);
  return { pauseMs: longestPauseMs(times, beganAt), followMs };
}

/** From the last poll that all standbys have failed, until the role's check passes through the role's address. That is an upper bound. */
async function timeRoleAddress(address: string, standbys: readonly string[]): Promise<number> {
  const deadline = performance.now() + patienceMs;
  let failedAt = performance.now();
  let isPromoted = false;
  while (performance.now() < deadline) {
    const askedAt = performance.now();
    isPromoted ||= (await Promise.all(standbys.map(passesCheck))).includes(true);
    if (!isPromoted) failedAt = askedAt;
    else if (await passesCheck(address)) return Math.round(performance.now() - failedAt);
    await sleep(pollMs);
  }
  throw new Error(`${address} does not lead to a new primary`);
}

function passesCheck(host: string): Promise<boolean> {
  return fetch(`http://${host}:8008/primary`, { method: "HEAD", signal: AbortSignal.timeout(5_000) }).then(
    ({ ok }) => ok,
    () => false,
  );
}
