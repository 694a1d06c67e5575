/** `aether fleet owner list|remove`. */
import * as Schema from "effect/Schema";
import { ObjectId, parseId } from "@aether/core/internal/sources/object/object";
import type { OwnedObject } from "@aether/core/internal/sources/ownership/routes";
import { withConnection } from "../base/context/connection.ts";
import { clientOf, once } from "../base/context/api.ts";
import { allItems, listRoute } from "../base/context/list-items.ts";
import type { Run } from "../base/terminal/command.ts";
import { confirm } from "../base/terminal/confirm.ts";
import { exit, usage } from "../base/terminal/failure.ts";
import { momentText } from "../base/terminal/moment.ts";
import { printable } from "../base/terminal/printable.ts";
import { printResult } from "../base/terminal/result.ts";
import { renderTable, type Column } from "../base/terminal/table.ts";

const columns: readonly Column<OwnedObject>[] = [
  { title: "OBJECT", cell: ({ object }) => object },
  { title: "OWNER", cell: ({ owner }) => printable(owner) },
  { title: "ON DRIFT", cell: ({ onDrift }) => onDrift, spare: 1 },
  { title: "CHANGED BY", cell: ({ drift }) => printable(drift?.by ?? "-") },
  { title: "WHEN", cell: ({ drift }) => (drift === null ? "-" : momentText(drift.at)), spare: 2 },
  { title: "COMMAND", cell: ({ drift }) => drift?.command ?? "-", wide: true },
  { title: "ENTRY", cell: ({ drift }) => String(drift?.index ?? "-"), wide: true },
];

export const list: Run = async (call, shell) => {
  const route = listRoute("owners", "list", "objects", ({ object }) => object);
  const { index, items } = await withConnection(call, shell, ({ api }) => allItems(api, route));
  const objects = items.filter(({ drift }) => drift !== null || !call.switched("drifted"));
  const none = call.switched("drifted")
    ? "no object has drifted"
    : "no object has an owner; to give one: aether apply FILE --owner NAME";
  const table = renderTable(columns, objects, call.output === "wide", shell.columns).trimEnd();
  printResult(call, shell, { index, objects }, objects.length === 0 ? none : table);
  return exit.done;
};

export const remove: Run = async (call, shell) => {
  const object = call.arg("object");
  if (!Schema.is(ObjectId)(object)) throw usage(`${JSON.stringify(object)} is not KIND/NAME`, "see: aether fleet owner list");
  await confirm(shell, `anybody may then change ${object}, until its owner applies it again`, call.switched("yes"));
  const { kind, name } = parseId(object);
  const { index } = await withConnection(call, shell, ({ api }) => clientOf(api).owners.remove(kind, name, once()));
  printResult(call, shell, { object, index }, `${object} has no owner any more`);
  return exit.done;
};
