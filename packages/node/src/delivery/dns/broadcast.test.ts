/** Endpoints on their way from a member's rows into an agent's directory and file. */
import { EndpointListed, EndpointUnlisted } from "@aether/core/internal/delivery/discovery/events";
import { endpoint } from "@aether/core/internal/delivery/discovery/nouns";
import { serviceVariables } from "@aether/core/internal/delivery/discovery/variables";
import { makeManualClock } from "@aether/raft/internal/driver/testing/manual-clock";
import { expect, it } from "vitest";
import { Directory } from "../../agent/delivery/dns/directory.ts";
import { EndpointsFile } from "../../agent/delivery/dns/endpoints-file.ts";
import { Broadcast } from "../../cluster/agent-sessions/broadcast.ts";
import { joinBox } from "../../cluster/agent-sessions/testing/lab-box.ts";
import { Lab } from "../../cluster/agent-sessions/testing/lab.ts";

const idOf = (slot: number): string => `db.${slot}.00000000`;
const rowOf = (slot: number) =>
  ({ node: "a1", pool: "default", host: "10.0.0.1", ports: [{ name: "sql", protocol: "tcp", port: 5000 + slot }] }) as const;
const listed = (...slots: readonly number[]) => slots.map((slot) => EndpointListed.of(idOf(slot), { endpoint: rowOf(slot) }));
const slotsIn = (directory: Directory) => directory.instancesOf("db", null).map(({ slot }) => Number(slot));

async function started() {
  const lab = new Lab();
  const directory = new Directory(() => undefined);
  const box = await joinBox(lab, "a1");
  lab.append(listed(10, 2));
  const restart = async (): Promise<void> => {
    box.restart({ onBroadcast: (frame) => directory.take(frame) });
    await lab.clock.advance(2_000);
  };
  await restart();
  return { lab, box, directory, restart };
}

it("endpoints arrive whole and as changes, make variables, and never touch the stored view", async () => {
  const { lab, box, directory } = await started();
  expect(serviceVariables("my-db", directory.instancesOf("db", null), 1)).toEqual({
    AETHER_SERVICE_MY_DB_NAME: "my-db.service.aether",
    AETHER_SERVICE_MY_DB_ADDRESSES: "10.0.0.1:5002,10.0.0.1:5010",
    AETHER_SERVICE_MY_DB_HOST: "10.0.0.1",
    AETHER_SERVICE_MY_DB_PORT: "5010",
    AETHER_SERVICE_MY_DB_PORT_SQL: "5010",
  });
  const stored = box.view;
  lab.append([...listed(3), EndpointUnlisted.of(idOf(10), {})]);
  await lab.clock.advance(100);
  expect(slotsIn(directory)).toEqual([2, 3]);
  expect(box.view).toBe(stored);
});

it("a new session drops what went meanwhile", async () => {
  const { lab, box, directory, restart } = await started();
  box.restart({});
  await lab.clock.advance(2_000);
  lab.append([EndpointUnlisted.of(idOf(10), {})]);
  await restart();
  expect(slotsIn(directory)).toEqual([2]);
});

it("in a storm of sessions the whole waits its turn, but changes do not", async () => {
  const lab = new Lab();
  lab.append(listed(...Array.from({ length: 2_000 }, (_, slot) => slot)));
  const broadcast = new Broadcast(lab.leader.world, [endpoint], lab.clock);
  const sent = { whole: 0, changes: 0 };
  lab.leader.onApplied((changed) => broadcast.applied(changed));
  const link = { send: (text: string) => void sent[text.length > 1_000 ? "whole" : "changes"]++, close: () => undefined };
  for (let n = 0; n < 500; n++) broadcast.add({ level: 8, link });
  lab.append([EndpointUnlisted.of(idOf(0), {})]);
  expect(sent).toEqual({ whole: 3, changes: 500 });
  await lab.clock.advance(5_000);
  expect(sent.whole).toBe(500);
});

it("a cluster that does not know yet what runs takes no endpoint away", async () => {
  const { lab, box, directory, restart } = await started();
  box.agent.stop();
  const absent = await joinBox(lab, "a2");
  absent.agent.stop();
  lab.recover("fedcba9876543210");
  lab.append([EndpointUnlisted.of(idOf(10), {})]);
  await restart();
  await lab.clock.advance(10_000);
  expect([box.agent.orders.settled, slotsIn(directory)]).toEqual([false, [2, 10]]);
  absent.start();
  await lab.clock.advance(10_000);
  expect(slotsIn(directory)).toEqual([2]);
});

it("the file is written seldom under churn, and is current after a stop", async () => {
  const clock = makeManualClock();
  const saved = new Array<unknown>();
  const log = { info: () => undefined, warn: () => undefined };
  const folder = {
    read: async <T>() => saved.at(-1) as T,
    save: async (_file: string, content: unknown) => void saved.push(content),
  };
  const before = new Directory(() => undefined);
  const after = new Directory(() => undefined);
  const file = new EndpointsFile({ folder, clock, log }, before);
  for (let slot = 0; slot < 100; slot++) {
    before.take({ whole: false, things: { [`endpoint/${idOf(slot)}`]: rowOf(slot) }, removed: [] });
    file.changed();
    await clock.advance(20);
  }
  expect(saved).toHaveLength(2);
  await file.close();
  await new EndpointsFile({ folder, clock, log }, after).load();
  expect(slotsIn(after)).toHaveLength(100);
});
