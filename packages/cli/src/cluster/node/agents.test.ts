import { Readable } from "node:stream";
import { describe, expect, it } from "vitest";
import type { Telemetry } from "@aether/core/internal/cluster/agent/telemetry";
import type { Api, EntryAnswer, LinesOptions, NodeAnswer } from "../../base/context/api.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { painter, type Shell } from "../../base/terminal/shell.ts";
import { renderTable } from "../../base/terminal/table.ts";
import { showAgentLog } from "./agent-logs.ts";
import { nodeColumns } from "./columns.ts";
import { drain } from "../../base/members/drain.ts";
import { parseProfileFlags } from "../../base/nodes/profile.ts";
import { confirmRevocation } from "./revoke.ts";
import { renderSample, sortedBy, topColumns, type TopRow } from "./top-text.ts";
import { NodeWatch } from "./watch.ts";

const u = "unknown";
const stall = { some: u, full: u } as const;
const unread: Telemetry = {
  boot: u,
  uptimeSeconds: u,
  versions: { aether: "0.3.0", node: "24", kernel: u, os: u, architecture: "x64" },
  cpu: { count: u, usedPercent: u, stealPercent: u },
  load: { one: u, five: u, fifteen: u },
  pressure: { cpu: stall, memory: stall, io: stall },
  memory: {
    totalBytes: u,
    availableBytes: u,
    committedBytes: u,
    swapTotalBytes: u,
    swapFreeBytes: u,
    bandwidthBytesPerSecond: u,
  },
  disks: u,
  temperatures: u,
  wear: u,
  omitted: { disks: 0, temperatures: 0, wear: 0 },
};
const row = (name: string, more: Partial<Telemetry> = {}): TopRow => ({
  name,
  contact: "reachable",
  ageMs: 3_200,
  telemetry: { ...unread, ...more },
});
const busy = (name: string, usedPercent: number) => row(name, { cpu: { ...unread.cpu, usedPercent } });

describe("node top", () => {
  it("shows the busiest first, and no number for what is unknown", () => {
    const lost = { name: "b", contact: "lost", ageMs: null, telemetry: null };
    const rows = sortedBy([lost, row("a"), busy("c", -40), busy("d", 61), busy("e", 900)], "cpu");
    expect(
      renderTable(topColumns(painter(false)), rows, false, 80)
        .replaceAll(/ +/g, " ")
        .split("\n")
        .slice(1, -1),
    ).toEqual([
      ...["e █████ 900%", "d ███░░ 61%", "c ░░░░░ -40%", "a unknown"].map((cpu) => `${cpu}${" unknown".repeat(6)} 3 s`),
      "b - - - - - - - lost",
    ]);
  });

  it("says why an agent that sends samples counts as silent", () => {
    const unfit = { ...row("a"), fault: "no space\u001B" };
    expect(renderTable(topColumns(painter(false)), [unfit], false, 80)).toMatch(/ fault\n$/);
    expect(renderSample(unfit, painter(false))).toContain("fault        no space\\u001b\n");
  });

  it("lets no text of an agent steer the terminal", () => {
    const text = "\u001B[2J";
    const odd = row("a", {
      boot: text,
      versions: { aether: text, node: text, kernel: text, os: text, architecture: text },
      disks: [{ mount: text, type: text, totalBytes: 0, usedBytes: 0, availableBytes: 0 }],
      temperatures: [{ sensor: text, celsius: 40, highCelsius: u, criticalCelsius: u }],
      wear: [{ device: text, usedPercent: 3, failing: true }],
    });
    const shown = renderSample(odd, painter(false)) + renderTable(topColumns(painter(false)), [odd], true);
    expect(shown).toContain("3%  \\u001b[2J  FAILING");
    for (const wrong of [text, "NaN"]) expect(shown).not.toContain(wrong);
  });
});

it("a list shows a lost agent beside its living member, and the roles beside a long reason", () => {
  const agent = { contact: "lost", class: "default", pool: "default" };
  const node = {
    name: "n2",
    member: 2,
    roles: ["member", "agent"],
    duty: "draining",
    contact: "reachable",
    reason: "x".repeat(99),
    agent,
  };
  expect(renderTable(nodeColumns, [node as unknown as NodeAnswer], false, 80)).toMatch(
    /reachable, agent lost .* member,agent +x+…\n$/,
  );
});

const limit = (flag: string, value: string) =>
  parseProfileFlags({ text: (name) => (name === flag ? value : undefined) }, []).limits;

