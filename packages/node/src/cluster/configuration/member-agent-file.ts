/** What a member on a machine leaves in its state folder for the agent beside it: docs/internals/cluster.md. Only the member writes. */
import { networkInterfaces } from "node:os";
import { join } from "node:path";
import { readIfThere, writePrivateFile } from "@aether/system/internal/durable-file";

export interface MemberAgentFile {
  readonly name: string;
  /** Members' addresses for agents. */
  readonly addresses: readonly string[];
  /** Where workloads answer; null leaves it to the agent. */
  readonly host: string | null;
  /** An agent whose row has this id is the one on this disk. */
  readonly tokenId: string;
  /** Until the agent has joined. */
  readonly token: string | null;
  /** `[members] entrances` as the member last acted on it. So an entrance that an operator has closed stays closed. */
  readonly entrance: boolean;
}

const pathIn = (folder: string): string => join(folder, "member-agent.json");

export async function readMemberAgentFile(folder: string): Promise<MemberAgentFile | null> {
  const text = await readIfThere(pathIn(folder));
  try {
    return text === null ? null : (JSON.parse(text) as MemberAgentFile);
  } catch {
    // The parser's message would repeat the token. The member writes another.
    return null;
  }
}

export const writeMemberAgentFile = (folder: string, file: MemberAgentFile): Promise<void> =>
  writePrivateFile(pathIn(folder), `${JSON.stringify(file)}\n`);

export const isLoopback = (host: string): boolean => /^(?:127(?:\.\d+){3}|::1)$/.test(host);

/** False for a host name, and for an address that a NAT holds. */
export const isOwnAddress = (host: string): boolean =>
  isLoopback(host) || Object.values(networkInterfaces()).some((each) => each?.some(({ address }) => address === host));
