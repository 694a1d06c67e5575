import { hostAccessKinds } from "@aether/core/internal/workloads/spec/privileges";
import { withConnection } from "../../base/context/connection.ts";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { confirm } from "../../base/terminal/confirm.ts";
import { exit, usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";

interface Grant {
  readonly application: string;
  readonly access: readonly string[];
}

/** `aether app access grant`, `revoke` and `list`. */
export const run: Run = (call, shell) => {
  const verb = { grant, revoke, list }[call.command.path.at(-1) as "grant" | "revoke" | "list"];
  return withConnection(call, shell, ({ api }) => verb(api, call, shell).then(() => exit.done));
};

const chosenAccess = (call: Invocation) => hostAccessKinds.filter((kind) => call.switched(kind));

async function grant(api: Api, call: Invocation, shell: Shell): Promise<void> {
  const application = call.arg("name");
  const access = chosenAccess(call);
  if (access.length === 0) throw usage("nothing is granted", "add --privileged, --host-network or --engine-socket");
  const { index } = await clientOf(api).hostGrants.grant(application, once({ body: { access } }));
  printResult(call, shell, { index, application, granted: access }, `${application} is granted ${access.join(", ")}`);
}

async function revoke(api: Api, call: Invocation, shell: Shell): Promise<void> {
  const application = call.arg("name");
  const chosen = chosenAccess(call);
  const access = chosen.length === 0 ? hostAccessKinds : chosen;
  const what = chosen.length === 0 ? "host access" : chosen.join(" or ");
  await confirm(shell, `this stops each instance of ${printable(application)} that has ${what}`, call.switched("yes"));
  const { index } = await clientOf(api).hostGrants.revoke(application, once({ body: { access } }));
  printResult(call, shell, { index, application, revoked: access }, `${application} no longer has ${what}`);
}

const columns: readonly Column<Grant>[] = [
  { title: "APPLICATION", cell: ({ application }) => application },
  { title: "HOST ACCESS", cell: ({ access }) => access.join(", ") },
];

async function list(api: Api, call: Invocation, shell: Shell): Promise<void> {
  const { grants } = await clientOf(api).hostGrants.list();
  const table = grants.length === 0 ? "no application has host access" : renderTable(columns, grants, false, shell.columns);
  printResult(call, shell, { grants }, table.trimEnd());
}
