import { PasswordChangeBegun, PasswordChangeEnded, PasswordChangeForgotten, PasswordChangeMoved } from "../events.ts";

export const samples = [
  PasswordChangeBegun.of("db", {
    volume: "db.0.data",
    logins: [{ variable: "POSTGRES_PASSWORD", secret: "shop/DB_PASS" }],
    staged: [{ path: "shop/DB_PASS", revision: 2 }],
    node: "a1",
  }),
  PasswordChangeMoved.of("db", { node: "a2" }),
  PasswordChangeEnded.of("db", { fault: null, restarted: ["web-r1"] }),
  PasswordChangeForgotten.of("db", {}),
];
