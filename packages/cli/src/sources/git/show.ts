/** `aether git list|status`. */
import type { GitSourceShown } from "@aether/core/internal/sources/git-source/show";
import { clientOf } from "../../base/context/api.ts";
import { withConnection } from "../../base/context/connection.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { readQuery } from "../../base/terminal/stale.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { shortId, statusText } from "./status-text.ts";

const none = "there is no git source; to add one: aether git add URL";

const columns: readonly Column<GitSourceShown>[] = [
  { title: "NAME", cell: ({ name }) => name },
  { title: "STATE", cell: ({ state }) => state },
  { title: "REF", cell: ({ spec }) => spec.ref },
  { title: "APPLIED", cell: ({ applied }) => (applied === null ? "-" : shortId(applied.commit)) },
  { title: "OBJECTS", cell: ({ objects }) => String(objects), spare: 2 },
  { title: "DRIFTED", cell: ({ drifted }) => String(drifted) },
  { title: "REPOSITORY", cell: ({ spec }) => printable(spec.url), spare: 1 },
  { title: "TENANT", cell: ({ spec }) => spec.tenant ?? "-", wide: true },
  { title: "SET BY", cell: ({ sponsor }) => sponsor ?? "-", wide: true },
  { title: "REASON", cell: ({ reason }) => printable(reason) || "-", wide: true },
];

export const list: Run = async (call, shell) => {
  const answer = await withConnection(call, shell, ({ api }) => clientOf(api).git.list({ query: readQuery(call) }));
  const table = renderTable(columns, answer.sources, call.output === "wide", shell.columns).trimEnd();
  printResult(call, shell, answer, answer.sources.length === 0 ? none : table);
  return exit.done;
};

export const status: Run = (call, shell) =>
  withConnection(call, shell, async ({ api }) => {
    const name = call.args["name"];
    const options = { query: readQuery(call) };
    const answer = await (name === undefined ? clientOf(api).git.list(options) : clientOf(api).git.get(name, options));
    printResult(call, shell, answer, ("sources" in answer ? answer.sources : [answer]).map(statusText).join("\n\n") || none);
    return exit.done;
  });
