import { SiteProfileAdopted } from "../events.ts";

const empty = { topology: {}, network: {}, storage: {}, thresholds: {}, operations: {}, boot: {}, versions: {} };
const profile = { name: "two-boxes", version: 7, ...empty };
const text = 'name = "two-boxes"\nversion = 7\n';

export const samples = [
  SiteProfileAdopted.of("current", { adoption: { text, signatures: ["U1NIU0lH"], profile, by: "ada", at: 1_795_261_500_000 } }),
];
