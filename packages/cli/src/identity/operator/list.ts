import type { LoginAnswer } from "@aether/core/internal/identity/login/routes";
import type { OperatorAnswer } from "../../base/context/api.ts";
import { connect } from "../../base/context/connection.ts";
import { readPerson } from "../../base/pki/person.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printable } from "../../base/terminal/printable.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { readLogins, readOperators } from "./record.ts";
import { withRights } from "@aether/core/internal/kernel/access-rights";

type Row = OperatorAnswer & { readonly state: string; readonly current: boolean };

/** `aether operator list`. */
export const run: Run = async (call, shell) => {
  const connection = await connect(call, shell);
  const read = async () => ({ ...(await readOperators(connection, shell.home)), sessions: await readLogins(connection) });
  const { index, operators, sessions } = await read().finally(() => connection.close());
  const own = await readPerson(connection.context.certificate);
  const rows = operators.map((one): Row => ({ ...one, state: stateOf(one), current: one.name === own?.name }));
  const logins = sessions.map((one) => ({ ...one, current: one.name === own?.name && one.issue === own.issue }));
  const table = <R>(of: readonly Column<R>[], items: readonly R[]): string[] =>
    items.length === 0 ? [] : [renderTable(of, items, call.output === "wide", shell.columns)];
  if (call.output === "json") shell.out(`${JSON.stringify({ index, operators: rows, logins })}\n`);
  else shell.out([...table(columns, rows), ...table(loginColumns, logins)].join("\n"));
  return exit.done;
};

function stateOf({ revoked, until }: OperatorAnswer): string {
  if (revoked !== null) return "revoked";
  return Date.now() < until ? "valid" : "expired";
}

const columns: readonly Column<Row>[] = [
  { title: "", cell: ({ current }) => (current ? "*" : "") },
  { title: "NAME", cell: ({ name }) => name, long: "wrap" },
  { title: "ROLE", cell: (one) => withRights(one.role, one), long: "wrap" },
  { title: "STATE", cell: ({ state }) => state },
  { title: "UNTIL", cell: ({ until, revoked }) => momentText(revoked?.at ?? until) },
  { title: "RENEWS", cell: ({ renews, state }) => (renews && state === "valid" ? "yes" : "no"), spare: 1 },
  { title: "ADDED BY", cell: ({ addedBy }) => addedBy ?? "(bootstrap)", spare: 2 },
  { title: "ADMIN", cell: ({ admin }) => (admin === true ? "yes" : "no"), wide: true },
  { title: "PROGRAM", cell: ({ program }) => (program === true ? "yes" : "no"), wide: true },
  { title: "REVOKED BY", cell: ({ revoked }) => revoked?.by ?? "-", wide: true },
  { title: "REASON", cell: ({ revoked }) => printable(revoked?.reason ?? ""), wide: true },
];

const loginColumns: readonly Column<LoginAnswer & { readonly current: boolean }>[] = [
  { title: "", cell: ({ current }) => (current ? "*" : "") },
  { title: "LOGGED IN", cell: ({ name }) => name, long: "wrap" },
  { title: "ROLE", cell: (one) => withRights(one.role, one), long: "wrap" },
  { title: "UNTIL", cell: ({ until }) => momentText(until) },
  { title: "ACCOUNT", cell: ({ account }) => printable(account), long: "wrap" },
  { title: "GROUP", cell: ({ group }) => printable(group), wide: true },
  { title: "SINCE", cell: ({ since }) => momentText(since), wide: true },
  { title: "FROM", cell: ({ from }) => from, wide: true },
];
