/** The newest version that the leader has seen of a secret in Vault or in the cloud's store. */
import { foreignEvent, type EventContext } from "../../kernel/event.ts";
import type { Table } from "../../kernel/world.ts";
import { settleMs } from "../secret/state.ts";
import type { SecretVersionEvent } from "./events.ts";

export interface SecretVersionRow {
  readonly version: string;
  /** When it was first seen. */
  readonly at: number;
  /** Workloads whose names sort after this have not been told of it. Null: all have. */
  readonly untoldAfter: string | null;
}

export const dueOf = ({ at, untoldAfter }: SecretVersionRow): number | null => (untoldAfter === null ? null : at + settleMs);

export const secretVersions: Table<SecretVersionRow> = { name: "secret-version", due: dueOf };

export function evolveSecretVersion(
  row: SecretVersionRow | undefined,
  event: SecretVersionEvent,
  { at }: EventContext,
): SecretVersionRow | undefined {
  if (event.type === "SecretVersionSeen") return { version: event.version, at, untoldAfter: row === undefined ? null : "" };
  if (row === undefined) throw new Error(`${event.type} of secret ${event.id}, which was never seen`);
  switch (event.type) {
    case "SecretVersionAnnounced":
      return { ...row, untoldAfter: event.upTo ?? null };
    case "SecretVersionForgotten":
      return undefined;
    default:
      throw foreignEvent("secret-version", event);
  }
}
