import { ImageTokenCreated, ImageTokenRevoked, ImageTokenUsed } from "../events.ts";

const hash = "5e".repeat(32);
const id = hash.slice(0, 12);

export const samples = [
  ImageTokenCreated.of(id, { hash, uses: 6, expires: 1_798_300_000_000 }),
  ImageTokenUsed.of(id, { machine: "m-000001" }),
  ImageTokenRevoked.of(id, {}),
];
