/** Members whose clocks are wrong, or were: what the log's times are then, and what is told of them. */
import { renameSync, writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, describe, expect, it } from "vitest";
import { leaderOf, sameDigests } from "../testing/cluster-facts.ts";
import { eventually, makeClusterHarness, type ClusterHarness, type TestNode } from "../testing/cluster-harness.ts";
import { canShift, fakeTime } from "../testing/fake-time.ts";

const hour = 3_600_000;
const hourAhead = { ...fakeTime, FAKETIME: "+3600s" };

interface Member {
  readonly role: string;
  readonly logAheadMs: number;
  readonly clockOffMs: number | null;
}

const clockFile = (node: TestNode): string => `${node.configFile}.clock`;
function setClock(node: TestNode, offset: string): void {
  writeFileSync(`${clockFile(node)}.next`, `${offset}\n`);
  renameSync(`${clockFile(node)}.next`, clockFile(node));
}

describe.runIf(canShift)("a clock that is an hour ahead", () => {
  const open: ClusterHarness[] = [];
  const begin = async (size: number): Promise<ClusterHarness> => {
    const h = await makeClusterHarness({ size });
    open.push(h);
    await h.form();
    return h;
  };
  afterAll(() => Promise.all(open.map((h) => h.dispose())));

  it("does not date the entries of a cluster whose other clocks are right, and its member leads no longer", async () => {
    const h = await begin(3);
    const operator = await h.client("operator");
    const leader = await leaderOf(h, operator, 10_000);
    const [wrong, third] = h.nodes.filter((node) => node !== leader);
    if (wrong === undefined || third === undefined) throw new Error("there are three nodes");
    await h.kill(wrong, "SIGTERM");
    h.start(wrong, hourAhead);
    const member = async (): Promise<Member> => (await operator.ask("GET", wrong.address, "/v1/member")).body as Member;
    await eventually("it knows that its clock is wrong", 20_000, async () => {
      const { clockOffMs } = await member();
      return (clockOffMs !== null && Math.abs(clockOffMs - hour) < 5_000) || undefined;
    });
    // One that is drained does not lead: it has to.
    await eventually("the third is drained", 20_000, async () => {
      await operator.any("POST", `/v1/nodes/${third.name}/drain`, {});
      const { duty } = (await operator.any("GET", `/v1/nodes/${third.name}`)).body as { readonly duty: string };
      return duty === "decommissioned" || undefined;
    });
    await h.kill(leader, "SIGTERM");
    await eventually("it leads", 30_000, async () => (await member()).role === "leader" || undefined);
    expect((await operator.any("PUT", "/v1/settings/now", { value: 1 })).status).toBe(200);
    const { at } = (await operator.any("GET", "/v1/settings/now")).body as { readonly at: number };
    expect(Math.abs(at - Date.now())).toBeLessThan(10_000);
    h.start(leader);
    await operator.any("POST", `/v1/nodes/${third.name}/undrain`);
    await eventually("it follows", 30_000, async () => (await member()).role === "follower" || undefined);
  });

  it("does not date them when it is set while the leader waits for a silent member's answer", async () => {
    const h = await begin(3);
    const operator = await h.client("operator");
    for (const node of h.nodes) {
      await h.kill(node, "SIGTERM");
      setClock(node, "+0s");
      h.start(node, { ...fakeTime, FAKETIME_TIMESTAMP_FILE: clockFile(node), FAKETIME_NO_CACHE: "1" });
    }
    await sameDigests(operator, h.nodes, 60_000);
    const leader = await leaderOf(h, operator, 30_000);
    const ask = (method: string, value?: object): Promise<unknown> =>
      eventually("it is answered", 20_000, async () => {
        const { status, body } = await operator.ask(method, leader.address, "/v1/settings/now", value);
        return status === 200 ? body : undefined;
      });
    // The leader waits for it during nine tenths of each round. Setting the clock twice hardly misses that.
    h.nodes.find((node) => node !== leader)?.process?.kill("SIGSTOP");
    for (const offset of ["+0s", "+3600s", "+0s", "+3600s"]) {
      setClock(leader, offset);
      await sleep(1_700);
      await ask("PUT", { value: Date.now() });
    }
    const { at } = (await ask("GET")) as { readonly at: number };
    expect(Math.abs(at - Date.now())).toBeLessThan(60_000);
  });

  it("leaves a stretch in the log of one member in which no time says what had been written", async () => {
    const h = await begin(1);
    const operator = await h.client("operator");
    const only = h.nodes[0];
    if (only === undefined) throw new Error("there is a node");
    const set = async (value: number): Promise<number> => {
      const done = await eventually("it is written", 20_000, async () => {
        const { status, body } = await operator.any("PUT", "/v1/settings/app/x", { value });
        return status === 200 ? (body as { readonly index: number }) : undefined;
      });
      return done.index;
    };
    await set(1);
    const { at: before } = (await operator.any("GET", "/v1/settings/app/x")).body as { readonly at: number };
    await h.kill(only, "SIGTERM");
    h.start(only, hourAhead);
    const ahead = await set(2);
    await h.kill(only, "SIGTERM");
    h.start(only);
    const after = await set(3);
    const { logAheadMs } = (await operator.any("GET", "/v1/member")).body as Member;
    expect(logAheadMs).toBeGreaterThan(hour - 120_000);
    const plan = async (asked: object): Promise<{ readonly status: number; readonly body: unknown }> =>
      operator.any("POST", "/v1/backups/plan", asked);
    const refused = await plan({ atTime: Date.now() });
    expect(refused).toMatchObject({ status: 409, body: { hint: expect.stringContaining("--at-index") as string } });
    expect((refused.body as { message: string }).message).toMatch(/entries \d+ to \d+ carry times that were up to 60 min ahead/);
    expect(await plan({ atIndex: ahead })).toMatchObject({ status: 200, body: { source: { index: ahead } } });
    expect((await plan({ atTime: before })).status).toBe(200);
    await eventually("it is in the log", 10_000, async () => {
      const { timesAhead = [] } = (await operator.any("GET", "/v1/cluster")).body as { readonly timesAhead?: readonly unknown[] };
      return timesAhead.length === 1 || undefined;
    });
    expect(after).toBeGreaterThan(ahead);
  });
});
