/** A node with three kinds of volumes is fenced and comes back, on a local cluster. The tests build on each other. */
import { globSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, describe, expect, it } from "vitest";
import type { VolumeShown } from "@aether/core/internal/storage/volume/shapes";
import { exit } from "../../base/terminal/failure.ts";
import { Operator } from "../../testing/operator.ts";

const patiently = { timeout: 90_000, interval: 500 };
const kinds = { shared: 'driver = "shared"', auto: 'replicate_every = "1s"\nmax_loss = "1h"', manual: 'replicate_every = "1h"' };
const spec = (name: string, kind: string): string => `name = "${name}"
command = 'echo $AETHER_INSTANCE $AETHER_NODE $AETHER_EPOCH >>data/starts; exec sleep 600'
cpu = 0.01
memory = "16MiB"
[[volumes]]
name = "data"
path = "data"
size = "1MiB"
${kind}
`;

describe("volumes of a fenced node", { timeout: 300_000 }, () => {
  const operator = new Operator("volumes", '[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n');
  afterAll(() => operator.dispose());
  async function aether(line: string, code: number = exit.done): Promise<string> {
    const ended = await operator.run(...line.split(" "));
    expect(ended.code, ended.stdout + ended.stderr).toBe(code);
    return ended.stdout + ended.stderr;
  }
  const folderOf = (name: string, node: string): string =>
    join(operator.clusterFolder, name === "shared" ? "shared/aether-volumes" : `agents/${node}/data/volumes`, `${name}.0.data`);
  const starts = (name: string, node: string): string => readFileSync(join(folderOf(name, node), "starts"), "utf8");
  const copies = async () =>
    (await operator.json<{ volumes: VolumeShown[] }>("volume", "list")).volumes.flatMap(({ replication }) =>
      replication?.asOf == null ? [] : replication.node,
    );
  async function expectMoved(name: string): Promise<void> {
    const both = new RegExp(`^${name}.0 a1 1\\.(\\d+)\n${name}.0 a2 1\\.(\\d+)\n`, "m");
    await expect.poll(() => starts(name, "a2"), patiently).toMatch(both);
    const [, before, after] = both.exec(starts(name, "a2")) ?? [];
    expect(Number(after)).toBeGreaterThan(Number(before));
  }

  it("are copied, and not promoted while it lives", async () => {
    await aether(`cluster bootstrap --config ${operator.file}`);
    await aether("cluster scale --agents 1");
    for (const [name, kind] of Object.entries(kinds)) {
      writeFileSync(join(operator.folder, `${name}.toml`), spec(name, kind));
      await aether(`run ${join(operator.folder, `${name}.toml`)} --detach`);
    }
    for (const name of Object.keys(kinds)) await expect.poll(() => starts(name, "a1"), patiently).toContain("\n");
    await aether("cluster scale --agents 2");
    await expect.poll(copies, patiently).toEqual(["a2", "a2"]);
    writeFileSync(join(folderOf("manual", "a1"), "late"), "precious");
    expect(await aether("volume list")).toMatch(/manual.0.data +a1 +folder +1(\.0)? MiB +in use +a2 +\d+[sm]/);
    expect(await aether("volume promote manual.0.data --yes", exit.rejected)).toContain("first: aether fence start a1");
  });

  it("follow their instances, which keep their names and get higher epochs", async () => {
    await aether("fence start a1 --reason test --yes");
    await expectMoved("shared");
    await expectMoved("auto");
  });

  it("wait for an operator who is told the loss, unless one is declared", async () => {
    expect((await aether("workload show manual")).replaceAll(/\s+/g, " ")).toContain("The replica on a2 lacks up to");
    expect(await aether("volume promote manual.0.data", exit.rejected)).toMatch(
      /lacks up to .* of writes, and there is no terminal/,
    );
    await aether("volume promote manual.0.data --yes");
    await expectMoved("manual");
  });

  it("are set aside when it returns, and it becomes their replica", async () => {
    await aether("cluster start");
    await expect.poll(copies, patiently).toEqual(["a1", "a1"]);
    const aside = async () => /set aside on a1: (.*)/.exec(await aether("volume show manual.0.data"))?.[1];
    await expect.poll(async () => readFileSync(`${await aside()}/late`, "utf8"), patiently).toBe("precious");
  });

  it("are deleted with their replicas, but not what was set aside", async () => {
    await aether("workload remove auto --purge --volumes --yes");
    await expect
      .poll(() => globSync(`${folderOf("auto", "*")}*`).toSorted(), patiently)
      .toEqual(["aside", "owner"].map((kind) => expect.stringContaining(`a1/data/volumes/auto.0.data@${kind}-`)));
  });
});
