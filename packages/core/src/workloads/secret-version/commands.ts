import { defineCommand } from "../../kernel/define.ts";
import { SecretPath } from "../secret/events.ts";
import { StoreVersion } from "./events.ts";

const byLeader = { roles: ["member"], id: SecretPath } as const;

export const RecordSecretVersion = defineCommand({ ...byLeader, type: "RecordSecretVersion", fields: { version: StoreVersion } });
/** Tells workloads of a change that is due, or forgets a path that is no longer checked. */
export const ReconcileSecretVersion = defineCommand({ ...byLeader, type: "ReconcileSecretVersion", fields: {} });
