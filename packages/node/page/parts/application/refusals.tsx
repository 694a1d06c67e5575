/** The connections from and to an application that the private network has refused, or would. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { ShownRefusal } from "@aether/core/internal/network/status/shapes";
import { formatPort, formatRemedy } from "@aether/core/internal/network/status/wording";
import { isPast } from "../../data/state.ts";
import { useWorld } from "../../data/use-read.ts";
import { withQuery } from "../../text/place.ts";
import { Table } from "../table.tsx";

export function Refusals({ application }: { readonly application: string }) {
  const path = isPast() ? null : withQuery(apiPaths.privateNetwork.refusals, { application });
  // A tenant's stream does not announce what nodes report, so the list is also read again by its age.
  const { value } = useWorld<{ readonly refusals: readonly ShownRefusal[] }>(path, ["network-node", "placement"], 30_000);
  if (path === null || value === undefined || value.refusals.length === 0) return null;
  return (
    <Table
      label="Connections that the files do not allow"
      rows={value.refusals}
      keyOf={(refusal) => JSON.stringify(refusal)}
      columns={{
        Caller: ({ caller }) => caller,
        Callee: ({ callee }) => callee,
        Port: formatPort,
        Was: ({ wasAllowed, count }) => `${wasAllowed ? "counted" : "refused"} ${count}×`,
        "To allow it": formatRemedy,
      }}
    />
  );
}
