/** Where agents reach a member. */
import { addressText, parseAddress } from "../../kernel/address.ts";

export const sessionPath = "/v1/agent";
/** Where an agent without a session waits to be asked for streams. */
export const standbyPath = "/v1/agent/standby";
/** Where a new cloud machine fetches the program. Its name and token follow. */
export const programPath = "/v1/program/";
export const sessionAlpn = "aether-agent/1";

/** The feature level that this build's agent reads. */
export const agentFeatureLevel = 9;

export const agentPortOffset = 1_000;

export const agentPortOf = (memberPort: number): number =>
  memberPort + agentPortOffset <= 65_535 ? memberPort + agentPortOffset : memberPort - agentPortOffset;

/** The address of a member's port for agents. Text that is no address is returned as it is, and fails when it is dialled. */
export function agentAddressOf(memberAddress: string): string {
  const place = parseAddress(memberAddress);
  if (place === null) return memberAddress;
  return addressText({ host: place.host, port: agentPortOf(place.port) });
}
