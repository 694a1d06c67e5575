import { ApplicationCopyAdvanced, ApplicationCopyForgotten, ApplicationCopyRequested } from "../events.ts";

export const samples = [
  ApplicationCopyRequested.of("shop-copy", {
    original: "shop",
    tenant: null,
    source: { kind: "backup", id: "0a1b2c3d", at: 1_795_261_500_000 },
    services: ["shop-copy-db", "shop-copy-web"],
    stopped: [],
    fillings: [{ from: "db.0.data", into: "shop-copy-db.0.data", backup: "4e5f6a7b" }],
    secrets: ["shop/password"],
    mask: { job: "shop-copy-mask-data", services: ["shop-copy-db"] },
    isByOperator: true,
  }),
  ApplicationCopyAdvanced.of("shop-copy", { phase: "filling", jobs: ["shop-copy-db.0.data.8c9d0e1f"] }),
  ApplicationCopyForgotten.of("shop-copy", {}),
];
