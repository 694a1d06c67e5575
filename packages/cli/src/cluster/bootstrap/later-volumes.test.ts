import { expect, it } from "vitest";
import { adviseOnHeldVolume } from "./later-volumes.ts";

const backup = { id: "0000000a", at: 200, bytes: null, consistency: "none" } as const;
const restore = "aether volume restore db.0.data";
const remove = "aether volume remove db.0.data";

it.for([
  { listed: { backups: [], foreign: [] }, commands: [] },
  { listed: { backups: [backup] }, commands: [restore] },
  { listed: { backups: [{ ...backup, at: 50 }], foreign: [] }, commands: [] },
  { listed: { backups: [] }, commands: [restore, remove] },
  { listed: null, commands: [restore, remove] },
  { listed: { backups: [], isRepositoryMissing: true }, commands: [restore, remove] },
  { listed: { backups: [], foreign: [], unreadableRepositories: ["app.shop.2"] }, commands: [restore, remove] },
  { listed: { backups: [], foreign: [backup] }, commands: [restore, remove] },
] as const)(
  "a held volume is given up only if it certainly has no backup from after the cluster's: $listed",
  ({ listed, commands }) => {
    expect(adviseOnHeldVolume("db.0.data", listed, 100).map(({ command }) => command)).toEqual(commands);
  },
);
