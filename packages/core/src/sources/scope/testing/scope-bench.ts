/** A cluster of rows in which `ci` has access to shop and its previews. */
import { AddOperator } from "../../../identity/operator/commands.ts";
import type { Identity } from "../../../kernel/event.ts";
import { SetSecret } from "../../../workloads/secret/commands.ts";
import { sealedSample } from "../../../workloads/secret/testing/samples.ts";
import type { Texts } from "../../testing/files.ts";
import { StakesBench } from "../../testing/stakes-bench.ts";
import { FeatureLevelRaised } from "../../../cluster/cluster/events.ts";

export const ci: Identity = { name: "ci", role: "operator" };
export const ciScope = { applications: ["shop", "shop-pr-*"], hosts: ["*.preview.example.com"], secrets: ["mail/*"] };

export const imageLine = (name: string): string => `image = "images.invalid/${name}@sha256:${"a".repeat(64)}"`;

/** One container, NAME-web. `keys` are its further ones, and `top` those of the application. */
export function blueprint(name: string, keys = "", top = ""): Texts {
  const image = /^(?:image|command) =/m.test(keys) ? "" : imageLine(name);
  const ports = /^(?:ports|command) =/m.test(keys) ? "" : 'ports = [{ name = "http", to = 80 }]';
  return { [`${name}.toml`]: `name = "${name}"\n${top}\n[[services]]\nname = "${name}-web"\n${image}\n${ports}\n${keys}\n` };
}

export const secretKeys = (path: string): string => `environment = { KEY = "\${secrets:${path}}" }`;
export const volumeKeys = (more = ""): string => `volumes = [{ name = "data", path = "/data", size = "1GiB"${more} }]`;
export const backupKeys = (password: string): string =>
  `${volumeKeys()}\nbackup = { repository = "/srv/backups", password = "\${secrets:${password}}" }`;

export class ScopeBench extends StakesBench {
  /** With `beforeUpgrade`, the cluster has rows from before it recorded the backups' keys. */
  constructor(beforeUpgrade?: (bench: StakesBench) => void) {
    super(beforeUpgrade === undefined ? 8 : 7);
    if (beforeUpgrade !== undefined) {
      beforeUpgrade(this);
      this.apply([FeatureLevelRaised.of("home", { from: 7, level: 8 })]);
    }
    this.must(AddOperator.of(ci.name, { role: "operator", scope: ciScope }));
  }

  setSecret(path: string, actor?: Identity) {
    return this.try(SetSecret.of(path, { sealed: sealedSample(actor === undefined ? "A" : "B") }), actor);
  }
}
