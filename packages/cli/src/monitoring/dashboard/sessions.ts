/** `aether dashboard session list`. */
import type { SessionLine } from "@aether/core/internal/identity/dashboard-login/routes";
import { clientOf, type Api } from "../../base/context/api.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { withConnection } from "../../base/context/connection.ts";

export const readSessions = (api: Api) => clientOf(api).dashboard.list();

export const run: Run = async (call, shell) => {
  const answer = await withConnection(call, shell, ({ api }) => readSessions(api));
  if (call.output === "json") shell.out(`${JSON.stringify(answer)}\n`);
  else if (answer.sessions.length === 0) shell.err("nobody is signed in; to open the dashboard: aether dashboard\n");
  else shell.out(renderTable(columns, answer.sessions, call.output === "wide", shell.columns));
  return exit.done;
};

const columns: readonly Column<SessionLine>[] = [
  { title: "ID", cell: ({ id }) => id },
  { title: "NAME", cell: ({ name }) => name, long: "cut" },
  { title: "ROLE", cell: ({ role }) => role },
  { title: "STATE", cell: ({ state }) => (state === "link" ? "unused link" : "signed in") },
  { title: "EXPIRES (UTC)", cell: ({ expires }) => momentText(expires) },
  { title: "FROM", cell: ({ from }) => from ?? "-", spare: 1 },
];
