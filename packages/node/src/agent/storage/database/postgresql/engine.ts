/** PostgreSQL 13 and later (docs/internals/storage/databases.md#postgresql). */
import type { Engine } from "../engine.ts";
import { recognise } from "./data-folder.ts";
import { setPassword } from "./password.ts";

const notYet = () => Promise.reject(new Error("this agent cannot copy PostgreSQL"));

export const postgresql: Engine = {
  recognise,
  setPassword,
  findObstacle: async () => "this agent cannot copy PostgreSQL",
  backUp: notYet,
  readLog: notYet,
  releaseLog: notYet,
  stopKeepingLog: notYet,
  prepare: notYet,
};
