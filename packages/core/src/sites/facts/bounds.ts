/** What a report of facts may hold. An agent loads this file, so it has no Schema. */

export const factLimits = {
  bonds: 32,
  ports: 32,
  devices: 128,
  peers: 31,
  tools: 8,
  nameChars: 128,
  stateChars: 40,
  whyChars: 200,
};

export const toolHealths = ["healthy", "busy", "failed"] as const;
