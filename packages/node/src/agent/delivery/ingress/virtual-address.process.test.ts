/** Two entrances and a client, each in a network namespace of the test's own. */
import { execFileSync, spawn, spawnSync, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { defaultSettings } from "@aether/core/internal/delivery/ingress/settings";
import { runTool } from "../../workloads/runtime/tool.ts";
import { healthPath } from "./own-paths.ts";

const canRun = spawnSync("keepalived", ["--version"]).status === 0 && spawnSync("unshare", ["--net", "true"]).status === 0;
const virtual = { address: "192.0.2.10", routerId: 10 };

const within = (space: ChildProcess): string[] => ["--target", String(space.pid), "--net"];
const ip = (space: ChildProcess, ...lines: string[]): string =>
  execFileSync("nsenter", [...within(space), "ip", "-batch", "-"], { input: `${lines.join("\n")}\n`, encoding: "utf8" });

/** Its standard input keeps it alive. */
async function start(
  command: string,
  args: readonly string[],
): Promise<{ readonly child: ChildProcess; readonly output: string }> {
  const child = spawn(command, args, { stdio: ["pipe", "pipe", "inherit"] });
  const ended = once(child, "exit");
  onTestFinished(async () => {
    child.stdin.end();
    child.kill("SIGCONT");
    await ended;
  });
  return { child, output: String((await once(child.stdout, "data"))[0]) };
}

const namespace = async (): Promise<ChildProcess> => (await start("unshare", ["--net", "sh", "-c", "echo; exec cat"])).child;

it.skipIf(!canRun)(
  "the virtual address moves when its holder's proxy dies, when its routes are stale, and when its link dies",
  { timeout: 120_000 },
  async () => {
    const client = await namespace();
    ip(client, "link add lan type bridge", "address add 192.0.2.1/24 dev lan", "link set lan up");
    const edges = await Promise.all(
      [2, 3].map(async (last) => {
        const space = await namespace();
        ip(client, `link add to${last} type veth peer name eth0 netns ${space.pid}`, `link set to${last} master lan up`);
        ip(space, `address add 192.0.2.${last}/24 dev eth0`, "link set eth0 up");
        const main = [
          process.execPath,
          join(import.meta.dirname, "testing/rig-main.ts"),
          JSON.stringify({ ...defaultSettings, virtual }),
        ];
        const { child: agent, output: folder } = await start("nsenter", [...within(space), ...main]);
        const pidIn = (file: string): number => Number.parseInt(readFileSync(join(folder, file), "utf8"), 10);
        return { last, space, agent, folder, pidIn };
      }),
    );
    const holders = () => edges.filter(({ space }) => ip(space, "address show").includes(`${virtual.address}/32`));
    const curl = [
      ...within(client),
      "curl",
      "--silent",
      "--noproxy",
      "*",
      "--max-time",
      "0.2",
      `http://${virtual.address}${healthPath}`,
    ];
    const answer = () => runTool("nsenter", curl).catch(() => "");
    await expect.poll(answer).toBe("serving");
    await expect.poll(() => edges.map(({ pidIn }) => pidIn("vrrp") > 0)).toEqual([true, true]);
    await expect.poll(() => holders().length).toBe(1);
    const [first, second] = holders()[0] === edges[0] ? edges : edges.toReversed();
    if (first === undefined || second === undefined) throw new Error("there are two");

    first.agent.kill("SIGSTOP");
    const keepalived = first.pidIn("vrrp");
    process.kill(-first.pidIn("proxy.pid"), "SIGKILL");
    await expect.poll(answer).toBe("serving");
    await expect.poll(() => holders().map(({ last }) => last)).toEqual([second.last]);

    first.agent.kill("SIGCONT");
    await expect.poll(() => first.pidIn("vrrp")).not.toBe(keepalived);
    await expect.poll(() => first.pidIn("vrrp")).toBeGreaterThan(0);

    second.agent.kill("SIGUSR2");
    await expect.poll(() => holders().map(({ last }) => last), { timeout: 60_000, interval: 250 }).toEqual([first.last]);

    // Stale routes are better than none.
    ip(client, `link set to${first.last} nomaster`);
    await expect.poll(answer).toBe("serving");
  },
);