it("limits are read with their units", () => {
  expect(["2G", "2gb", "1.5 GiB", "512Mi"].map((text) => limit("max-disk", text).diskBytes)).toEqual([
    2e9,
    2e9,
    1.5 * 2 ** 30,
    2 ** 29,
  ]);
  expect(["4", "0.5", "250m"].map((text) => limit("max-cpu", text).cpuMillis)).toEqual([4_000, 500, 250]);
  for (const text of ["16", "", "-1G", "1,5G", "99PiB"]) expect(() => limit("max-memory", text)).toThrow("not an amount");
});

it("the drain of a suspected agent says what it waits for", async () => {
  const api = {
    call: async () => ({ name: "db", member: 0, duty: "draining", agent: { contact: "suspected" } }),
  } as unknown as Api;
  await expect(drain(api, "db", { reason: "", detached: false, withinMs: 0, inform: () => undefined })).rejects.toThrow(
    "its agent is silent",
  );
});

it("the drain of a lost agent ends at once, with the way out", async () => {
  const api = { call: async () => ({ name: "db", member: 0, duty: "draining", agent: { contact: "lost" } }) } as unknown as Api;
  const drained = drain(api, "db", { reason: "", detached: false, withinMs: 1_000, inform: () => undefined });
  await expect(drained).rejects.toMatchObject({ code: exit.rejected, hint: expect.stringContaining("shutdown db --force") });
});

it("a watch reads only the node that changed, and everything after an outage", async () => {
  const asked = new Array<string>();
  const notes = new Array<string>();
  const feeds = new Array<LinesOptions>();
  let nodes = [{ name: "n1" }, { name: "n2" }];
  const api = {
    bytes: async () => Readable.from([Buffer.from(JSON.stringify({ index: 7, nodes }))]),
    lines: (options: LinesOptions) => new Promise(() => void feeds.push(options)),
    call: async (_method: string, path: string) => {
      if (asked.push(path) > 1) throw new Failure(exit.notReady, "no member answers", "");
      return { name: "n2", contact: "lost" };
    },
  } as unknown as Api;
  const changes = new NodeWatch(api, { role: "all", labels: [] }, false).changes((text) => notes.push(text));
  const afterEvent = async () => {
    await feeds[0]?.onLine({ index: 8, events: [{ type: "NodeLost", id: "n2" }] } as unknown as EntryAnswer);
    return (await changes.next()).value as unknown;
  };
  expect((await changes.next()).value).toMatchObject([{ roles: ["member"] }, { change: "added" }]);
  nodes = [{ name: "n1" }];
  expect(await afterEvent()).toMatchObject([{ name: "n2", contact: "lost", change: "changed" }]);
  expect([asked, feeds[0]?.from]).toEqual([["/v1/nodes/n2"], 8]);
  expect(await afterEvent()).toMatchObject([{ name: "n2", change: "removed" }]);
  expect(notes).toEqual(["no member answers; still trying", "the cluster answers again"]);
});

async function* noVolumes() {
  yield Buffer.from('{"index":1,"volumes":[]}');
}

it("a revocation asks on a terminal, and needs --yes without one", async () => {
  const api = { call: async () => ({ agent: { managed: false, revoked: false } }), bytes: noVolumes } as unknown as Api;
  const revoke = (inIsTerminal: boolean, typed: string, yes = false) =>
    confirmRevocation(api, { inIsTerminal, ask: async () => typed } as unknown as Shell, "db", yes);
  await expect(revoke(true, "")).rejects.toThrow("not confirmed");
  await expect(revoke(false, "")).rejects.toMatchObject({ code: 4, hint: expect.stringContaining("--yes") });
  await Promise.all([revoke(true, "db"), revoke(true, "", true), revoke(false, "", true)]);
});

it("the log of a revoked agent is refused with that reason", async () => {
  const call = async (_method: string, path: string) =>
    path.includes("/log") ? { fault: "no session" } : { agent: { revoked: true } };
  await expect(showAgentLog({ call } as unknown as Api, "db", 1, {} as Invocation, {} as Shell)).rejects.toThrow("it is revoked");
});

it("a revocation deletes a machine only while the cluster manages it", async () => {
  const revoke = (instances: readonly object[]) =>
    confirmRevocation(
      { call: async () => ({ agent: { managed: true }, instances }), bytes: noVolumes } as unknown as Api,
      {} as Shell,
      "a1",
      false,
    );
  await expect(revoke([{ node: "a1", agent: {}, state: "enrolled" }])).rejects.toThrow("deletes its cloud machine");
  await expect(revoke([])).rejects.toThrow("its host needs a new token");
});
