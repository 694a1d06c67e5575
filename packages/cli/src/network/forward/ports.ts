/** What `[LOCAL:]PORT` means. */
import { lastingPorts } from "@aether/core/internal/delivery/discovery/address";
import type { Template } from "@aether/core/internal/workloads/spec/spec";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";

export interface PortMapping {
  /** 0 takes a free port. Undefined takes the number of the remote one. */
  readonly local: number | undefined;
  /** A declared port's name, or one of its numbers. */
  readonly remote: string | number;
}

export interface DeclaredPort {
  readonly name: string;
  /** The number that was asked for, or else the one at which other services reach it. */
  readonly number: number;
}

const portMax = 65_535;

export function parseMappings(words: readonly string[]): readonly PortMapping[] {
  return words.map((word) => {
    const [, local, number, name] = /^(?:(\d+):)?(?:([1-9]\d*)|([a-z][a-z0-9-]*))$/.exec(word) ?? [];
    const remote = number === undefined ? name : Number(number);
    if (remote === undefined || Number(local) > portMax || Number(number) > portMax)
      throw usage(`${word} is not [LOCAL:]PORT`, `for example 5432, 15432:5432 or 8080:http, with numbers up to ${portMax}`);
    return { local: local === undefined ? undefined : Number(local), remote };
  });
}

/** A number means the port that other services reach by it, before one that has it as `to` or `host`. */
export function findPort(workload: string, ports: Template["ports"], wanted: PortMapping["remote"]): DeclaredPort {
  const lasting = lastingPorts(ports);
  const all = ports.map((port, at) => ({ ...port, number: lasting[at] ?? 0 }));
  const matches = [
    ...all.filter(({ name, number }) => name === wanted || number === wanted),
    ...all.filter(({ to, host }) => to === wanted || host === wanted),
  ];
  const found = matches.find(({ protocol }) => protocol !== "udp");
  if (found !== undefined) return { name: found.name, number: typeof wanted === "number" ? wanted : found.number };
  const offered = all.filter(({ protocol }) => protocol !== "udp").map(({ name, number }) => `${name} (${number})`);
  const hint = offered.length === 0 ? "declare a TCP port under ports in its file" : `its TCP ports: ${offered.join(", ")}`;
  if (matches.length > 0)
    throw new Failure(exit.rejected, `port ${wanted} of ${workload} is UDP, and only TCP is forwarded`, hint);
  throw new Failure(exit.notFound, `${workload} declares no port ${wanted}`, hint);
}
