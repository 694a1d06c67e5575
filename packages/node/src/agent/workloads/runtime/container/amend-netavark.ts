/** All that the agent changes in netavark's set-up. A container's start, a reload and a firewall's flush can each undo it. */
import { pinBridgeAddresses } from "./bridge-addresses.ts";
import { addForwardRules } from "./forward-rules.ts";

/** Never rejects, because containers also run without it. Resolves with what the node lacks for it, or with null. */
export async function amendNetavark(): Promise<string | null> {
  const lack = await pinBridgeAddresses();
  await addForwardRules();
  return lack;
}
