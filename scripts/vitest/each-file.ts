/** Before each test file: the environment that it and its child processes get. */
import { expect } from "vitest";
import { compileCache } from "../../packages/cli/src/testing/built-command.ts";
import { needsDisk } from "./scratch.ts";

const { env } = process;
env["TMPDIR"] = needsDisk(expect.getState().testPath ?? "") ? env["AETHER_TEST_DISK"] : env["AETHER_TEST_SCRATCH"];
env["NODE_COMPILE_CACHE"] = compileCache;
