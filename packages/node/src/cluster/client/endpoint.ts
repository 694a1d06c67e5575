import { parseAddress } from "@aether/core/internal/kernel/address";

/** "host:port", also "[v6]:port", that a websocket can be opened to. */
export const isEndpoint = (text: string): boolean => parseAddress(text) !== null && URL.canParse(`wss://${text}/`);
