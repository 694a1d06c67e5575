import { AccessClosed, AccessOpened } from "../events.ts";

export const opened = {
  by: "admin",
  kind: "exec",
  target: "ls",
  node: "n2",
  placement: "web.0.5f3a9c1e",
  address: "192.0.2.7",
  member: 1,
  session: "0123456789ab",
} as const;

export const samples = [
  AccessOpened.of("web", opened),
  AccessClosed.of("web", { by: "admin", code: 0, session: opened.session }),
];
