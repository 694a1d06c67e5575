import type { Domain } from "../base/terminal/command.ts";
import { contextCommands } from "../base/context/commands.ts";
import { loginCommands } from "./login/commands.ts";
import { operatorCommands } from "./operator/commands.ts";
import { trustCommands } from "./pipeline/commands.ts";
import { rotateSecretCommand } from "./rotation/commands.ts";

export const identity: Domain = {
  heading: "Identity",
  groups: [
    { path: ["context"], summary: "Which cluster the commands talk to" },
    { path: ["operator"], summary: "The people who may use a cluster" },
    { path: ["operator", "oidc"], summary: "The provider at which people log in" },
    { path: ["operator", "trust"], summary: "The pipelines that may log in" },
  ],
  commands: [...contextCommands, ...operatorCommands, ...loginCommands, ...trustCommands, rotateSecretCommand],
  completion: { kinds: ["context"], load: () => import("./completion.ts") },
};
