import { PinnedImageForgotten, PinnedImageRecorded } from "../events.ts";

const id = "5f3a9c1e".repeat(4);
const reference = `registry.example/web@sha256:${"b".repeat(64)}`;

export const samples = [
  PinnedImageRecorded.of(id, { reference, kept: true, droppedFor: { kind: "service", name: "web" } }),
  PinnedImageForgotten.of(id, {}),
];
