import {
  DatabaseAssigned,
  DatabaseBaseRequested,
  DatabaseFlushRequested,
  DatabaseForgotten,
  DatabaseFound,
  DatabaseReported,
} from "../events.ts";

const id = "db.0.data";
const database = { engine: "postgresql", version: "17", path: "pgdata" } as const;
const password = "${secrets:backup/password}";

export const samples = [
  DatabaseFound.of(id, { database }),
  DatabaseAssigned.of(id, {
    node: "a1",
    incarnation: 12,
    terms: {
      cluster: "3f9c2a7e51b04d68",
      tenant: null,
      application: "shop",
      repository: { location: "/mnt/backups", password },
      usesClusterSecrets: true,
      own: { name: "app.shop", keysFrom: [password] },
      windowMs: 604_800_000,
    },
  }),
  DatabaseReported.of(id, {
    stamp: { epoch: { generation: 1, index: 40 }, boot: "7a1f0c52-3b1e-4c0a-9d55-0e6f6f1d2a10", sequence: 3 },
    state: {
      database,
      obstacle: null,
      log: { kind: "behind", why: "the store does not answer" },
      needsBase: { cause: "gap", since: 1_795_261_500_000 },
      spans: [{ from: 1_795_161_500_000, until: 1_795_261_000_000 }],
    },
  }),
  DatabaseBaseRequested.of(id, { retryAt: 1_795_261_515_000 }),
  DatabaseFlushRequested.of(id, { until: 1_795_261_520_000 }),
  DatabaseForgotten.of(id, {}),
];
