/** How this host takes part in an RKE2 cluster: from the launcher's inputs, and from what the host already is. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { rke2Modes, rke2ServerUrl, type Rke2Mode } from "@aether/core/internal/bundles/components/rke2";
import { readIfThere } from "@aether/system/internal/durable-file";
import type { LauncherHost } from "../launcher/component.ts";
import { LauncherFault } from "../launcher/events.ts";

/** https://docs.rke2.io/install/configuration, /install/airgap and /reference/cli_tools */
export const rke2Paths = {
  config: "/etc/rancher/rke2/config.yaml",
  join: "/etc/rancher/rke2/config.yaml.d/50-aether-join.yaml",
  token: "/etc/rancher/rke2/token",
  agentToken: "/etc/rancher/rke2/agent-token",
  images: "/var/lib/rancher/rke2/agent/images",
  programs: "/var/lib/rancher/rke2/bin",
  kubeconfig: "/var/lib/rancher/rke2/agent/kubelet.kubeconfig",
  socket: "/run/k3s/containerd/containerd.sock",
} as const;

export interface Rke2Join {
  readonly mode: Rke2Mode;
  readonly server: string | undefined;
  /** Undefined: a first server makes its own. */
  readonly token: string | undefined;
  readonly agentToken: string | undefined;
}

/** The kubelet gets this file when a server has accepted the node. */
export const hasJoined = (root: string): boolean => existsSync(join(root, rke2Paths.kubeconfig));

/** Null on a host where the launcher has not configured RKE2. */
export async function readJoin(root: string): Promise<Rke2Join | null> {
  const text = (await readIfThere(join(root, rke2Paths.join))) ?? "";
  const mode = rke2Modes.find((one) => text.startsWith(`# rke2-mode: ${one}\n`));
  return mode === undefined ? null : { mode, server: /^server: "(.*)"$/m.exec(text)?.[1], ...(await readTokens(root)) };
}

const readTokens = async (root: string) => ({
  token: (await readIfThere(join(root, rke2Paths.token)))?.trim(),
  agentToken: (await readIfThere(join(root, rke2Paths.agentToken)))?.trim(),
});

export const formatJoin = ({ mode, server, token, agentToken }: Rke2Join): string =>
  [
    `# rke2-mode: ${mode}\n`,
    server === undefined ? "" : `server: ${JSON.stringify(server)}\n`,
    token === undefined ? "" : `token-file: ${rke2Paths.token}\n`,
    agentToken === undefined ? "" : `agent-token-file: ${rke2Paths.agentToken}\n`,
  ].join("");

const refuse = (why: string, hint: string) => new LauncherFault("preflight", why, hint);

/** An input wins over what the host has, and that over the spec's mode. There is no default: a first server by mistake is a second cluster. */
export async function decideJoin(
  { root, inputs }: LauncherHost,
  ofSpec: Rke2Mode | undefined,
  wasInstalled: boolean,
): Promise<Rke2Join> {
  const before = await readJoin(root);
  const tokens = await readTokens(root);
  const asked = rke2Modes.find((one) => one === (inputs["rke2-mode"] ?? before?.mode ?? ofSpec));
  if (asked === undefined)
    throw refuse(
      "this host's part in the RKE2 cluster is not known",
      "add --set rke2-mode=first-server on one host, and server or agent on the others",
    );
  const mode = before !== null && hasJoined(root) ? keepMode(before.mode, asked) : asked;
  const token = inputs["rke2-token"] ?? tokens.token;
  const agentToken = inputs["rke2-agent-token"] ?? tokens.agentToken;
  if ([token, agentToken].some((one) => one !== undefined && !/^[!-~]{1,1024}$/.test(one)))
    throw refuse("a token of RKE2 is empty, or has spaces or several lines", "give a file that holds only the token");
  if (mode === "first-server") {
    // The launcher keeps the mode from earlier runs, but no secret. So only a token shows that somebody means it.
    if (wasInstalled && !hasJoined(root) && inputs["rke2-token"] === undefined)
      throw refuse(
        "this host's RKE2 data is gone, and as the first server it would start a second cluster",
        "join another server with --set rke2-mode=server, or start from scratch with --secret rke2-token=FILE",
      );
    if (!wasInstalled && asked === mode && inputs["rke2-server"] !== undefined)
      throw refuse("a first server joins no other server", "leave out rke2-server, or set rke2-mode=server");
    return { mode, server: undefined, token, agentToken };
  }
  const server = inputs["rke2-server"] ?? before?.server ?? "";
  if (!rke2ServerUrl.pattern.test(server))
    throw refuse(`an RKE2 ${mode} needs the URL of a server`, `add --set rke2-server=${rke2ServerUrl.expected}`);
  if (token === undefined) throw refuse(`an RKE2 ${mode} needs the cluster's token`, "add --secret rke2-token=FILE");
  return { mode, server, token, agentToken: mode === "agent" ? undefined : agentToken };
}

/** A running first server is a server like any other, so being told `server` changes nothing. */
function keepMode(had: Rke2Mode, asked: Rke2Mode): Rke2Mode {
  if (had === asked || (had === "first-server" && asked === "server")) return had;
  throw refuse(
    `this host is in an RKE2 cluster as ${had}, and cannot become ${asked}`,
    `delete its node in Kubernetes, and run /usr/local/bin/rke2-uninstall.sh first; or set rke2-mode=${had}`,
  );
}
