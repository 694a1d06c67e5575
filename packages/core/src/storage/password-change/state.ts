/** The change of a database's password that is under way, or the last one. */
import { foreignEvent, type EventContext } from "../../kernel/event.ts";
import type { Table } from "../../kernel/world.ts";
import type { PasswordChangeBegun, PasswordChangeEnded, PasswordChangeEvent } from "./events.ts";

export interface PasswordChangeRow extends Omit<typeof PasswordChangeBegun.Type, "type" | "v" | "id"> {
  readonly begun: { readonly index: number; readonly at: number };
  /** Null while it is under way. */
  readonly end: (Pick<typeof PasswordChangeEnded.Type, "fault" | "restarted"> & { readonly at: number }) | null;
}

/** A command that was interrupted can still read the outcome for so long. */
export const outcomeKeptMs = 86_400_000;

export const passwordChanges: Table<PasswordChangeRow, "view"> = {
  name: "password-change",
  indexes: { view: ({ node, end }) => (end === null ? [node] : []) },
  due: ({ end }) => (end === null ? null : end.at + outcomeKeptMs),
};

export function evolvePasswordChange(
  row: PasswordChangeRow | undefined,
  event: PasswordChangeEvent,
  { index, at }: EventContext,
): PasswordChangeRow | undefined {
  switch (event.type) {
    case "PasswordChangeBegun": {
      const { type: _type, v: _v, id: _id, ...change } = event;
      return { ...change, begun: { index, at }, end: null };
    }
    case "PasswordChangeMoved":
      return row && { ...row, node: event.node };
    case "PasswordChangeEnded":
      return row && { ...row, end: { fault: event.fault, restarted: event.restarted, at } };
    case "PasswordChangeForgotten":
      return undefined;
    default:
      throw foreignEvent("password-change", event);
  }
}
