/** The Compose projects of a commit. The leader only answers the questions of the process that converts them. */
import { posix } from "node:path";
import { decodeText } from "@aether/core/internal/kernel/text/decode-text";
import type { World } from "@aether/core/internal/kernel/world";
import type { SourceSpec } from "@aether/core/internal/sources/git-source/spec";
import type { Source } from "@aether/core/internal/workloads/file/parse";
import { workloadGrant } from "@aether/core/internal/workloads/secret/grants";
import { ownerKey, secrets } from "@aether/core/internal/workloads/secret/state";
import type { ImageSettings } from "@aether/core/internal/workloads/spec/image-settings";
import { inTenant } from "@aether/core/internal/workloads/spec/secrets";
import { InputFault } from "../../base/process/input-fault.ts";
import type { CommitTree, TreeEntry } from "./commit-tree.ts";
import { readClusterState } from "./compose/cluster-state.ts";
import type { Outcome, Questions } from "./compose/questions.ts";
import { convertInProcess } from "./compose/converter.ts";
import { listSops } from "./sops.ts";
import { convertOrRecall } from "./compose/remembered.ts";

export interface ProjectPorts {
  readonly world: World;
  readonly signal: AbortSignal;
  /** Undefined for an image whose settings are never read. Throws an InputFault. */
  readonly describeImage: (source: Source, file: string) => Promise<ImageSettings | undefined>;
}

/** The converter searches bound folders for keys and databases. */
const readBytesMax = 128 * 2 ** 20;

/** Throws an InputFault for what concerns the whole. */
export async function readProjects(
  tree: CommitTree,
  spec: SourceSpec,
  { composeFiles, sopsFiles }: Record<"composeFiles" | "sopsFiles", readonly TreeEntry[]>,
  { world, signal, describeImage }: ProjectPorts,
): Promise<Outcome> {
  const sopsPaths = (await listSopsNames(tree, sopsFiles)).map((name) => inTenant(name, spec.tenant));
  // A tenant's source learns nothing of the tenant that its file may name.
  const openQuestions = (): Questions => ({
    ...answerForFiles(tree),
    secrets(written) {
      const tenant = spec.tenant ?? written;
      const prefix = inTenant("", tenant);
      const toNames = (paths: readonly string[]) =>
        paths.flatMap((path) => (path.startsWith(prefix) ? path.slice(prefix.length) : []));
      const stored = world.by(secrets, "owner", ownerKey(tenant)).filter(({ row }) => row.sealed !== null);
      const ofCluster = stored.map(({ id, row }) => ({
        name: id.slice(prefix.length),
        isOfProject: row.project !== undefined,
        isUsed: workloadGrant.usersOf(world, id).length > 0,
      }));
      return { ofSops: toNames(sopsPaths), ofCluster };
    },
    cluster: (application) => readClusterState(world, { ...application, tenant: spec.tenant ?? application.tenant }),
    async image(source, file) {
      try {
        return { settings: await describeImage(source, file) };
      } catch (error) {
        if (!(error instanceof InputFault)) throw error;
        return { message: error.message, hint: error.hint };
      }
    },
  });
  const repository = /([^/:]*\w)[^\w/]*$/.exec(spec.url.replace(/(?:\/?\.git)?\/*$/, ""))?.[1] ?? "repository";
  const order = { files: composeFiles.map(({ path }) => path), repository, choices: { name: spec.appName, stage: spec.stage } };
  return convertOrRecall(JSON.stringify(spec), order, openQuestions, (questions) => convertInProcess(order, questions, signal));
}

/** The converter lists and reads only what `stat` has found. */
function answerForFiles(tree: CommitTree): Pick<Questions, "stat" | "list" | "read"> {
  const typeOf = ({ type }: TreeEntry) => (type === "file" || type === "folder" ? type : "other");
  const entryAt = (path: string) => tree.find(`./${path}`) as TreeEntry;
  let readBytes = 0;
  return {
    stat(path) {
      const found = tree.find(`./${path}`);
      return "cause" in found ? found : { type: typeOf(found), bytes: found.bytes, mode: found.isExecutable ? 0o755 : 0o644 };
    },
    list: (folder) =>
      tree.childrenOf(entryAt(folder)).map((entry) => ({ name: posix.basename(entry.path), type: typeOf(entry) })),
    read(path) {
      const entry = entryAt(path);
      readBytes += entry.bytes;
      if (readBytes <= readBytesMax) return tree.read(entry);
      throw new InputFault(
        `the files of the Compose projects take more than ${readBytesMax / 2 ** 20} MiB`,
        "split them among several sources",
      );
    },
  };
}

async function listSopsNames(tree: CommitTree, files: readonly TreeEntry[]): Promise<readonly string[]> {
  const names: (readonly string[])[] = [];
  for (const entry of files) {
    try {
      const decoded = decodeText(await tree.read(entry));
      if ("fault" in decoded) throw new InputFault(decoded.fault.message, "save it as UTF-8");
      names.push(listSops(decoded.text).names);
    } catch (error) {
      if (error instanceof InputFault) error.message = `${entry.path}: ${error.message}`;
      throw error;
    }
  }
  return names.flat();
}
