/** A cluster of rows to which one blueprint is deployed several times. */
import { DeployApplication } from "../../delivery/application/commands.ts";
import type { DeployPlan } from "../../delivery/application/shapes.ts";
import { services } from "../../delivery/application/state.ts";
import type { Choices } from "../../delivery/blueprint/parse.ts";
import { GenerateSecret } from "../../delivery/copies/commands.ts";
import { lifetimeController } from "../../delivery/copies/expiry.ts";
import { listMissingSecrets } from "../../delivery/copies/generated-secrets.ts";
import type { Command } from "../../kernel/command.ts";
import type { Identity } from "../../kernel/event.ts";
import { memberOf, operator } from "../../testing/rules-bench.ts";
import { objectsIn } from "./files.ts";
import { StakesBench } from "./stakes-bench.ts";

export const sealed = { keyId: "0".repeat(16), data: "0".repeat(40) };

/** Every copy of it has its own of everything. `top`, `web` and `staging` are further keys. */
export const shopText = ({ top = "", web = "", staging = "" } = {}): string => `
name = "shop"
generated_secrets = ["\${env:app.name}/db"]
${top}
[[services]]
name = "db"
command = ["db"]
ports = [{ name = "sql", protocol = "tcp" }]
volumes = [{ name = "data", path = "data", size = "1GiB" }]
environment = { PASSWORD = "\${secrets:\${env:app.name}/db}" }
[[services]]
name = "web"
command = ["web"]
uses = ["db"]
routes = [{ host = "\${env:app.name}.example.com" }]
${web}
[stages.production]
[stages.test]
[stages.staging]
name = "shop-staging"
${staging}
`;

export interface Deployed extends Choices {
  readonly fields?: object;
  readonly as?: Identity;
}

export class CopiesBench extends StakesBench {
  deployCommand(text: string, { fields, as = operator, ...choices }: Deployed = {}): Command {
    const [object] = objectsIn({ "shop.toml": text }, this.world, as, choices);
    return DeployApplication.unparsed(object?.name ?? "", { ...(object?.spec as object), ...fields } as never);
  }

  /** Then the secrets are generated, and all of it runs. */
  deploy(text: string, deployed: Deployed = {}): DeployPlan {
    const { answer } = this.must(this.deployCommand(text, deployed), deployed.as);
    for (const path of listMissingSecrets(this.world)) this.must(GenerateSecret.of(path, { sealed }), memberOf("n1"));
    this.settle();
    return answer as DeployPlan;
  }

  /** The refusal's message, or "accepted". */
  refusal(text: string, deployed: Deployed = {}): string {
    const done = this.try(this.deployCommand(text, deployed), deployed.as);
    return "rejected" in done ? done.message : "accepted";
  }

  /** The keys of the questions of a dry run. */
  questions(text: string, deployed: Deployed = {}): readonly string[] {
    const { answer } = this.must(this.deployCommand(text, { ...deployed, fields: { dryRun: true } }), deployed.as);
    return ((answer as DeployPlan).questions ?? []).map(({ key }) => key);
  }

  /** The leader checks the lifetimes after each step of `stepMs`. */
  passTime(ms: number, stepMs = 60_000): void {
    for (let passed = 0; passed < ms; passed += stepMs) {
      this.now += stepMs;
      const due = this.world.due(this.now).filter(({ noun }) => noun === services.name);
      const commands = lifetimeController.reconcile(this.world, { due, changed: new Set(), sweep: false }, this.now);
      for (const command of commands) this.must(command, memberOf("n1"));
    }
    this.settle();
  }

  applications = (): readonly string[] =>
    [...new Set(Array.from(this.world.all(services), ({ row }) => row.application))].toSorted();
}
