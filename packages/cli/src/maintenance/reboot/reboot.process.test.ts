/** Rolling reboots and the inventory on a real cluster. No agent here can reboot anything. */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { NodesAnswer } from "../../base/context/api.ts";
import { exit } from "../../base/terminal/failure.ts";
import { Operator } from "../../testing/operator.ts";
import { StandInBox } from "../../testing/stand-in-host.ts";

const toml = `[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n[security]\ncluster_secret = "\${secrets:reboots}"\n`;
const patiently = { timeout: 60_000, interval: 100 };

describe("aether node reboot", { timeout: 120_000 }, () => {
  const operator = new Operator("reboots", toml);
  operator.env["AETHER_SECRET_REBOOTS"] = "5f0c1e7a9b3d48c2a6e0f4b8d2c6a1e3";
  let [a, b, c] = [] as unknown as [StandInBox, StandInBox, StandInBox];

  const json = <A>(line: string): Promise<A> => operator.json<A>(...line.split(" "));
  const says = async (line: string, code: number = exit.done): Promise<string> => {
    const ended = await operator.run(...line.split(" "));
    expect(ended.code, `${line}: ${ended.stdout}${ended.stderr}`).toBe(code);
    return ended.stdout + ended.stderr;
  };
  const duties = async () => (await json<NodesAnswer>("node list --pool batch")).nodes.map(({ duty }) => duty);

  beforeAll(async () => {
    await says(`cluster bootstrap --config ${operator.file}`);
    const { token, addresses } = await json<{ token: string; addresses: string[] }>("agent token create --uses 3 --pool batch");
    const join = (name: string) => StandInBox.join(operator.folder, addresses, token, name);
    a = await join("a");
    b = await join("b");
    c = await join("c");
    a.boot();
    b.boot();
    c.boot("off");
  }, 120_000);
  afterAll(async () => {
    for (const box of [a, b, c]) box?.stop();
    await operator.dispose();
  });

  it("asks first, and reboots nothing when one agent refuses", async () => {
    await expect.poll(duties, { ...patiently, interval: 500 }).toEqual(["on-duty", "on-duty", "on-duty"]);
    expect(await says("node reboot --pool batch", exit.rejected)).toContain("--yes");
    expect(await says("node reboot --pool batch --yes", exit.failed)).toContain("c: its agent has AETHER_REBOOT=off");
    expect([a.orders, b.orders]).toEqual([[], []]);
  });

  it("goes on without the command and through a restart of the leader, with one reboot for each order", async () => {
    await says("node reboot a b --healthy-for 0s --yes --detach");
    await expect.poll(() => a.orders, patiently).toEqual(["system"]);
    await operator.killMember("n1");
    await says("cluster start");
    expect(await says("operation show")).toMatch(/^a .* reboot .*it (?:has not rebooted|is not back)[^]*^b .* queued /m);
    a.boot();
    await expect.poll(() => b.orders, patiently).toEqual(["system"]);
    b.boot();
    expect(await json("operation show --watch")).toMatchObject({ state: "completed", counts: { done: 2 } });
    expect([a.orders, b.orders, await duties()]).toEqual([["system"], ["system"], ["on-duty", "on-duty", "on-duty"]]);
  });

  it("is an operation, which can be paused, resumed and cancelled", async () => {
    const { id } = await json<{ id: string }>("node reboot a b --healthy-for 0s --yes --detach");
    await expect.poll(() => a.orders, patiently).toHaveLength(2);
    expect(await says("operation pause --reason lunch")).toContain(`reboot ${id} is paused`);
    a.boot();
    await expect
      .poll(() => says("operation show"), { ...patiently, interval: 500 })
      .toMatch(/^a .* done [^]*^b .* queued [^]*paused it: lunch/m);
    expect(await says("operation resume --skip b", exit.rejected)).toContain("a reboot can only be paused");
    await says("operation resume --detach");
    await expect.poll(() => b.orders, patiently).toHaveLength(2);
    await says(`operation cancel ${id} --detach`);
    b.boot();
    expect(await says("operation show --watch", exit.failed)).toContain(`reboot ${id} is cancelled: 2 of 2 nodes done`);
    expect(await says("operation show --node b")).toContain("b, wave 1: done");
    expect(await says("operation list --kind reboot")).toMatch(/ failed [^]* completed [^]* cancelled /);
  });

  it("has its nodes in the inventory", async () => {
    expect(await json("node inventory --list")).toMatchObject({
      pool_batch: { hosts: ["a", "b", "c"] },
      role_member: { hosts: ["n1"] },
    });
    expect(await json("node inventory --host a")).toMatchObject({ ansible_host: "127.0.0.1", aether_pool: "batch" });
  });
});
