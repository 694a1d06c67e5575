/** The table columns of `aether node list`. A node whose `member` id is 0 is only an agent. */
import { dutyWord } from "@aether/core/internal/cluster/member/transitions";
import { allLabelsOf } from "@aether/core/internal/maintenance/nodes/filter";
import type { NodeAnswer } from "../../base/context/api.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Column } from "../../base/terminal/table.ts";
import { labelsText } from "../../base/nodes/profile.ts";

export const nodeColumns: readonly Column<NodeAnswer>[] = [
  { title: "NODE", cell: ({ name }) => name },
  { title: "ID", cell: ({ member }) => (member === 0 ? "-" : String(member)), right: true, spare: 1 },
  { title: "DUTY", cell: dutyText },
  { title: "CONTACT", cell: contactText },
  { title: "ADDRESS", cell: ({ address }) => address ?? "-" },
  { title: "ROLES", cell: ({ roles, agent }) => (agent?.observeOnly ? "observer" : roles.join(",")), spare: 2 },
  { title: "CLASS", cell: ({ agent }) => agent?.class ?? "-", spare: 4 },
  { title: "POOL", cell: ({ agent }) => agent?.pool ?? "-", spare: 3 },
  { title: "REASON", cell: reasonText, long: "cut", narrowsFirst: true },
  { title: "VERSION", cell: ({ version }) => String(version), right: true, wide: true },
  { title: "INDEX", cell: ({ index }) => String(index), right: true, wide: true },
  { title: "AGENT", cell: ({ agent }) => printable(agent?.version ?? "-"), wide: true },
  { title: "LABELS", cell: (node) => labelsText(allLabelsOf(node)), wide: true },
];

export function dutyText({ member, duty, left, agent }: NodeAnswer): string {
  if (left) return `${dutyWord(duty)} (left)`;
  return member === 0 && agent?.revoked === true ? "revoked" : dutyWord(duty);
}

/** For a member that also has an agent, the agent's contact is shown only if it differs from the member's. */
export function contactText({ member, contact, left, agent }: NodeAnswer): string {
  const ofAgent = agent?.revoked === true ? "revoked" : (agent?.contact ?? contact);
  if (left || (member === 0 && ofAgent === "revoked")) return "-";
  return ofAgent === contact ? contact : `${contact}, agent ${ofAgent}`;
}

function reasonText({ reason, agent, deletedMachine }: NodeAnswer): string {
  if (deletedMachine !== undefined) return "machine deleted";
  if (agent?.diskFull !== undefined) return printable(reason === "" ? "disk full" : `disk full; ${reason}`);
  return reason === "" && (agent?.refused.length ?? 0) > 0 ? "needs a newer agent" : printable(reason);
}
