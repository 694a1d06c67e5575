import { scopeKinds, scopePattern } from "@aether/core/internal/monitoring/threshold/scope";
import type { Invocation } from "../../base/terminal/command.ts";
import { usage } from "../../base/terminal/failure.ts";

/** What --node, --label, --class or --pool names: "pool:gpu". */
export function parseScope(call: Invocation): string | undefined {
  const [kind, other] = scopeKinds.filter((flag) => call.text(flag) !== undefined);
  if (kind === undefined) return undefined;
  if (other !== undefined) throw usage(`--${kind} and --${other} cannot be combined`, "give such nodes a label, and name that");
  const scope = `${kind}:${call.text(kind)}`;
  if (scopePattern.test(scope) || scope === "label:none") return scope;
  throw usage(
    `--${kind} ${JSON.stringify(call.text(kind))} names no ${kind}`,
    kind === "label" ? "write KEY=VALUE, such as rack=r1" : "see: aether node list -o wide",
  );
}
