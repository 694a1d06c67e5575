/** An operator fences a node of a local cluster, and switches nodes. The tests build on each other. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, describe, expect, it } from "vitest";
import type { WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import type { StatusView } from "../../cluster/cluster/status.ts";
import { exit } from "../../base/terminal/failure.ts";
import { Operator } from "../../testing/operator.ts";

const start = readFileSync(join(import.meta.dirname, "../../../../../fixtures/clusters/start.toml"), "utf8");
const patiently = { timeout: 90_000, interval: 500 };

describe("fences on a local cluster", { timeout: 200_000 }, () => {
  const operator = new Operator("local", start);
  let node = "";
  async function aether(line: string, expected: number = exit.done, tries = 100): Promise<string> {
    const { code, stdout, stderr } = await operator.run(...line.split(" "));
    // Under load a member may count as silent for a moment.
    if (tries > 0 && (code === exit.notReady || (code !== exit.done && stderr.includes("no quorum"))))
      return aether(line, expected, tries - 1);
    expect(code, stderr + stdout).toBe(expected);
    return stderr + stdout;
  }
  function file(name: string, text: string): string {
    writeFileSync(join(operator.folder, name), text);
    return join(operator.folder, name);
  }
  afterAll(() => operator.dispose());

  it("need a yes, and respect a lock", async () => {
    await aether(`cluster bootstrap --config ${operator.file}`);
    node =
      (
        await operator.json<WorkloadShown>(
          "run",
          file("db.toml", 'command = ["sleep", "600"]\nsingleton = true\n'),
          "--timeout",
          "2m",
        )
      ).node ?? "";
    expect(await aether("workload show db")).toContain("if cut off runs on, and moves only when a fence device");
    expect(await aether("cluster rehearse --quorum")).toContain("nothing would stop\n1 instance and");
    expect(await aether(`fence start ${node} --reason test`, exit.rejected)).toContain("--yes");
    await aether(`fence lock ${node} --reason firmware`);
    expect(await aether(`fence start ${node} --reason test --yes`, exit.rejected)).toContain("has locked it: firmware");
    await aether(`fence unlock ${node}`);
  });

  it("call for a person when no level proves anything", async () => {
    const levels = file("levels.toml", '[[levels]]\ntype = "lease"\nby = "watchdog"\n');
    expect(await aether(`fence levels ${node} ${levels}`)).toContain("PROVES NOTHING: its agent has reported no watchdog");
    expect(await aether(`fence start ${node} --reason test --yes`, exit.failed)).toContain("lease failed");
    await expect
      .poll(() => aether("cluster status"), patiently)
      .toMatch(/NEEDS A PERSON.*\n {2}waiting: db\.0\n.*aether fence cancel/);
    await aether(`fence cancel ${node} --reason test`);
    expect(await aether(`fence levels ${node} --default`)).toMatch(/1\. provider\n +reads on/);
  });

  it("move a singleton while other terminals watch", async () => {
    const fences = operator.begin(["fence", "list", "--watch"]);
    const workload = operator.begin(["workload", "show", "db", "--watch"]);
    await expect.poll(() => workload.stdout(), patiently).toContain("db.0");
    expect(await aether(`fence start ${node} --reason hangs --yes`)).toMatch(/reads off once[^]*proven by provider[^]*is fenced/);
    await expect.poll(() => fences.stdout(), patiently).toContain(`${node}  proven`);
    await expect.poll(() => workload.stdout(), patiently).toMatch(new RegExp(`db\\.0 +(?!${node})n\\d +running`));
    for (const { process } of [fences, workload]) process.kill();
    expect(await aether("workload history db")).toContain(`fence of ${node}: proven by provider`);
    expect(await aether(`node show ${node}`)).toContain(`aether node power ${node} on`);
  });

  it("close when the node is switched on", async () => {
    expect(await aether(`node power ${node} status`)).toContain(`power of ${node}: off`);
    await aether(`node power ${node} on`);
    await expect.poll(() => aether(`fence show ${node}`), patiently).toContain("closed, the node responds again");
    expect(await aether(`fence history ${node}`)).toMatch(/cancelled by admin[^]*power on requested by admin/);
  });

  it("and the leader itself can be switched off", async () => {
    const settled = async () => {
      const { leader, members } = await operator.json<StatusView>("cluster", "status");
      node = leader ?? "";
      return leader !== null && members.every(({ contact }) => contact === "reachable");
    };
    await expect.poll(settled, patiently).toBe(true);
    expect(await aether(`node power ${node} off --yes`)).toContain(`${node} is off`);
  });
});
