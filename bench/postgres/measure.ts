/** The part `postgres`. The method is in docs/evidence/benchmarks/delivery.md. */
import { PostgresTrial } from "@aether/cli/internal/delivery/templates/testing/postgres-trial";
import { report, type Stage } from "../stage.ts";
import type { PostgresData } from "./tables.ts";

export async function measurePostgres(stage: Stage): Promise<PostgresData> {
  const trial = stage.watch(new PostgresTrial());
  await trial.begin();
  const moveMs: number[] = [];
  const deathMs: number[] = [];
  for (let round = 0; round < (stage.options.quick ? 1 : 3); round++) {
    moveMs.push(await trial.failOver(({ name }) => trial.run(`aether workload restart ${name}`)));
    deathMs.push(
      await trial.failOver(({ node }) => Promise.all([trial.operator.killMember(node), trial.killAgentAndWork(node)])),
    );
    report(`no write for ${moveMs.at(-1)} ms in a planned move, and for ${deathMs.at(-1)} ms after a death`);
    await trial.run("aether cluster start");
  }
  await trial.awaitStandbys();
  const [acknowledged = 0, missing = Number.NaN] = (await trial.run("check")).join().match(/\d+/g)?.map(Number) ?? [];
  await stage.end(trial);
  return { moveMs, deathMs, acknowledged, missing };
}
