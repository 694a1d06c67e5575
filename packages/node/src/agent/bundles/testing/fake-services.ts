/** Stand-ins for systemd and RKE2 in a fake root. The stand-in for RKE2 is stricter than RKE2, which only warns of unknown keys. */
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import type { makeFakeRoot } from "./fake-root.ts";

type FakeHost = ReturnType<typeof makeFakeRoot>;

/** `start` returns whether the unit's program keeps running. */
export function addSystemd(host: FakeHost, start: (unit: string) => boolean = () => true) {
  const enabled = new Set<string>();
  const running = new Set<string>();
  const starts: string[] = [];
  host.programs["systemctl"] = ([verb, ...rest]) => {
    const unit = rest.at(-1) ?? "";
    if (verb === "enable") enabled.add(unit);
    if (verb === "disable") enabled.delete(unit);
    if (verb === "stop" || verb === "restart" || rest.includes("--now")) running.delete(unit);
    if (verb === "restart" && starts.push(unit) > 0 && start(unit)) running.add(unit);
    const state = running.has(unit) ? "active" : "failed";
    const fileState = enabled.has(unit) ? "enabled" : "disabled";
    return {
      code: verb === "restart" && !running.has(unit) ? 1 : 0,
      stdout: `ActiveState=${state}\nUnitFileState=${fileState}\nMainPID=7\n`,
    };
  };
  return { enabled, running, starts };
}

/** Those that the tests use, from https://docs.rke2.io/reference/linux_agent_config and /reference/server_config. */
const agentKeys = ["server", "token-file", "node-label", "kubelet-arg"];
const serverKeys = [...agentKeys, "agent-token-file", "cni", "cluster-cidr", "write-kubeconfig-mode"];

/** The servers that run, by URL, with the tokens that they take. */
export type Rke2Network = Map<string, { readonly server: string; readonly agent: string }>;

/** As https://docs.rke2.io/install/configuration: config.yaml, then config.yaml.d in alphabetical order, and the last value wins. */
export function addRke2(host: FakeHost, name: string, network: Rke2Network) {
  const node = { isReady: true, refusal: "" };
  const start = (isAgent: boolean): string => {
    const folder = "/etc/rancher/rke2";
    const files = [
      "config.yaml",
      ...readdirSync(join(host.root, folder, "config.yaml.d")).map((file) => `config.yaml.d/${file}`),
    ];
    const config = Object.assign({}, ...files.map((file) => parse(host.read(`${folder}/${file}`)) as unknown)) as Record<
      string,
      string
    >;
    const unknown = Object.keys(config).find((key) => !(isAgent ? agentKeys : serverKeys).includes(key));
    if (unknown !== undefined) return `unknown key ${unknown}`;
    if (!existsSync(join(host.root, "usr/local/bin/rke2"))) return "no program";
    const readToken = (key: string) => (config[key] === undefined ? undefined : host.read(config[key]).trim());
    const token = readToken("token-file") ?? "made by RKE2";
    const joined = network.get(config["server"] ?? "");
    if (joined === undefined && (isAgent || "server" in config)) return "no server";
    if (joined !== undefined && token !== joined.server && !(isAgent && token === joined.agent)) return "wrong token";
    if (!isAgent) network.set(`https://${name}:9345`, { server: token, agent: readToken("agent-token-file") ?? token });
    host.write("/var/lib/rancher/rke2/agent/kubelet.kubeconfig", "");
    return "";
  };
  const systemd = addSystemd(host, (unit) => (node.refusal = start(unit === "rke2-agent.service")) === "");
  host.programs["/var/lib/rancher/rke2/bin/kubectl"] = (words) => {
    if (systemd.running.size === 0) return { code: 1, stderr: "connection refused" };
    if (words.includes("whoami")) return { stdout: `system:node:${name}` };
    return { stdout: words.includes(name) && node.isReady ? "True" : "False" };
  };
  return Object.assign(node, systemd);
}
