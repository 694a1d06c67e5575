/** RKE2's release and its images, as https://docs.rke2.io/install/airgap names them. */
import { join } from "node:path";
import { parseDocument } from "yaml";
import type { Rke2Config, Rke2Settings } from "@aether/core/internal/bundles/components/rke2";
import { parseShape } from "@aether/core/internal/bundles/format/shape";
import { checkedRke2Config } from "@aether/core/internal/bundles/spec/containers";
import { isRecord } from "@aether/core/internal/kernel/json";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { plainLines } from "@aether/core/internal/kernel/text/decode-text";
import { readTextIfThere } from "../../base/terminal/text-file.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { downloadListed, withoutSlash } from "./checksums.ts";
import type { GatherContext, Gatherer } from "./gatherer.ts";
import { readTarball } from "./tree.ts";

const required = ["bin/rke2", "lib/systemd/system/rke2-server.service", "lib/systemd/system/rke2-agent.service"];
const profile = embed(import.meta.url, "./rke2-profile.sh");

export const gatherRke2: Gatherer = async ({ rke2, templates_dir: templates }, context) => {
  if (rke2 === undefined) return undefined;
  const { version, variants, mode } = rke2;
  const { architecture } = context.target;
  const template = async (name: string): Promise<string | null> => {
    if (templates === undefined) return null;
    const text = await readTextIfThere(join(context.locate(templates), name), { what: "the template" });
    return text === null ? null : plainLines(text);
  };
  const config = { ...parseTemplate(await template("rke2-config.yaml.tmpl"), context), ...rke2.config };
  const ingressSets = listIngressImages(version, config, context);
  const chosenSets = rke2.image_mode === "all-in-one" ? [""] : ["core", ...variants].map((variant) => `-${variant}`);
  const sets = [...new Set([...chosenSets, ...ingressSets.map((name) => `-${name}`)])];
  requireNetworkImages(config, rke2.image_mode === "all-in-one" ? ["canal"] : variants);
  const download = (name: string): Promise<string> =>
    downloadListed(context, `${withoutSlash(rke2.source)}/${encodeURIComponent(version)}`, name, `sha256sum-${architecture}.txt`);
  const archive = `rke2.linux-${architecture}.tar.gz`;
  const release = await readTarball(await download(archive), archive);
  const missing = required.find((path) => !release.has(path));
  if (missing !== undefined) throw new Failure(exit.failed, `${archive} holds no ${missing}`, "check rke2.source");
  for (const [path, { bytes }] of release) await context.addFile(`release/${path}`, bytes);
  for (const name of sets.map((set) => `rke2-images${set}.linux-${architecture}.tar.zst`))
    await context.addFile(`images/${name}`, { path: await download(name) });
  context.placeFile({ path: "/etc/profile.d/rke2.sh", content: (await template("profile.d/rke2.sh")) ?? profile });
  // The network plugins call the host's iptables.
  context.needDebs(["iptables"]);
  context.addToSbom({
    type: "application",
    name: "rke2",
    version,
    purl: `pkg:github/rancher/rke2@${encodeURIComponent(version)}`,
  });
  return { version, ...(mode && { mode }), config } satisfies Rke2Settings;
};

/** The template of aether-ops-bootstrap. Its node name is RKE2's default, and its token must not be in a bundle. */
function parseTemplate(template: string | null, context: GatherContext): Rke2Config {
  const refuse = (why: string) =>
    usage(`rke2-config.yaml.tmpl: ${why}`, "correct it, or move its keys to rke2.config in the spec");
  const text = (template ?? "").replaceAll(/^(?: *#.*|node-name: *"?\{\{ *\.Hostname *\}\}"? *)$/gm, "");
  if (text.includes("{{")) throw refuse("only node-name: {{.Hostname}} can be a template");
  const document = parseDocument(text, { schema: "failsafe" });
  const written: unknown = document.errors.length > 0 ? undefined : document.toJS() || {};
  if (!isRecord(written)) throw refuse(document.errors[0]?.message ?? "it is not a mapping");
  const { token, ...rest } = written;
  if (token !== undefined) context.warn("rke2-config.yaml.tmpl: its token is left out; install with --secret rke2-token=FILE");
  const config = parseShape(checkedRke2Config, rest);
  if (typeof config === "string") throw refuse(config);
  return config;
}

/**
 * The ingress controllers whose images are in an archive of their own. The core has ingress-nginx before 1.36, and Traefik from then on
 * (scripts/build-images in rancher/rke2). A cluster that is upgraded keeps the controller that it has.
 */
function listIngressImages(version: string, config: Rke2Config, context: GatherContext): readonly string[] {
  const hasTraefik = Number(/^v1\.(\d+)/.exec(version)?.[1]) >= 36;
  const named = config["ingress-controller"];
  if (named === undefined && hasTraefik)
    context.warn(
      "from 1.36 on RKE2's images have Traefik, and an upgraded cluster keeps ingress-nginx, which then finds no image; " +
        "write ingress-controller: ingress-nginx, or traefik, into rke2.config",
    );
  const apart = hasTraefik ? "ingress-nginx" : "traefik";
  return listNames(named ?? []).includes(apart) ? [apart] : [];
}

const listNames = (value: string | readonly string[]): readonly string[] =>
  [value].flat().flatMap((names) => names.split(",").map((name) => name.trim()));

/** Without its images a network plugin never starts, and that would show only on the host. */
function requireNetworkImages(config: Rke2Config, bundled: readonly string[]): void {
  const missing = listNames(config["cni"] ?? "canal").find((name) => name !== "none" && !bundled.includes(name));
  if (missing !== undefined)
    throw usage(
      `RKE2 is configured for the network plugin ${missing}, whose images are not in the role`,
      `write image_mode: core+variant, and add ${missing} to variants`,
    );
}
