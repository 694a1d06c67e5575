/** Which containers Traefik exposes: `traefik.enable`, `exposedByDefault` and `constraints`. */
import { Obstacle, unknownSetting, type Labels } from "./claim.ts";
import { compilePattern, parseExpression, type Expression } from "./traefik-expression.ts";
import type { Provider } from "./traefik-proxy.ts";
import { knownPaths, requireKnown, settingAt, switchAt, treeOfPairs, type Setting } from "./traefik-setting.ts";

const known = knownPaths(
  "enable (?:docker|swarm).(?:network|lbswarm|allownonrunning) http.(?:routers|services|middlewares|serverstransports)* tcp* udp*",
);

/** Unlike other obstacles, it is certain to leave the container's requests to other routers. */
export const unmetConstraints = new Obstacle("it does not meet Traefik's constraints", "to publish it, change its labels");

/** Traefik ignores its other labels, such as those of version 1. */
const isRead = (key: string): boolean => /^traefik\.(?:enable|docker\.|swarm\.|http|tcp|udp)/i.test(key);

export const readLabelTree = (labels: Labels): Setting | undefined =>
  settingAt(treeOfPairs([...labels].filter(([key]) => isRead(key))), "traefik");

/** False if the project has switched the container off. `provider` is undefined if the project does not contain Traefik. */
export function isExposed(labels: Labels, tree: Setting | undefined, provider: Provider | undefined): boolean {
  const isEnabled = switchAt(tree, "enable") ?? provider?.exposesByDefault;
  if (isEnabled === false) return false;
  // One label that Traefik cannot decode makes it drop the container.
  const misspelt = [...labels.keys()].find((key) => isRead(key) && !key.startsWith("traefik."));
  if (misspelt !== undefined) throw unknownSetting(misspelt);
  requireKnown(tree, known);
  if (isEnabled === undefined)
    throw new Obstacle(
      "the project does not contain Traefik, which may expose only the services that ask for it",
      "to publish it, add the label traefik.enable=true",
    );
  if (provider === undefined || provider.constraints === "") return true;
  const constraints = parseExpression(provider.constraints);
  if (constraints === undefined) throw unknownSetting("Traefik's constraints");
  if (!meets(labels, constraints)) throw unmetConstraints;
  return true;
}

function meets(labels: Labels, constraint: Expression): boolean {
  if (constraint.kind === "not") return !meets(labels, constraint.operand);
  if (constraint.kind !== "call") {
    // Both sides are evaluated, because Traefik exposes nothing if one of them is wrong.
    const sides = [meets(labels, constraint.left), meets(labels, constraint.right)];
    return constraint.kind === "&&" ? sides.every(Boolean) : sides.some(Boolean);
  }
  const [key = "", wanted = ""] = constraint.values;
  const value = labels.get(key) ?? "";
  const pattern = constraint.name === "LabelRegex" ? compilePattern(wanted) : undefined;
  // Docker and the image add labels that the project does not show.
  const isHidden = !labels.has(key) && /^(?:com\.docker|org\.opencontainers)\./.test(key);
  if (constraint.values.length !== 2 || isHidden || (constraint.name !== "Label" && pattern === undefined))
    throw unknownSetting("Traefik's constraints");
  return pattern?.test(value) ?? value === wanted;
}
