import { digestOfVolume } from "./volume-digest.ts";

/** What a node asks a member for, in place of a secret's path. `password` is a reference to a secret. */
export const repositoryKeyPath = (name: string, password: string): string =>
  `aether-repository/${name}/${digestOfVolume(password)}`;

export const repositoryOfKeyPath = (path: string): string => path.split("/")[1] ?? "";
