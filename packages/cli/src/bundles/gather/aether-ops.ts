/** The sections `aether_ops` and `onramp` of aether-ops-bootstrap's specs. */
import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { dirname, join, posix } from "node:path";
import { daemonAccount, onrampFolder } from "@aether/core/internal/bundles/components/aether-ops";
import type { RoleSpec } from "@aether/core/internal/bundles/spec/sections";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { downloadListed } from "./checksums.ts";
import type { GatherContext, Gatherer } from "./gatherer.ts";
import { fetchOnramp } from "./onramp.ts";
import { readTarball } from "./tree.ts";

const program = "aether-ops";
const unit = "aether-ops.service";

export const gatherAetherOps: Gatherer = async (spec, context) => {
  const { onramp, aether_ops: daemon } = spec;
  for (const [path, { bytes, mode }] of onramp === undefined ? [] : await fetchOnramp(spec, onramp, context))
    if (daemon === undefined) context.placeFile({ path: `${onrampFolder}/${path}`, content: bytes, mode });
    else if (path === "hosts.ini") await context.addFile(path, bytes);
    else context.placeFile({ path: `${onrampFolder}/${path}`, content: bytes, mode, owner: daemonAccount });
  if (daemon === undefined) return undefined;
  await addDaemon(daemon, context);
  return { onrampUser: daemon.onramp_user };
};

/** The daemon's user and the one as whom the playbooks log in, unless the spec declares them. */
export function addOnrampAccounts(spec: RoleSpec): RoleSpec {
  if (spec.aether_ops === undefined) return spec;
  const declared = spec.service_account ?? [];
  const needed = [
    { name: daemonAccount, home: "/var/lib/aether-ops" },
    { name: spec.aether_ops.onramp_user, login: true, password_from: "onramp-password" as const },
  ];
  return { ...spec, service_account: [...declared, ...needed.filter(({ name }) => !declared.some((one) => one.name === name))] };
}

/** From a release on GitHub, a release's archive on this computer, or the bare program with its unit beside it. */
async function addDaemon({ version, source, repo }: NonNullable<RoleSpec["aether_ops"]>, context: GatherContext): Promise<void> {
  const name = `aether-ops_${version.replace(/^v/, "")}_linux_${context.target.architecture}.tar.gz`;
  const path =
    source === undefined
      ? await downloadListed(context, `https://github.com/${repo}/releases/download/${version}`, name, "checksums.txt")
      : context.locate(source);
  const archive = source === undefined || source.endsWith(".tar.gz") ? [...(await readTarball(path, source ?? name))] : undefined;
  const inArchive = (file: string) => archive?.find(([entry]) => posix.basename(entry) === file)?.[1].bytes;
  const bytes = archive === undefined ? await readFile(path) : inArchive(program);
  if (bytes === undefined) throw new Failure(exit.failed, `${source ?? name} holds no ${program}`, "check aether_ops.source");
  const { digest } = await context.addFile(program, bytes);
  const beside = join(dirname(path), unit);
  const url = `https://raw.githubusercontent.com/${repo}/${version}/deploy/systemd/${unit}`;
  await context.addFile(
    unit,
    inArchive(unit) ?? { path: source !== undefined && existsSync(beside) ? beside : await context.download({ url }) },
  );
  context.addToSbom({ type: "application", name: program, version, purl: `pkg:github/${repo}@${version}`, digest });
}
