/** What a restore has not brought back, each with its command. */
import { shortDigest } from "@aether/core/internal/workloads/artifact/names";
import type { LooseEnd } from "@aether/core/internal/maintenance/restore/ongoing-work";
import type { RestorePlan } from "../context/api.ts";
import type { Api } from "../context/api.ts";
import { printable } from "../terminal/printable.ts";
import { lookUpFullNames } from "../names/lookup.ts";

const shownMax = 50;
/**
 * The commands for reasons that name none. They cannot be added to the reasons, which are part of a plan's digest that members of
 * different releases compare.
 */
const showCommands: Readonly<Record<string, string>> = { volume: "volume show ", machine: "machine history " };

/** The reason of a thing that was kept ends with its command, where there is one. */
export function listLooseEnds(
  plan: Pick<RestorePlan, "kept" | "goesOn" | "deployments" | "missingVolumes" | "missingArtifacts">,
  nameOf = (id: string): string => id,
): readonly LooseEnd[] {
  const { kept, goesOn = [], deployments = [], missingVolumes = [], missingArtifacts = [] } = plan;
  return [
    ...goesOn,
    ...deployments.map(({ service }) => ({
      what: `${nameOf(service)} is not back yet`,
      command: `aether app status --watch ${nameOf(service)}`,
    })),
    ...missingVolumes.map((id) => ({ what: `the data of volume ${nameOf(id)}`, command: `aether volume restore ${nameOf(id)}` })),
    ...missingArtifacts.map(({ digest, file }) => ({
      what: `the bytes of artifact ${shortDigest(digest)} (${file}), unless the remote has them`,
      command: "aether artifact upload FILE",
    })),
    ...kept.map(({ noun, id, name = id, why }) => {
      const show = noun in showCommands ? `${showCommands[noun]}${name}` : `events --for ${noun}/${id}`;
      const [, reason = why, command = `aether ${show}`] =
        /^(.*): (aether .*?)(?: does it| changes that| brings up new ones)?$/.exec(why) ?? [];
      return { what: `${noun} ${name}: ${reason}`, command };
    }),
  ];
}

/** The names of the services and volumes that `listLooseEnds` mentions. */
export async function lookUpLooseNames(
  api: Api,
  { deployments = [], missingVolumes = [] }: Pick<RestorePlan, "deployments" | "missingVolumes">,
): Promise<(id: string) => string> {
  const nameOfService = await lookUpFullNames(
    api,
    "workload",
    deployments.map(({ service }) => service),
  );
  const nameOfMissing = await lookUpFullNames(api, "volume", missingVolumes);
  return (id) => (missingVolumes.includes(id) ? nameOfMissing(id) : nameOfService(id));
}

/** Empty when there are none. `flags` follow each command. */
export function renderLooseEnds(ends: readonly LooseEnd[], flags = ""): string {
  if (ends.length === 0) return "";
  const lines = ends.slice(0, shownMax).map(({ what, command }) => `  ${printable(what)}\n    ${printable(command)}${flags}\n`);
  const more = ends.length > shownMax ? `  … and ${ends.length - shownMax} more; -o json has all in notBack\n` : "";
  return `not as in the backup:\n${lines.join("")}${more}`;
}
