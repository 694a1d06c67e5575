/** Helm's program, from a server with the layout of https://get.helm.sh. */
import type { RoleSpec } from "@aether/core/internal/bundles/spec/sections";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { downloadListed, withoutSlash } from "./checksums.ts";
import type { GatherContext, Gatherer } from "./gatherer.ts";
import { readTarball } from "./tree.ts";

export const gatherHelm: Gatherer = async ({ helm }, context) => {
  if (helm === undefined) return undefined;
  const { digest } = await context.addFile("helm", await downloadHelm(helm, context));
  context.addToSbom({
    type: "application",
    name: "helm",
    version: helm.version,
    purl: `pkg:github/helm/helm@${helm.version}`,
    digest,
  });
  return { version: helm.version };
};

async function downloadHelm({ version, source }: NonNullable<RoleSpec["helm"]>, context: GatherContext): Promise<Buffer> {
  const platform = `linux-${context.target.architecture}`;
  const name = `helm-${version}-${platform}.tar.gz`;
  const archive = await downloadListed(context, withoutSlash(source), name, `${name}.sha256sum`);
  const program = (await readTarball(archive, name)).get(`${platform}/helm`);
  if (program === undefined) throw new Failure(exit.failed, `${name} holds no ${platform}/helm`, "check helm.source");
  return program.bytes;
}
