/** `security_opt`. A container is never less confined than its file asks, so an option that is not known to loosen it is refused. */
import { itemsOf, scalarText } from "../read/tree.ts";
import type { Conversion, Table, Take } from "./conversion.ts";

/** Docker takes `:` and `=` between an option and its value. */
const noNewPrivileges = /^no-new-privileges(?:[:=](?:true|1))?$/i;
const usual = /^(?:no-new-privileges[:=](?:false|0)|apparmor[:=]docker-default|seccomp[:=]builtin)$/i;
const loosening = /^(?:(?:apparmor|seccomp|systempaths)[:=]unconfined|label[:=](?:disable|type:(?:spc_t|container_runtime_t)))$/;

export function convertSecurityOptions(c: Conversion, take: Take): Table {
  const isKnownToCluster = c.network?.supports("noNewPrivileges") !== false;
  let table: Table = {};
  for (const node of itemsOf(take("security_opt"))) {
    const option = scalarText(node) ?? "";
    if (noNewPrivileges.test(option) && isKnownToCluster) table = { no_new_privileges: true };
    else if (noNewPrivileges.test(option))
      c.note("changed", node.place, `${option} is left out`, "deploy again after: aether cluster upgrade --finalize");
    else if (loosening.test(option)) c.note("changed", node.place, `${option} is left out`, "the engine's usual profiles hold");
    else if (!usual.test(option))
      c.note("refused", node.place, `${option} cannot be carried over`, "remove it, to run with the engine's usual profiles");
  }
  return table;
}
