import * as current from "../../src/setting/restore.ts";
import { withOwnWorld } from "../parameters.ts";

export * from "../../src/setting/restore.ts";
export const checkSettings = withOwnWorld(current.checkSettings);
