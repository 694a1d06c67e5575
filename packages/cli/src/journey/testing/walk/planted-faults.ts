/** Moves that break something, demand that the first answer of `aether why` names it, and mend it. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Why } from "@aether/core/internal/monitoring/why/shapes";
import { hostOf } from "./blueprint.ts";
import { Fault } from "./fault.ts";
import type { Move, Scene } from "./move.ts";

/** The members read the entrances' counts every 10 s, and a whole step of them must show the change. */
const countedMs = 22_000;
const recoveryMs = 120_000;

const when: Move["when"] = ({ presence, stopped }, { away }) =>
  presence === "deployed" && stopped === "nothing" && away === "none";

const ask = ({ site, before }: Scene): Promise<Why> => site.terminal.readJson<Why>(`why ${hostOf(before.owner, "web")}`);

/** A step just before may be as good a suspect. So unless a cause is proven, the planted one may be among the coincidences. */
async function expectCause(scene: Scene, cause: string, repair: string): Promise<Why> {
  const why = await ask(scene);
  // The episode goes on after a wrong answer, so the repair comes first.
  await scene.aether(repair);
  const links = why.certainty === "proven" ? why.chain : [...why.chain, ...why.coincidences];
  if (!links.some(({ text }) => text.includes(cause)))
    throw new Fault(`why does not say: ${cause}`, `${links.map(({ text }) => text).join("\n")}\n${JSON.stringify(why)}`);
  return why;
}

async function awaitRecovery(scene: Scene): Promise<void> {
  const deadline = performance.now() + recoveryMs;
  for (;;) {
    const { chain, others } = await ask(scene);
    const lasting = [...chain.slice(0, 1), ...others].find(({ text }) => /with an error|^alert route-/.test(text));
    if (lasting === undefined) return;
    if (performance.now() > deadline) throw new Fault("why still shows a failure that is mended", lasting.text);
    await sleep(5_000);
  }
}

export const plantedFaults: Readonly<Record<string, Move>> = {
  "stopped-database": {
    when,
    async run(scene) {
      const database = `${scene.name}/${scene.before.settings.databaseName}`;
      await scene.aether(`app stop ${database}`);
      const start = `app start ${database}`;
      const { undo, certainty } = await expectCause(scene, `${database} is stopped`, start);
      if (certainty === "proven" && undo !== `aether ${start}`)
        throw new Fault("why prints another undo than the start", String(undo));
    },
  },
  "renamed-table": {
    when,
    isSlow: true,
    async run(scene) {
      const instance = `${scene.name}/${scene.before.settings.databaseName}.0`;
      await sleep(countedMs);
      await scene.aether(`exec ${instance} -- sh program.sh rename-table rows hidden`);
      await sleep(countedMs);
      const repair = `exec ${instance} -- sh program.sh rename-table hidden rows`;
      await expectCause(scene, `was run in ${instance}`, repair);
      await awaitRecovery(scene);
    },
  },
};
