/**
 * Opens the host's firewall for the tunnels' port and for the router, which has its own rules. An accept in one table cannot overrule
 * another's drop, so the entries go where the drops are: into iptables for ufw and Docker. firewalld has firewalld.ts.
 */
import { hostInterface } from "../../host-interface.ts";
import type { Programs } from "../programs.ts";

const comment = "aether-network";
const programs = ["iptables", "ip6tables"] as const;

/** It can be repeated. A host without iptables has no such rules to get past. */
export async function openIptables(host: Programs, port: number): Promise<void> {
  for (const program of programs) {
    const present = await listOwnRules(host, program);
    if (present === undefined) continue;
    const ofRouter = [`INPUT -i ${hostInterface}`, `FORWARD -i ${hostInterface}`, `FORWARD -o ${hostInterface}`];
    const matches = [`INPUT -p udp -m udp --dport ${port}`, ...(program === "iptables" ? ofRouter : [])];
    const wanted = matches.map((match) => `${match} -m comment --comment ${comment} -j ACCEPT`);
    for (const rule of wanted) if (!present.includes(rule)) await change(host, program, "-I", rule);
    for (const rule of present) if (!wanted.includes(rule)) await change(host, program, "-D", rule);
  }
}

/** Whether the chains have kept rules of `openIptables`. Undefined if iptables is missing. */
export async function hasIptablesRules(host: Programs): Promise<boolean | undefined> {
  const present = await listOwnRules(host, "iptables");
  return present && ["INPUT", "FORWARD"].every((chain) => present.some((rule) => rule.startsWith(chain)));
}

export async function closeIptables(host: Programs): Promise<void> {
  for (const program of programs)
    for (const rule of (await listOwnRules(host, program)) ?? []) await change(host, program, "-D", rule);
}

/** Undefined if the program is missing. */
async function listOwnRules(host: Programs, program: string): Promise<readonly string[] | undefined> {
  const listing = await host.run([program, "-w", "5", "-S"]).catch(() => undefined);
  const own = listing?.split("\n").filter((line) => line.includes(`--comment ${comment} `));
  return own?.map((line) => line.replace(/^-A /, ""));
}

const change = (host: Programs, program: string, verb: string, rule: string) =>
  host.run([program, "-w", "5", verb, ...rule.split(" ")]);
