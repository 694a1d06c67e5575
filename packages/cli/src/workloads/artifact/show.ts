import { tagText } from "@aether/core/internal/workloads/artifact/names";
import type { ArtifactShown, Copy } from "@aether/core/internal/workloads/artifact/routes";
import { clientOf } from "../../base/context/api.ts";
import { bytesText } from "../../base/nodes/profile.ts";
import { withAgents } from "../../base/nodes/with-agents.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { checkReference } from "./artifacts.ts";

/** `aether artifact show ARTIFACT`. */
export const run: Run = (call, shell) =>
  withAgents(call, shell, async ({ api }) => {
    const artifact = await clientOf(api).artifacts.get(checkReference(call.arg("artifact")));
    const { copies } = await clientOf(api).artifacts.copies(artifact.digest);
    const remote = copies.find((copy) => copy.remote !== undefined)?.remote ?? null;
    const rows = remote === null ? copies : [...copies, { ...remote, node: "backup remote", received: 0 }];
    const facts = Object.entries(describeArtifact(artifact)).flatMap(([key, value]) =>
      value === "" ? [] : [`${key.padEnd(9)}${printable(value)}\n`],
    );
    printResult(
      call,
      shell,
      { ...artifact, copies, remote },
      `${facts.join("")}\n${renderTable(columns, rows, false, shell.columns).trimEnd()}`,
    );
    return exit.done;
  });

/** An empty value has no line. */
const describeArtifact = (artifact: ArtifactShown): Record<string, string> => ({
  artifact: tagText(artifact),
  also: artifact.tags
    .map(tagText)
    .filter((tag) => tag !== tagText(artifact))
    .join(", "),
  file: `${artifact.file}, ${bytesText(artifact.bytes)}`,
  digest: artifact.digest,
  uploaded: `${momentText(artifact.uploaded)} by ${artifact.by}`,
  kept: artifact.tags.every(({ temporary }) => temporary) ? "while a workload names it, and at least for a day" : "",
  "used by": artifact.workloads.join(", ") || "no workload",
});

const columns: readonly Column<Copy>[] = [
  { title: "COPY AT", cell: ({ node }) => node },
  { title: "STATE", cell: ({ state, why }) => (why === undefined ? state : `${state}: ${printable(why)}`), long: "wrap" },
];
