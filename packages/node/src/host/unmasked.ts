/** Options for a websocket. ws skips a mask of zeros: masking protects old web proxies, and there is none inside mutual TLS. */
export const unmasked = { generateMask: (mask: Buffer): void => void mask.fill(0) };
