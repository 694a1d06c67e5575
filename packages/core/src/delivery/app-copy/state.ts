/** A copy of an application with its data (docs/internals/delivery.md). */
import { foreignEvent } from "../../kernel/event.ts";
import type { Stored, Table } from "../../kernel/world.ts";
import type { AppCopyEvent, CopyIntent, Phase } from "./events.ts";

export interface AppCopyRow extends CopyIntent {
  readonly phase: Phase;
  readonly jobs?: readonly string[];
  readonly fault?: string;
}
export type AppCopy = Stored<AppCopyRow>;

export const appCopies: Table<AppCopyRow, "held" | "filling"> = {
  name: "app-copy",
  indexes: {
    // The hold goes by ids, so that a rename does not lift it.
    held: (row) => (row.phase === "ready" ? [] : row.services),
    filling: (row) => (row.phase === "ready" ? [] : row.fillings.map(({ into }) => into)),
  },
};

export function evolveAppCopy(row: AppCopyRow | undefined, event: AppCopyEvent): AppCopyRow | undefined {
  if (event.type === "ApplicationCopyRequested") {
    const { type: _type, v: _v, id: _id, ...intent } = event;
    return { ...intent, phase: "preparing" };
  }
  if (row === undefined) throw new Error(`${event.type} of the copy ${event.id}, which does not exist`);
  switch (event.type) {
    case "ApplicationCopyAdvanced": {
      const { type: _type, v: _v, id: _id, ...progress } = event;
      return { ...row, ...progress };
    }
    case "ApplicationCopyForgotten":
      return undefined;
    default:
      throw foreignEvent(appCopies.name, event);
  }
}
