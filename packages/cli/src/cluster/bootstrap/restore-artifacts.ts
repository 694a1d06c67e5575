/** Brings the bytes of a backup's artifacts into a new cluster, which has their rows already. */
import { dirname } from "node:path";
import { artifacts as artifactTable } from "@aether/core/internal/workloads/artifact/state";
import { tagText } from "@aether/core/internal/workloads/artifact/names";
import { isDesiredArtifact } from "@aether/core/internal/workloads/artifact/restore";
import type { WantedThing } from "@aether/core/internal/cluster/backup-format/thing-files";
import { ArtifactFolder, inParts, partsOfFile } from "@aether/node/internal/agent/workloads/artifacts/folder";
import { remoteSource, type SizedArtifact } from "@aether/node/internal/workloads/artifacts/remote";
import type { Remote } from "@aether/store/internal/git/remote";
import { transferTo } from "../../workloads/artifact/transfer.ts";
import type { Api } from "../../base/context/api.ts";
import type { Bootstrap } from "../provision/steps.ts";
import { isRemote } from "../../base/repository/place.ts";
import { counted } from "../../base/terminal/counted.ts";
import { printable } from "../../base/terminal/printable.ts";

const missingShown = 10;
export const notCopiedText = "could not be copied from";

/** An artifact that cannot be had is a warning: the rest of the cluster is worth having. */
export async function restoreArtifacts(
  { steps, folder }: Bootstrap,
  api: Api,
  from: Remote,
  things: readonly WantedThing[],
): Promise<void> {
  const missing: string[] = [];
  for (const { noun, id: digest, wanted } of things) {
    if (noun !== artifactTable.name || !isDesiredArtifact(wanted)) continue;
    const bytes = wanted.bytes;
    const name = tagText(wanted.tags[0]);
    const send = () =>
      transferTo(api, {
        digest,
        bytes,
        read: (offset) => partsAt(from, { digest, bytes }, offset, folder.root),
        inform: (doing, done) => steps.inform(`${doing} artifact ${name}: ${Math.floor((100 * done) / bytes)} %`),
      });
    await send()
      .catch(send)
      .catch(({ message }: Error) => missing.push(`\n  ${name}: ${printable(message)}`));
  }
  if (missing.length === 0) return;
  const next = "Members fetch them from the backups' remote if it has them. Or: aether artifact upload FILE";
  steps.warn(
    `${counted(missing.length, "artifact")} ${notCopiedText} ${from.url}:${missing.slice(0, missingShown).join("")}\n${next}`,
  );
}

/** A member's own repository has the artifacts beside it. */
async function* partsAt(from: Remote, artifact: SizedArtifact, offset: number, scratch: string): AsyncIterable<Uint8Array> {
  const beside = new ArtifactFolder(dirname(from.url));
  if (!isRemote(from.url) && (await beside.sizeOf(artifact.digest)) === artifact.bytes)
    yield* partsOfFile(beside.fileOf(artifact.digest), offset);
  else yield* inParts((await remoteSource(from, artifact, scratch, new AbortController().signal).open(offset)).body);
}
