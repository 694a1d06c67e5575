import { specOf } from "../../../workloads/spec/testing/specs.ts";
import * as events from "../events.ts";

const id = "db.0.data";
const round = { generation: 1, index: 88 };
const terms: events.Terms = {
  primary: { node: "a1", incarnation: 5, key: "a1".repeat(32) },
  standby: { node: "a2", incarnation: 7, key: "a2".repeat(32) },
  database: { engine: "postgresql", version: "17", path: "pgdata" },
  instance: {
    workload: "db",
    slot: "0",
    tenant: null,
    reservation: { cpuMillis: 100, memoryBytes: 2 ** 28, diskBytes: 0, balloonBytes: 0, units: 1 },
    template: specOf({}, { failoverMs: 0 }).template,
  },
};

export const samples = [
  events.StandbyBegun.of(id, { ...terms, generation: 1 }),
  events.StandbyTermsChanged.of(id, terms),
  events.StandbyReported.of(id, {
    by: "primary",
    stamp: { epoch: round, boot: "boot", sequence: 3 },
    state: { round, link: "caught-up", endpoint: { host: "10.0.0.1", port: 49_152 }, fault: null },
  }),
  events.StandbyAwaited.of(id, { generation: 1 }),
  events.StandbyConfirmed.of(id, {}),
  events.StandbySwitchoverOrdered.of(id, {}),
  events.StandbySwitchoverBegun.of(id, {}),
  events.StandbySwitchoverEnded.of(id, { why: "its instance did not stop in time" }),
  events.StandbyReleased.of(id, { generation: 1 }),
  events.StandbyEnded.of(id, {}),
];
