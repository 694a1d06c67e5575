/**
 * The part `startup`. Aether's time runs from the moment that a node's supervisor gets the placement until the first output is in
 * the log. Then the same command line runs by hand, on the files that Aether has prepared. The first round loads the image, and
 * does not count. The container runs in an emulated guest, so only its ratio has a meaning. That guest's clock counts its instructions:
 * by the wall clock, the same start takes from 3 to 8 s there.
 */
import { execFile } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { agentNodeOptions } from "@aether/node/internal/base/process/node-options";
import { bootGuest, guestObstacle, type Guest } from "@aether/node/internal/testing/guest/guest";
import { buildExampleImage } from "@aether/node/internal/testing/image-registry";
import { step } from "../agents/meters.ts";
import { report, type Stage } from "../stage.ts";
import type { StartTimes, StartupData } from "./figures.ts";
import { realAgent } from "./real-agent.ts";

const exec = promisify(execFile);
const trial = join(import.meta.dirname, "trial.ts");
const vmRecipe = join(import.meta.dirname, "../../fixtures/workloads/vm-image");
/** An instruction takes 2 ns, and idle time is skipped. */
const instructionClock = ["-icount", "shift=1,sleep=off"];
const withinMs = { here: 35_000, inGuest: 60_000 };

export async function measureStartup(stage: Stage): Promise<StartupData> {
  const rounds = stage.options.quick ? 1 : 7;
  const obstacle = guestObstacle();
  return {
    agent: await step("a real agent", realAgent(stage)),
    kinds: {
      process: await timesOf("process", here("process", 5 * rounds)),
      container: obstacle ?? (await timesOf("container", inGuest(Math.min(rounds, 3)))),
      vm:
        obstacle ??
        (await timesOf(
          "vm",
          exec("sh", [join(vmRecipe, "build.sh")]).then(() => here("vm", rounds)),
        )),
    },
  };
}

/** One kind that fails leaves the others their figures. */
async function timesOf(kind: string, output: Promise<string>): Promise<StartTimes | string> {
  try {
    return await step(
      kind,
      output.then((text) => JSON.parse(text.trim().split("\n").at(-1)!) as StartTimes),
    );
  } catch (error) {
    report(String(error));
    return "the run failed";
  }
}

async function here(kind: string, rounds: number): Promise<string> {
  const args = [...agentNodeOptions, trial, kind, String(rounds), String(withinMs.here), join(vmRecipe, "built")];
  return (await exec(process.execPath, args)).stdout;
}

async function inGuest(rounds: number): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), "aether-guest-"));
  let guest: Guest | undefined;
  try {
    buildExampleImage(join(folder, "image.tar"));
    guest = await bootGuest({ folder, programs: [trial], devices: instructionClock });
    const script = `TMPDIR=/var/tmp node ${agentNodeOptions.join(" ")} trial.mjs container ${rounds} ${withinMs.inGuest} /payload`;
    return await guest.run(script);
  } finally {
    await guest?.close();
    rmSync(folder, { recursive: true });
  }
}
