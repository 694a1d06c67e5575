import type { Tag } from "@aether/core/internal/workloads/artifact/events";
import { shortDigest } from "@aether/core/internal/workloads/artifact/names";
import type { ArtifactSummary } from "@aether/core/internal/workloads/artifact/routes";
import { allItems, listRoute } from "../../base/context/list-items.ts";
import { bytesText } from "../../base/nodes/profile.ts";
import { withAgents } from "../../base/nodes/with-agents.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printable } from "../../base/terminal/printable.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";

export const artifactsRoute = listRoute("artifacts", "list", "artifacts", ({ digest }) => digest);

/** `aether artifact list [NAME]`: a line for each version. */
export const run: Run = async (call, shell) => {
  const only = call.args["name"];
  const { index, items } = await withAgents(call, shell, ({ api }) => allItems(api, artifactsRoute));
  const artifacts = items
    .flatMap(({ digest, bytes, tags }) => tags.map((tag) => ({ ...tag, digest, bytes })))
    .filter(({ name }) => only === undefined || name === only)
    .toSorted((a, b) => a.name.localeCompare(b.name, "en") || b.uploaded - a.uploaded);
  if (call.output === "json") shell.out(`${JSON.stringify({ index, artifacts })}\n`);
  else if (artifacts.length > 0) shell.out(renderTable(columns, artifacts, call.output === "wide", shell.columns));
  else shell.err(`no artifacts${only === undefined ? "" : " of this name"}; to add one: aether artifact upload FILE\n`);
  return exit.done;
};

const columns: readonly Column<Tag & Omit<ArtifactSummary, "tags">>[] = [
  { title: "NAME", cell: ({ name }) => name, long: "wrap" },
  { title: "VERSION", cell: ({ version }) => version },
  { title: "SIZE", cell: ({ bytes }) => bytesText(bytes), right: true },
  { title: "DIGEST", cell: ({ digest }) => shortDigest(digest), spare: 1 },
  { title: "UPLOADED (UTC)", cell: ({ uploaded }) => momentText(uploaded), spare: 2 },
  { title: "BY", cell: ({ by }) => printable(by), wide: true },
  { title: "KEPT", cell: ({ temporary }) => (temporary ? "while used" : "until deleted"), wide: true },
  { title: "FILE", cell: ({ file }) => printable(file), wide: true },
];
