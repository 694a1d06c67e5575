import { RosterRemoved, RosterSet } from "../events.ts";

export const samples = [
  RosterSet.of("etcd", {
    roster: {
      tenant: "shop",
      peers: [
        { slot: 0, membership: "established", hasRun: true, host: "10.0.0.7" },
        { slot: 1, membership: "outside", hasRun: false },
      ],
    },
  }),
  RosterRemoved.of("etcd", {}),
];
