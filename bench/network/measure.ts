/**
 * The part `network`. The nodes are the agent's own code in namespaces, and no member takes part. wrk asks nginx on each path in
 * turn, beside a veth and WireGuard that are set up by hand, without a firewall and with their default MTU. A percentage is the
 * median of the rounds' ratios, and differs by up to 25 points between runs on two cores. Starts take turns between a node that
 * enforces the private network and one that has it off.
 */
import { isOnPath } from "../../scripts/tools/environment.ts";
import { step } from "../agents/meters.ts";
import { report, type Stage } from "../stage.ts";
import type { NetworkData, Rates, RuntimeName, Start, StartTimes } from "./figures.ts";
import { hasEngine, runInSandbox } from "./sandbox.ts";

const modes = ["off", "enforcing"] as const;

export async function measureNetwork({ options: { quick } }: Stage): Promise<NetworkData> {
  const missing = ["wrk", "nginx", "nft", "wg"].filter((program) => !isOnPath(program));
  if (missing.length > 0) throw new Error(`not installed: ${missing.join(", ")}`);
  const rates = await step("rates", runInSandbox<Rates>("rates.ts", quick ? "2" : "3"));
  const singles = quick ? 3 : 7;
  const ofContainers = (runtime: RuntimeName, program: string) =>
    hasEngine(program)
      ? measureStarts(runtime, singles, quick ? 0 : 1).catch((error: unknown) => describeFailure(runtime, error))
      : `${program} is missing; run: npm run test:tools`;
  const starts = {
    process: await measureStarts("process", singles, quick ? 1 : 3),
    podman: await ofContainers("podman", "podman"),
    docker: await ofContainers("docker", "dockerd"),
  };
  return { ...rates, starts };
}

/** An engine that fails leaves the others their figures. */
function describeFailure(runtime: RuntimeName, error: unknown): string {
  report(String(error));
  return `The run of ${runtime} has failed.`;
}

/** Each hundred gets a new sandbox, which ends far sooner than a hundred containers can be removed. */
async function measureStarts(runtime: RuntimeName, singles: number, hundreds: number) {
  const one = await step(`${runtime}, one`, runInSandbox<StartTimes>("starts.ts", runtime, "1", String(singles), ...modes));
  const hundred = { off: new Array<Start>(), enforcing: new Array<Start>() };
  for (let round = 0; round < hundreds; round++) {
    for (const mode of round % 2 === 0 ? modes : modes.toReversed()) {
      const times = await step(
        `${runtime}, a hundred, ${mode}`,
        runInSandbox<StartTimes>("starts.ts", runtime, "100", "1", mode),
      );
      hundred[mode].push(...times[mode]);
    }
  }
  return { one, hundred };
}
