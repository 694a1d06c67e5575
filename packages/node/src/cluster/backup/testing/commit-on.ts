import { manifestFormat, manifestPath, manifestText } from "@aether/core/internal/cluster/backup-format/manifest";
import { encodeCommit } from "@aether/store/internal/git/object";
import { encodeTree } from "@aether/store/internal/git/tree-bytes";
import type { RepositoryHome } from "../repository-home.ts";
import { QuickPack } from "@aether/store/internal/git/testing/quick-pack";

const manifestOf = (clusterId: string): string =>
  manifestText({
    format: manifestFormat,
    cluster: { id: clusterId, name: "home" },
    level: 1,
    index: 1,
    term: 1,
    at: 1,
    chain: "0".repeat(64),
    counts: {},
    facets: {},
    wanted: "0".repeat(40),
  });

/** One commit of one file, in a pack of its own, on top of what is there. With `clusterId`, that file is a manifest. */
export async function commitOn(home: RepositoryHome, text: string, clusterId?: string, atSeconds = 1): Promise<string> {
  const repository = await home.repository();
  const head = await repository.head();
  const writer = new QuickPack(repository.packFolder);
  const file = clusterId === undefined ? { name: "file", text } : { name: manifestPath, text: manifestOf(clusterId) };
  const oid = writer.add({ kind: "blob", bytes: Buffer.from(file.text) });
  const tree = writer.add(encodeTree([{ name: file.name, kind: "blob", oid }]));
  const by = "Aether <aether@home>";
  const commit = writer.add(encodeCommit({ tree, parents: head === null ? [] : [head], by, at: atSeconds, message: text }));
  await writer.finish();
  await repository.moveHead(head, commit);
  return commit;
}
